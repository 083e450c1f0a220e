/** The options of `raft-kv dev`, with their help texts. */
import * as z from "zod";
import { cluster, integer, text } from "../settings/setting-types.ts";

const NODES_MAX = 9;
/** With `--base-port`: the difference between the ports for peers and for clients. */
export const PEER_PORTS_ABOVE = 100;
export const REDIS_PORTS_ABOVE = 200;
export const ETCD_PORTS_ABOVE = 300;
/** Not a round number, which could be the base port of another cluster on the same machine. */
export const SENTINEL_PORTS_ABOVE = 270;
const BASE_PORT_MAX = 65_535 - REDIS_PORTS_ABOVE - NODES_MAX;

export const devSchema = z.strictObject({
  nodes: integer(1, NODES_MAX).optional().meta({
    title: "N",
    description: "How many nodes (also -n). Default: 3, or as many as the config file has.",
  }),
  config: text().optional().meta({
    title: "FILE",
    description: "A JSON file with options of dev and server; see `raft-kv server --help`.",
  }),
  cluster: cluster().optional().meta({
    title: "MEMBERS",
    description: "The members: ID=PEER/CLIENT,… Default: 127.0.0.1, ports 900N and 800N.",
  }),
  basePort: integer(1, BASE_PORT_MAX).optional().meta({
    title: "N",
    description: "Node 1 serves HTTP at N+1, peers at N+101, Redis at N+201 and etcd at N+301.",
  }),
  data: text()
    .default("data")
    .meta({ title: "DIR", description: "Contains a directory nodeN for each node." }),
});

export type DevOptions = z.output<typeof devSchema>;

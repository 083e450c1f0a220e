/** The options of `raft-kv found`. It reads the variables and the config file of a node, too. */
import * as z from "zod";
import { FOUNDERS_MAX } from "../../replica/discovery/talk.ts";
import { serverSchema } from "./config.ts";
import { choice, hostPorts, integer, milliseconds, text } from "./setting-types.ts";

const DAY_MS = 86_400_000;

export const foundSchema = z.strictObject({
  nodes: integer(1, FOUNDERS_MAX).meta({
    title: "N",
    description: "The number of nodes. Those with the ids 1 to N become the first members.",
  }),
  discover: hostPorts().meta({
    title: "ADDRESSES",
    description: "The peer addresses of the nodes, as for `raft-kv server`. All must answer.",
  }),
  peerSecretFile: text().meta({ title: "FILE", description: "The peer secret of the nodes." }),
  restore: text().optional().meta({
    title: "FILE",
    description:
      "Begin with this backup (or s3://BUCKET/NAME), or a file of etcdctl snapshot save. Each node reads it itself, under this name.",
  }),
  restoreClock: serverSchema.shape.restoreClock,
  waitMs: milliseconds(1, DAY_MS)
    .default(300_000)
    .meta({ title: "TIME", description: "How long to wait for the nodes and their first leader." }),
  token: serverSchema.shape.token,
  peerEncryption: choice(["on", "accepted", "off"])
    .default("accepted")
    .meta({ title: "MODE", description: "on, off, or accepted, which encrypts if a node does." }),
  config: serverSchema.shape.config,
});

export type FoundOptions = z.output<typeof foundSchema>;

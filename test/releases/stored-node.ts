/** A single node for data that a release has written. */
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import { createCluster } from "../../loadtest/processes/cluster.ts";
import { type Cluster, ROOT, serverScript } from "../real/support/cluster-process.ts";

export const RELEASES_FOLDER = join(ROOT, "test", "releases");
export const RELEASES = readdirSync(RELEASES_FOLDER, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

/** The token and the peer address name a stored cluster. Its node listens at free ports. */
export const STORED = { token: "stored", peerAddress: "127.0.0.1:11711" } as const;
export const STORED_NAME = {
  flags: ["--token", STORED.token],
  standBefore: async () => STORED.peerAddress,
};

/** The node is not started yet, and ends with the test. */
export async function storedCluster(context: TestContext): Promise<Cluster> {
  const cluster = await createCluster({
    script: serverScript(),
    nodes: 1,
    etcd: true,
    ...STORED_NAME,
  });
  context.after(async () => {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  });
  return cluster;
}

/** Gives the node the data directory that is packed in this folder of a release. */
export function unpack(cluster: Cluster, folder: string): void {
  unpackInto(dirname(cluster.node(1).directory), folder);
}

/** The data directory becomes `node1` in `home`. */
export function unpackInto(home: string, folder: string): void {
  const archive = join(RELEASES_FOLDER, folder, "node1.tar.gz");
  execFileSync("tar", ["-xzf", archive, "--no-same-owner", "-C", home]);
}

/** Three nodes with encrypted connections, for large commands through a follower. */
import { PATIENCE_MS, withCluster } from "../cluster-process.ts";

export const ENGINES = ["memory", "disk"] as const;

/**
 * `use` gets the Redis port of a follower. Returns the number of elections meanwhile, and prints
 * what the nodes gave as their causes.
 */
export async function electionsDuring(
  engine: (typeof ENGINES)[number],
  use: (port: number) => Promise<void>,
  timing: readonly string[] = [],
): Promise<number> {
  let elections = 0;
  const flags = ["--peer-encryption", "on", "--engine", engine, ...timing];
  await withCluster({ nodes: 3, flags }, async (cluster) => {
    const before = await cluster.settled(PATIENCE_MS);
    const follower = cluster.nodes.find(({ id }) => id !== before.nodeId);
    await use(Number(follower?.redis.split(":")[1]));
    elections = (await cluster.settled(PATIENCE_MS)).term - before.term;
    if (elections === 0) return;
    for (const { id } of cluster.nodes) {
      for (const line of cluster.process(id).lines) if (line.includes('"cause"')) console.log(line);
    }
  });
  return elections;
}

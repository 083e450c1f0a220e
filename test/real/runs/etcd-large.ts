/** Compares the calls that take or return many keys with those of an etcd. */
import { count, program } from "../../../loadtest/options.ts";
import { withCluster } from "../support/cluster-process.ts";
import { answersToLargeCalls } from "../support/etcd/large-calls.ts";
import { startEtcds, whyNotCompared } from "../support/etcd/nodes.ts";

export const RUN = program({
  details:
    "Needs etcd 3.5.13 or later, in the PATH or named by ETCD. Asks a follower of three encrypted nodes, with each engine. Ends with code 1 after a difference or an election.",
  options: { keys: count("how many keys", 100_000) },
  run: async ({ keys }) => {
    const missing = whyNotCompared();
    if (missing !== undefined) throw new Error(missing);
    const etcd = await startEtcds(1);
    const expected = await answersToLargeCalls(etcd.endpoints[0] ?? "", keys).finally(etcd.stop);
    let faults = 0;
    for (const engine of ["memory", "disk"]) {
      const flags = ["--engine", engine, "--peer-encryption", "on"];
      await withCluster({ nodes: 3, etcd: true, flags }, async (cluster) => {
        const { nodeId, term } = await cluster.leader();
        const answers = await answersToLargeCalls(cluster.node((nodeId % 3) + 1).etcd, keys);
        const differing = [...expected].filter(([title, answer]) => answers.get(title) !== answer);
        for (const [title, answer] of differing) {
          console.log(`${title}:\n  etcd: ${answer}\n  ours: ${answers.get(title)}`);
        }
        const elections = (await cluster.leader()).term - term;
        const compared = `${expected.size} answers about ${keys} keys`;
        console.log(`${engine}: ${compared}, ${differing.length} differ, ${elections} elections`);
        faults += differing.length + elections;
      });
    }
    return faults === 0 ? 0 : 1;
  },
});

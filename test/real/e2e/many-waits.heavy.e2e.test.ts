/** Tests a client with many workers and waits for locks on real nodes, also after a kill. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { clientOf, PATIENCE_MS, withCluster } from "../support/cluster-process.ts";

const MANY = 1_000;
/** The default of a node for one address, from which a client on its own machine is exempt. */
const CONNECTIONS_MAX = 256;

function socketCount(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind === "TCPSocketWrap").length;
}

for (const way of ["its own connections", "fetch"]) {
  test(`A job, a lock and a put start beside 1,000 workers and waits, with ${way}`, async (t) => {
    await withCluster({ nodes: 3 }, async (cluster) => {
      const other = clientOf(cluster);
      const kv = clientOf(cluster, way === "fetch" ? () => {} : undefined);
      // After a failure, the workers would keep the process running for ever.
      t.after(() => Promise.all([kv.close(), other.close()]));
      const names = Array.from({ length: MANY }, (_, at) => `${at}`);
      const theirs = await Promise.all(names.map((name) => other.elect(name, { ttl: "1h" })));
      let onJob = (): void => {};
      const quiet = { onError: () => {} };
      await Promise.all(names.map((name) => kv.queue(name).work(() => onJob(), quiet)));
      const waits = names.map((name) => kv.elect(name));
      const ended = Promise.allSettled(waits);
      const isWaiting = async () => {
        const { locks } = Object(
          await (await fetch(`${other.endpoints[0]}/v1/locks?limit=1000`)).json(),
        );
        return locks?.every(({ waiting }: { waiting: number }) => waiting === 1) === true;
      };
      while (!(await isWaiting())) await pause(100);
      assert.ok(socketCount() < CONNECTIONS_MAX, `${socketCount()} connections`);
      const useLast = async (at: number): Promise<void> => {
        const beganMs = performance.now();
        const started = new Promise<void>((resolve) => (onJob = resolve));
        const calls = [kv.queue(`${at}`).add(1), kv.lock("free", () => {}), kv.put("k", "v")];
        await Promise.all([...calls, started, theirs[at]?.release(), waits[at]]);
        t.diagnostic(`${Math.round(performance.now() - beganMs)} ms`);
      };
      await useLast(MANY - 1);
      const { nodeId } = await cluster.leader(PATIENCE_MS);
      await cluster.end(nodeId, "SIGKILL");
      cluster.start(nodeId);
      await cluster.settled(PATIENCE_MS);
      await useLast(MANY - 2);
      await kv.close();
      const held = (await ended).filter(({ status }) => status === "fulfilled");
      assert.equal(held.length, 2);
      await other.close();
    });
  });
}

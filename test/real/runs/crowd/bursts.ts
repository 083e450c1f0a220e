/**
 * One client begins very many calls at once, on small nodes. All must succeed, and another client
 * must hardly notice.
 */
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import * as z from "zod";
import { ServiceProcess } from "../../../../loadtest/processes/service-process.ts";
import { Bystander } from "../../support/bystander/bystander.ts";
import { type Cluster, clientOf, serverScript } from "../../support/cluster-process.ts";
import { quantile } from "../losses/report.ts";
import { startWithMemories, takePeakMiB } from "../memory/nodes.ts";
import { machineLine } from "../this-machine.ts";
import type { Burst, Outcome } from "./burst-client.ts";

export const NODE_MIB = 512;
export const P99_MS_MAX = 300;
/** The default of a node. */
const REQUEST_TIMEOUT_MS = 4_500;
const VALUE_BYTES = [100, 4_096];
const BYSTANDER_EVERY_MS = 5;
const CLIENT = fileURLToPath(new URL("burst-client.ts", import.meta.url));

const outcomeSchema: z.ZodType<Outcome> = z.object({
  beginMs: z.number(),
  failures: z.array(z.string()),
});

export async function checkBursts(calls: number, anySpeed: boolean): Promise<void> {
  const script = serverScript();
  const memories = [NODE_MIB, NODE_MIB, NODE_MIB];
  const cluster = await startWithMemories(script, memories, REQUEST_TIMEOUT_MS);
  const client = new ServiceProcess({
    name: "client",
    nodeFlags: ["--import", "tsx"],
    script: CLIENT,
    args: [script, cluster.endpoints.join()],
  });
  try {
    await messageOf(client);
    const { term } = await cluster.settled();
    const p99sMs: number[] = [];
    for (const bytes of VALUE_BYTES) {
      for (const call of ["put", "get"] as const)
        p99sMs.push(await p99MsBeside({ call, calls, bytes }, client, cluster));
    }
    console.log(machineLine());
    assert.equal((await cluster.settled()).term, term, "there was an election");
    const isQuick = Math.max(...p99sMs) < P99_MS_MAX;
    assert.ok(isQuick || anySpeed, `the other client's p99 is not below ${P99_MS_MAX} ms`);
  } finally {
    client.signal("SIGKILL");
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
}

async function p99MsBeside(burst: Burst, client: ServiceProcess, cluster: Cluster) {
  const kv = clientOf(cluster);
  await kv.put("beside", "x");
  const bystander = new Bystander();
  bystander.repeatAtRate(
    (round) => (round % 2 === 0 ? kv.put("beside", "x") : kv.get("beside")),
    BYSTANDER_EVERY_MS,
  );
  const beganMs = performance.now();
  client.send(burst);
  const message = messageOf(client);
  await Promise.allSettled([message]);
  const seconds = (performance.now() - beganMs) / 1_000;
  const { latenciesMs, errors } = await bystander.stop();
  await kv.close();
  cluster.assertAlive();
  const { beginMs, failures } = outcomeSchema.parse(await message);
  const peakMiB = Math.max(...cluster.nodes.map(({ id }) => takePeakMiB(cluster.process(id).pid)));
  const [p50, p99, max] = [0.5, 0.99, 1].map((share) => quantile(latenciesMs, share).toFixed(0));
  const { calls, call, bytes } = burst;
  const times = `begun in ${(beginMs / 1_000).toFixed(1)} s, done in ${seconds.toFixed(1)} s`;
  console.log(`${calls} ${call}s of ${bytes} bytes: ${times}, nodes up to ${peakMiB} MiB`);
  console.log(`  ${latenciesMs.length} calls beside: p50 ${p50} ms, p99 ${p99} ms, max ${max} ms`);
  assert.ok(failures.length === 0, `${failures.length} calls have failed, as with ${failures[0]}`);
  assert.deepEqual(errors, []);
  assert.ok(peakMiB <= NODE_MIB, `a node takes more than ${NODE_MIB} MiB`);
  return quantile(latenciesMs, 0.99);
}

/** Waits for the client's next message. Its first one says that it is ready. */
async function messageOf(client: ServiceProcess): Promise<unknown> {
  const next = new Promise((resolve) => client.onMessage(resolve));
  const message = await Promise.race([next, client.ended]);
  assert.ok(client.isRunning, `the client has ended:\n${client.lastWords()}`);
  return message;
}

/**
 * Measures the cost of open dashboards for their node: its CPU time with many of them, with one and
 * with none. They send the same requests as the page, at the same interval.
 */
import { setTimeout as sleep } from "node:timers/promises";
import * as z from "zod";
import { count, program } from "../../../loadtest/options.ts";
import { cpuMicrosOf } from "../../../loadtest/processes/cpu-time.ts";
import { withCluster } from "../support/cluster-process.ts";
import { ANY_SPEED } from "./this-machine.ts";

/** The interval in ui/dashboard/live.ts. */
const EVERY_MS = 500;
const SHARE_MAX = 0.005;
const answered = z.object({ trend: z.array(z.object({ time: z.number() })) });

async function lookOn(client: string, signal: AbortSignal): Promise<void> {
  for (let after = 0; !signal.aborted; ) {
    const answer = await fetch(`http://${client}/v1/cluster?trend=${after}`);
    const { trend } = answered.parse(await answer.json());
    after = trend.at(-1)?.time ?? after;
    await sleep(EVERY_MS);
  }
}

/** Resolves with the share of a core that the process used. */
async function shareWith(client: string, pid: number, count: number, seconds: number) {
  const controller = new AbortController();
  const onlookers: Promise<void>[] = [];
  for (let opened = 0; opened < count; opened += 1) {
    onlookers.push(lookOn(client, controller.signal));
    await sleep(EVERY_MS / count);
  }
  await sleep(1_000);
  const before = cpuMicrosOf([pid]) ?? 0;
  const beginMs = performance.now();
  await sleep(seconds * 1_000);
  const tookMicros = (cpuMicrosOf([pid]) ?? 0) - before;
  const share = tookMicros / (1_000 * (performance.now() - beginMs));
  controller.abort();
  await Promise.all(onlookers);
  return share;
}

export const RUN = program({
  details: `Ends with code 1 when each costs more than ${100 * SHARE_MAX} % of a core.`,
  options: {
    dashboards: count("dashboards that are open at once", 50),
    seconds: count("length of each measurement", 10),
    anySpeed: ANY_SPEED,
  },
  run: async ({ dashboards, seconds, anySpeed }) => {
    const shares: number[] = [];
    await withCluster({ nodes: 3 }, async (cluster) => {
      const { client } = cluster.node(1);
      const { pid } = cluster.process(1);
      // After this, the code is compiled.
      await shareWith(client, pid, dashboards, 2);
      for (const open of [0, 1, dashboards]) {
        const share = await shareWith(client, pid, open, seconds);
        console.log(`${open} dashboards: ${(100 * share).toFixed(1)} % of a core`);
        shares.push(share);
      }
    });
    const [none = 0, , all = 0] = shares;
    const each = (all - none) / dashboards;
    console.log(`each takes ${(100 * each).toFixed(2)} %, asked ${100 * SHARE_MAX}`);
    return each > SHARE_MAX && !anySpeed ? 1 : 0;
  },
});

/**
 * One episode of a run: faults begin, last and end, and then the cluster must recover by itself.
 * This file defines recovery and its time limit. It does not check any answers.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { everybodyReady, NeverHappenedError } from "../../support/cluster-process.ts";
import type { Fault } from "./fault.ts";
import type { Pulse } from "./pulse.ts";
import type { World } from "./world.ts";

/** Even on a slow machine, a longer recovery without faults is an error. */
const RECOVERY_LIMIT_MS = 30_000;

export interface Episode {
  readonly number: number;
  readonly kinds: readonly string[];
  readonly texts: readonly string[];
  readonly lastedMs: number;
  /** The longest time without an acknowledged write since the previous episode. */
  readonly silenceMs: number;
  /** From the end of the faults to the acknowledgement of a write that began after it. */
  readonly writeAfterMs: number;
  /** From the end of the faults until every node reports that it is ready. */
  readonly readyAfterMs: number;
  /** For each fault, how often it had an effect. */
  readonly fired: readonly number[];
}

export interface NamedFault {
  readonly kind: string;
  readonly fault: Fault;
}

/** Rejects with a `NeverHappenedError` if the cluster does not recover. */
export async function runEpisode(
  world: World,
  pulse: Pulse,
  number: number,
  faults: readonly NamedFault[],
): Promise<Episode> {
  const { cluster } = world;
  const begunAtMs = performance.now();
  await Promise.all(faults.map(({ fault }) => suffer(fault)));
  world.network.heal();
  const endedAtMs = performance.now();
  const writeAtMs = await nextWrite(pulse, endedAtMs);
  await everybodyReady(cluster, { limitMs: RECOVERY_LIMIT_MS, everyMs: 20 });
  return {
    number,
    kinds: faults.map(({ kind }) => kind),
    texts: faults.map(({ fault }) => fault.text),
    lastedMs: endedAtMs - begunAtMs,
    silenceMs: pulse.takeLap().lastedMs,
    writeAfterMs: writeAtMs - endedAtMs,
    readyAfterMs: performance.now() - endedAtMs,
    fired: faults.map(({ fault }) => fault.fired()),
  };
}

async function suffer(fault: Fault): Promise<void> {
  const begunAtMs = performance.now();
  await fault.begin();
  await sleep(Math.max(0, begunAtMs + fault.lastsMs - performance.now()));
  await fault.end();
}

async function nextWrite(pulse: Pulse, afterMs: number): Promise<number> {
  const tooLong = new AbortController();
  const limit = sleep(RECOVERY_LIMIT_MS, undefined, { signal: tooLong.signal }).then(() => {
    const what = `a write was acknowledged within ${RECOVERY_LIMIT_MS} ms after the faults`;
    throw new NeverHappenedError(`this never happened: ${what}`);
  });
  try {
    return await Promise.race([pulse.next(afterMs), limit]);
  } finally {
    limit.catch(() => undefined);
    tooLong.abort();
  }
}

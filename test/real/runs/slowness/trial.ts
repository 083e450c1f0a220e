/** Slows a new cluster while a client at each node writes, and then looks for every write. */
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../../../loadtest/processes/until.ts";
import { PeerProxies } from "./peer-proxies.ts";
import { deafenCandidate, stallInSteps } from "./sicknesses.ts";
import type { Store, StoreNode } from "./stores.ts";
import { slowCpu, slowFlushes } from "./throttles.ts";

export interface Cause {
  readonly slow:
    | { readonly kind: "disk" | "link"; readonly ms: number }
    | { readonly kind: "cpu" | "stalls" | "deafness" };
  readonly at: "leader" | "all";
  /** What happens as the slowness begins. */
  readonly besides?: "kill" | "reset";
}

export interface Outcome {
  /** The longest time without an acknowledged write; undefined if the writes did not resume. */
  readonly pauseMs: number | undefined;
  readonly writes: number;
  readonly elections: number;
  /** The writes that were refused as an overload, which slowness is not. */
  readonly overloads: number;
  readonly lostKeys: readonly string[];
}

export const RESUME_MS_MAX = 60_000;
const WARM_UP_WRITES = 300;
const WRITE_TIMEOUT_MS = 10_000;
const WRITE_PAUSE_MS = 100;

class Writers {
  readonly acknowledged: {
    readonly key: string;
    readonly sentMs: number;
    readonly atMs: number;
  }[] = [];
  overloads = 0;
  readonly #store: Store;
  #keys = 0;
  #isStopped = false;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Resolves with whether the write was acknowledged. */
  async write(node: StoreNode): Promise<boolean> {
    const key = `key-${this.#keys++}`;
    const sentMs = performance.now();
    try {
      const response = await this.#store.put(node, key, AbortSignal.timeout(WRITE_TIMEOUT_MS));
      if ((await response.text()).includes("OVERLOADED")) this.overloads += 1;
      if (response.ok) this.acknowledged.push({ key, sentMs, atMs: performance.now() });
      return response.ok;
    } catch (error) {
      // A dead node and a timeout only lengthen the pause.
      if (error instanceof TypeError || error instanceof DOMException) return false;
      throw error;
    }
  }

  async keepWriting(node: StoreNode): Promise<void> {
    while (!this.#isStopped) {
      await this.write(node);
      await sleep(WRITE_PAUSE_MS);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }
}

export async function tryCause(
  start: (proxies: PeerProxies) => Promise<Store>,
  cause: Cause,
  durationMs: number,
): Promise<Outcome> {
  const proxies = new PeerProxies();
  const store = await start(proxies);
  const writers = new Writers(store);
  const ends: (() => void)[] = [];
  const endSlowness = (): void => {
    for (const end of ends.splice(0)) end();
  };
  try {
    const { nodes, leader } = store;
    while (writers.acknowledged.length < WARM_UP_WRITES) {
      await Promise.all(nodes.map((node) => untilWritten(writers, node)));
    }
    const firstTerm = await store.term(leader);
    const alive = nodes.filter((node) => cause.besides !== "kill" || node !== leader);
    const writing = Promise.all(alive.map((node) => writers.keepWriting(node)));
    ends.push(...(await slowDown(store, proxies, cause, alive)));
    if (cause.besides === "kill") process.kill(leader.pid, "SIGKILL");
    if (cause.besides === "reset") proxies.reset();
    const measured = await measure(writers, durationMs);
    writers.stop();
    endSlowness();
    await writing;
    // Every node must have survived.
    for (const node of alive) await untilWritten(writers, node);
    const [reader = leader] = alive;
    const lostKeys: string[] = [];
    for (const { key } of writers.acknowledged) {
      if (!(await store.has(reader, key))) lostKeys.push(key);
    }
    const elections = (await store.term(reader)) - firstTerm;
    return { ...measured, elections, overloads: writers.overloads, lostKeys };
  } finally {
    writers.stop();
    endSlowness();
    store.end();
    proxies.close();
  }
}

async function untilWritten(writers: Writers, node: StoreNode): Promise<void> {
  const patience = { what: `${node.client} takes a write`, limitMs: RESUME_MS_MAX };
  await until(patience, async () => (await writers.write(node)) || undefined);
}

async function slowDown(
  store: Store,
  proxies: PeerProxies,
  { slow, at }: Cause,
  alive: readonly StoreNode[],
): Promise<readonly (() => void)[]> {
  const { nodes, leader, flushCalls } = store;
  const victims = at === "leader" ? [leader] : alive;
  switch (slow.kind) {
    case "disk":
      return await Promise.all(victims.map(({ pid }) => slowFlushes(pid, flushCalls, slow.ms)));
    case "cpu":
      return victims.map(({ pid }) => slowCpu(pid));
    case "stalls":
      return victims.map(stallInSteps);
    case "deafness":
      return [await deafenCandidate(store, proxies)];
    case "link": {
      const all = nodes.map(({ pid }, at) => ({ pid, at }));
      proxies.slowDown(at === "all" ? all : all.filter(({ pid }) => pid === leader.pid), slow.ms);
      return [() => proxies.slowDown([], 0)];
    }
  }
}

/** Ends with the first write after `durationMs`, so that no pause is cut short. */
async function measure(
  { acknowledged }: Writers,
  durationMs: number,
): Promise<Pick<Outcome, "pauseMs" | "writes">> {
  const startMs = performance.now();
  for (;;) {
    await sleep(WRITE_PAUSE_MS);
    const times = acknowledged.filter(({ sentMs }) => sentMs >= startMs).map(({ atMs }) => atMs);
    const lastMs = times.at(-1) ?? startMs;
    const writes = times.filter((atMs) => atMs < startMs + durationMs).length;
    if (performance.now() - lastMs > RESUME_MS_MAX) return { pauseMs: undefined, writes };
    if (lastMs < startMs + durationMs) continue;
    const pauses = times.map((atMs, at) => atMs - (times[at - 1] ?? startMs));
    return { pauseMs: Math.max(...pauses), writes };
  }
}

/** Faults that teach nodes to wait, and must not: growing stalls, and a candidate that is deaf. */
import { setTimeout as sleep } from "node:timers/promises";
import * as z from "zod";
import { until } from "../../../../loadtest/processes/until.ts";
import { PeerProxies } from "./peer-proxies.ts";
import { ask, type Store, type StoreNode, startOurs } from "./stores.ts";

const STALL_MS_MIN = 100;
const STALL_MS_MAX = 5_000;
const STALL_FACTOR = 1.35;
const BETWEEN_STALLS_MS = 250;
/** The votes take this long to reach the candidate, which is the time to make it deaf. */
const VOTE_DELAY_MS = 100;
const LOCK_TTL_MS = 4_000;
const OUTAGE_MS = 6_000;
const LIMIT_MS = 30_000;

const STATUS = z.object({ nodeId: z.int(), role: z.string() });

/** Stalls a process for longer each time, until the returned function is called. */
export function stallInSteps(node: StoreNode): () => void {
  const ended = new AbortController();
  const go = async (): Promise<void> => {
    for (let ms = STALL_MS_MIN; !ended.signal.aborted; ms *= STALL_FACTOR) {
      await stall([node], Math.min(ms, STALL_MS_MAX), ended.signal);
    }
  };
  void go();
  return () => ended.abort();
}

/** Hands the lead to a follower of raft-kv, which receives nothing once it is a candidate. */
export async function deafenCandidate(store: Store, proxies: PeerProxies): Promise<() => void> {
  await until({ what: "a candidate is deaf", limitMs: LIMIT_MS }, async () => {
    const [follower] = await followersOf(store);
    if (follower === undefined) return undefined;
    const at = store.nodes.indexOf(follower);
    const to = (await statusOf(follower)).nodeId;
    proxies.setInbound(at, { kind: "slow", delayMs: VOTE_DELAY_MS });
    // The transfer fails if all goes well.
    ask(store.leader, "/v1/cluster/transfer", JSON.stringify({ to })).catch(() => {});
    for (const endMs = performance.now() + 1_000; performance.now() < endMs; ) {
      if ((await statusOf(follower)).role !== "candidate") continue;
      proxies.setInbound(at, { kind: "held" });
      return true;
    }
    return undefined;
  });
  return () => proxies.slowDown([], 0);
}

/**
 * Both followers of an idle raft-kv stall in steps, and are then away for longer than a lock lasts.
 * Resolves with the time that the lock has lost, or undefined if the lock is gone.
 */
export async function lockCostOfOutage(): Promise<number | undefined> {
  const proxies = new PeerProxies();
  const store = await startOurs(proxies);
  const again = (what: string, body?: string): Promise<unknown> =>
    until({ what, limitMs: LIMIT_MS }, () =>
      ask(store.leader, "/v1/locks/held", body).then(
        (answer) => answer ?? {},
        () => undefined,
      ),
    );
  try {
    for (let ms = STALL_MS_MIN; ms < LOCK_TTL_MS; ms *= STALL_FACTOR) {
      await stall(await followersOf(store), ms);
    }
    await again("the lock is granted", JSON.stringify({ owner: "ana", ttl: `${LOCK_TTL_MS}ms` }));
    await stall(await followersOf(store), OUTAGE_MS);
    const leftMs = /"expiresInMs":(\d+)/.exec(JSON.stringify(await again("the lock is read")))?.[1];
    return leftMs === undefined ? undefined : LOCK_TTL_MS - Number(leftMs);
  } finally {
    store.end();
    proxies.close();
  }
}

async function stall(nodes: readonly StoreNode[], ms: number, signal?: AbortSignal): Promise<void> {
  const resume = (): void => {
    for (const { pid } of nodes) process.kill(pid, "SIGCONT");
  };
  for (const { pid } of nodes) process.kill(pid, "SIGSTOP");
  signal?.addEventListener("abort", resume);
  await sleep(ms);
  signal?.removeEventListener("abort", resume);
  if (signal?.aborted !== true) resume();
  await sleep(BETWEEN_STALLS_MS);
}

async function followersOf({ nodes }: Store): Promise<readonly StoreNode[]> {
  return await until({ what: "one node leads", limitMs: LIMIT_MS }, async () => {
    const statuses = await Promise.all(nodes.map(statusOf));
    const followers = nodes.filter((_, at) => statuses[at]?.role !== "leader");
    return followers.length === nodes.length - 1 ? followers : undefined;
  });
}

async function statusOf(node: StoreNode): Promise<z.infer<typeof STATUS>> {
  return STATUS.parse(await ask(node, "/v1/status"));
}

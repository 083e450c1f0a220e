/** A client in virtual time, with a simulated cluster of three nodes, `n1` to `n3`. */
import { KvClient } from "../kv-client.ts";
import type { KvClientOptions } from "../options.ts";
import type { Fetch } from "../transport/http-try.ts";
import { FakeClock } from "./fake-clock.ts";
import { FakeCluster } from "./fake-cluster.ts";

export const NODES = ["n1:8001", "n2:8002", "n3:8003"] as const;

/** use-sockets.ts changes this. */
export const transport = { wrap: (fetch: Fetch): Fetch => fetch };

export interface Harness {
  readonly clock: FakeClock;
  readonly cluster: FakeCluster;
  readonly client: KvClient;
}

/** By default, n1 is the leader and every random delay is half its maximum. */
export function harness(options: Partial<KvClientOptions> = {}): Harness {
  const clock = new FakeClock();
  const cluster = new FakeCluster(NODES[0]);
  const fetch = transport.wrap(options.fetch ?? cluster.fetch);
  const client = new KvClient({ endpoints: NODES, clock, random: () => 0.5, ...options, fetch });
  return { clock, cluster, client };
}

/** The same with a cluster whose faults also hit the survey of the endpoints. */
export function surveyedHarness(options: Partial<KvClientOptions> = {}): Harness {
  const created = harness(options);
  created.cluster.showsSurvey = true;
  return created;
}

/** Returns the error with which a promise is rejected. */
export async function rejection(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  throw new Error("the promise was not rejected");
}

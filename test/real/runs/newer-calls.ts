/** The client's calls that need the features of the last release. */
import { isDeepStrictEqual } from "node:util";
import { DelayedError, UnrecoverableError } from "../../../clients/index.ts";
import { type Cluster, clientOf } from "../support/cluster-process.ts";

/** Returns the problems. `name` must be new in each call. */
export async function tryNewerCalls(cluster: Cluster, name: string): Promise<readonly string[]> {
  const kv = clientOf(cluster);
  try {
    const queue = kv.queue<number>(name, { maxDeliveries: 1 });
    const errors = [new DelayedError("1h"), new UnrecoverableError("gone")];
    for (const [at, error] of errors.entries()) {
      await queue.add(at);
      await (await queue.work(() => Promise.reject(error))).stop();
    }
    const limit = () => kv.rateLimit(`${name}/rate`, { limit: 1, window: "1h" });
    const found = {
      allowed: [(await limit()).allowed, (await limit()).allowed],
      values: (await kv.getMany([`${name}/rate`, `${name}/none`])).map((entry) => entry?.value),
      delayed: (await queue.list("delayed")).map(({ deliveries }) => deliveries),
      dead: (await queue.list("dead")).map(({ failure }) => failure?.error.split(",")[0]),
    };
    const expected = {
      allowed: [true, false],
      values: ["1", undefined],
      delayed: [0],
      dead: ["gone"],
    };
    return isDeepStrictEqual(found, expected) ? [] : [`${name}: ${JSON.stringify(found)}`];
  } finally {
    await kv.close();
  }
}

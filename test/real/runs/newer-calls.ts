/** The calls that need the features of the last release, or of this build. */
import { isDeepStrictEqual } from "node:util";
import { DelayedError, UnrecoverableError } from "../../../clients/index.ts";
import { send } from "../../releases/retries.ts";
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
    await kv.put(`${name}/one`, "1");
    const found = {
      values: (await kv.getMany([`${name}/one`, `${name}/none`])).map((entry) => entry?.value),
      delayed: (await queue.list("delayed")).map(({ deliveries }) => deliveries),
      dead: (await queue.list("dead")).map(({ failure }) => failure?.error.split(",")[0]),
    };
    const expected = {
      values: ["1", undefined],
      delayed: [0],
      dead: ["gone"],
    };
    return isDeepStrictEqual(found, expected) ? [] : [`${name}: ${JSON.stringify(found)}`];
  } finally {
    await kv.close();
  }
}

/** One window of a rate limit. Nodes of the last release lack its route, but may lead. */
export class LastingWindow {
  #session: string | undefined;
  #calls = 0;

  /** Repeats the earlier calls at a node of this build, and makes a new one. Returns problems. */
  async callAt(url: string): Promise<readonly string[]> {
    this.#session ??= JSON.parse((await send(url, { line: "POST /v1/sessions" })).body).id;
    this.#calls += 1;
    const problems: string[] = [];
    for (let number = 1; number <= this.#calls; number += 1) {
      const { body } = await send(url, {
        line: "POST /v1/rate-limit",
        headers: { Session: `${this.#session};${number};1` },
        body: '{"key":"lasting-window","limit":100,"window":"1h"}',
      });
      if (JSON.parse(body).remaining !== 100 - number) problems.push(`call ${number}: ${body}`);
    }
    return problems;
  }
}

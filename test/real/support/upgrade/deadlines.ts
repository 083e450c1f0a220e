/** Checks how much time a key and a lease have left after the stop for an upgrade. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ask, type Cluster, PATIENCE_MS, until } from "../cluster-process.ts";

const TTL_MS = 3_600_000;
const STOP_MS = 8_000;
/** What the manual allows a failover to take or to give, and the error of a follower's time. */
const SLACK_MS = 2_000;
/** A node that runs before and after the upgrade. */
const NODE = 1;

export async function setWallClock(cluster: Cluster): Promise<void> {
  await answerOf(cluster, "/v1/cluster/settings", { method: "PATCH", body: '{"clock":"wall"}' });
}

export class Deadlines {
  readonly #cluster: Cluster;
  readonly #lease: unknown;
  /** The times between which the key and the lease were written. */
  readonly #written: { readonly fromMs: number; readonly toMs: number };

  private constructor(cluster: Cluster, lease: unknown, fromMs: number) {
    this.#cluster = cluster;
    this.#lease = lease;
    this.#written = { fromMs, toMs: performance.now() };
  }

  static async write(cluster: Cluster): Promise<Deadlines> {
    const fromMs = performance.now();
    const put = { method: "PUT", body: "v" };
    await answerOf(cluster, `/v1/kv/deadline/long?ttlMs=${TTL_MS}`, put);
    await answerOf(cluster, `/v1/kv/deadline/short?ttlMs=${STOP_MS - SLACK_MS}`, put);
    const grant = { method: "POST", body: JSON.stringify({ ttlMs: TTL_MS }) };
    const { id } = await answerOf(cluster, "/v1/leases", grant);
    return new Deadlines(cluster, id, fromMs);
  }

  /** Called while all nodes are stopped. */
  letTimePass(): Promise<void> {
    return sleep(STOP_MS);
  }

  /** `isWall`: the old cluster had `clock=wall`, so the stop counts for keys. */
  async check(isWall: boolean): Promise<void> {
    await this.#assertLeft(`/v1/leases/${this.#lease}`, false);
    await this.#assertLeft("/v1/kv/deadline/long", isWall);
    if (isWall) assert.equal((await ask(this.#cluster, NODE, "/v1/kv/deadline/short")).status, 404);
    // Its expiry could otherwise fall between the audit's reads of two nodes.
    await answerOf(this.#cluster, "/v1/kv/deadline/short", { method: "DELETE" });
  }

  async #assertLeft(path: string, isStopCounted: boolean): Promise<void> {
    const fromMs = performance.now();
    // The `ttlMs` of a lease is the time that a renewal gives it.
    const { ttlMs, expiresInMs = ttlMs } = await answerOf(this.#cluster, path);
    const usedMs = TTL_MS - Number(expiresInMs);
    const mostMs = performance.now() - this.#written.fromMs - (isStopCounted ? 0 : STOP_MS);
    const leastMs = isStopCounted ? fromMs - this.#written.toMs : 0;
    console.log(`${path} has used ${usedMs} ms of its time`);
    assert.ok(usedMs <= mostMs + SLACK_MS, `${path} ends early: at most ${mostMs} ms have counted`);
    assert.ok(usedMs >= leastMs - SLACK_MS, `${path} ends late: ${leastMs} ms have counted`);
  }
}

/** Repeats the request while the cluster has no leader. */
function answerOf(
  cluster: Cluster,
  path: string,
  init: RequestInit = {},
): Promise<Readonly<Record<string, unknown>>> {
  return until({ what: `${path} is answered`, limitMs: PATIENCE_MS }, async () => {
    const { status, body } = await ask(cluster, NODE, path, init);
    if (status === 503) return undefined;
    assert.ok(status < 300, body);
    return Object(JSON.parse(body));
  });
}

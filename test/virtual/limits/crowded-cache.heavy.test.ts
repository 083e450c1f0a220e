/** A cache that may use four fifths of the store, beside sessions. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuotaLimits } from "../../../clients/contract.ts";
import type { Words } from "../../real/support/redis/random-commands.ts";
import { RedisCluster } from "./redis-cluster.ts";

const STATE_BYTES_MAX = 5_000_000;
const BY_BYTES = { bytesMax: 4_000_000, evict: "allkeys" } as const;
const PAGE = "p".repeat(100_000);
const SCRIPT = "return redis.call('SET', KEYS[1], ARGV[1])";

class SmallCluster extends RedisCluster {
  #serial = 0;

  constructor(limits: QuotaLimits) {
    super(1);
    this.setQuota("page:", limits);
    this.until("all nodes evict", () => this.nodes.every(({ machine }) => machine.reader.evicts));
  }

  override get stateBytesMax(): number {
    return STATE_BYTES_MAX;
  }

  override get valueBytesMax(): number {
    return STATE_BYTES_MAX;
  }

  override get logSizes() {
    return { snapshotEntries: 1e9, segmentBytes: 4 * 1024 * 1024 };
  }

  /** Lets clients of all nodes write new keys. Two more write sessions meanwhile. */
  writeAtOnce(clients: number, each: number, write: (key: string) => Words, prefix = "page:") {
    const errors = new Set<string>();
    let running = 0;
    let mostBytes = 0;
    const loop = (at: number, next: () => Words | undefined): void => {
      const send = (): void => {
        const words = next();
        if (words === undefined) running -= 1;
        else connection.send([words]);
      };
      const connection = this.connect(this.nodes[at % 3] ?? this.leader, (reply) => {
        if (String(reply).startsWith("-")) errors.add(String(reply).slice(0, 40));
        mostBytes = Math.max(mostBytes, this.leader.machine.stateBytes);
        send();
      });
      running += 1;
      send();
    };
    for (let client = 0; client < clients; client += 1) {
      let left = each;
      loop(client, () => (left-- > 0 ? write(prefix + this.#serial++) : undefined));
    }
    const sessions: readonly ((key: string) => Words)[] = [
      (key) => ["SET", key, "s"],
      (key) => ["EVAL", SCRIPT, "1", key, "s"],
    ];
    for (const [at, session] of sessions.entries()) {
      loop(at, () => (running > sessions.length ? session(`id:${this.#serial++}`) : undefined));
    }
    this.until("all writes are answered", () => running === 0 && this.areEqual());
    return { errors: [...errors], mostBytes };
  }

  fill(): void {
    assert.deepEqual(this.writeAtOnce(4, 10, (key) => ["SET", key, PAGE]).errors, []);
  }
}

const WRITES: Readonly<Record<string, (key: string) => Words>> = {
  SET: (key) => ["SET", key, PAGE],
  EVAL: (key) => ["EVAL", SCRIPT, "1", key, PAGE],
};

for (const [name, write] of Object.entries(WRITES)) {
  test(`A burst of ${name} into a full cache waits, and no write is refused`, () => {
    const cluster = new SmallCluster(BY_BYTES);
    cluster.fill();
    assert.deepEqual(cluster.writeAtOnce(24, 3, write).errors, []);
  });

  test(`${name} waits for the removal of evicted elements, and no write is refused`, () => {
    const cluster = new SmallCluster(BY_BYTES);
    const fields = Array.from({ length: 2_000 }, (_, at) => [`${at}`, "v".repeat(300)]).flat();
    assert.deepEqual(cluster.writeAtOnce(1, 3, (key) => ["HSET", key, ...fields]).errors, []);
    assert.equal(cluster.leader.machine.stores.collections.elements.size, 6_000);
    const { errors, mostBytes } = cluster.writeAtOnce(8, 6, write);
    assert.deepEqual(errors, []);
    assert.ok(mostBytes <= 1.05 * STATE_BYTES_MAX, `${mostBytes} bytes`);
  });
}

test("A burst into a cache with a limit on keys keeps the store within its limit", () => {
  const cluster = new SmallCluster({ keysMax: 39, evict: "allkeys" });
  cluster.fill();
  const { errors, mostBytes } = cluster.writeAtOnce(24, 3, (key) => ["SET", key, PAGE]);
  assert.deepEqual(errors, []);
  assert.ok(mostBytes <= 1.05 * STATE_BYTES_MAX, `${mostBytes} bytes`);
});

test("A full cache takes values that are larger than the room beside it", () => {
  const cluster = new SmallCluster(BY_BYTES);
  cluster.fill();
  assert.deepEqual(cluster.writeAtOnce(3, 2, (key) => ["SET", key, PAGE.repeat(11)]).errors, []);
});

test("Writes outside a cache are refused at the limit of the store, and do not exceed it", () => {
  const cluster = new SmallCluster(BY_BYTES);
  cluster.fill();
  const { errors } = cluster.writeAtOnce(24, 2, (key) => ["SET", key, PAGE], "other:");
  assert.deepEqual(errors, ["-OOM command not allowed when the store "]);
  const { stateBytes } = cluster.leader.machine;
  assert.ok(stateBytes > 0.97 * STATE_BYTES_MAX && stateBytes <= STATE_BYTES_MAX, `${stateBytes}`);
});

test("Scripts outside a cache wait while deleted elements hold the state far beyond its limit", () => {
  const cluster = new SmallCluster({ bytesMax: 1_000, evict: "allkeys" });
  const fill = "for i = 1, 40000 do redis.call('HSET', 'many', i, 'v') end";
  assert.deepEqual(cluster.writeAtOnce(1, 1, () => ["EVAL", fill, "0"]).errors, []);
  const churn = "redis.call('DEL', 'many', 'one') return redis.call('HSET', 'one', 'f', ARGV[1])";
  const value = PAGE.repeat(3);
  const { errors, mostBytes } = cluster.writeAtOnce(1, 30, () => ["EVAL", churn, "0", value]);
  assert.deepEqual(errors, []);
  assert.ok(mostBytes <= 1.25 * STATE_BYTES_MAX + 2 * value.length, `${mostBytes} bytes`);
});

/** Clients with caches at all nodes of a simulated cluster. `SEEDS=100` runs more seeds. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../raft/index.ts";
import { sized } from "../../raft/testing/sized.ts";
import { encodeCompaction } from "../../server/kv/2-commands/command/wide-command.ts";
import { keyIn } from "../../server/kv/index.ts";
import type { Parsed } from "../real/support/redis/reply.ts";
import type { GuardedNode } from "./divergence/guarded-cluster.ts";
import { RedisCluster, type VirtualConnection } from "./limits/redis-cluster.ts";

const SEEDS = Number(process.env["SEEDS"] ?? sized(1, 3));
const STEP_MS = 25;
const STALE_MS_MAX = 2_000;
const OPTIONS = ["", " NOLOOP", " BCAST", " BCAST NOLOOP PREFIX text PREFIX list"];
const KEYS = [..."0123"].flatMap((digit) => [`text${digit}`, `list${digit}`]);

/**
 * Like rueidis, this client overlooks an invalidation that comes before the reply. Like Lettuce, it
 * ignores an invalidation that names no key.
 */
class CachingClient {
  readonly cache = new Map<string, { readonly reply: string; staleMs: number }>();
  readonly database: number;
  readonly #connect: () => VirtualConnection;
  readonly #options: string;
  #connection: VirtualConnection | undefined;
  /** For each awaited reply, the key under which it is cached. */
  readonly #awaited: (string | undefined)[] = [];

  constructor(cluster: RedisCluster, node: GuardedNode, database = 0, options = "") {
    this.database = database;
    this.#options = options;
    this.#connect = () =>
      cluster.connect(
        node,
        (reply) => this.#hear(reply),
        () => this.#drop(),
      );
  }

  get isIdle(): boolean {
    return this.#awaited.length === 0;
  }

  /** The last reply, or the first item of it, is cached under `key`. */
  send(lines: string, key?: string): void {
    const opening = `HELLO 3;CLIENT TRACKING ON${this.#options};SELECT ${this.database};`;
    const all = this.#connection === undefined ? opening + lines : lines;
    const commands = all.split(";").map((line) => line.split(" "));
    this.#connection ??= this.#connect();
    this.#awaited.push(...commands.slice(1).map(() => undefined), key);
    this.#connection.send(commands);
  }

  /** With NOLOOP, the client must itself forget what it writes. */
  write(line: string, key: string): void {
    if (this.skipsOwn) this.cache.delete(key);
    this.send(line);
  }

  get skipsOwn(): boolean {
    return this.#options.includes("NOLOOP");
  }

  #drop(): void {
    this.#connection?.close();
    this.#connection = undefined;
    this.#awaited.length = 0;
    this.cache.clear();
  }

  #hear(reply: Parsed): void {
    if (reply[0] === ">") {
      const keys = reply[2] === "_" ? [] : (reply[2]?.slice(1) ?? []);
      for (const key of keys) this.cache.delete(String(key).slice(1));
      return;
    }
    const key = this.#awaited.shift();
    if (key === undefined || reply[0] === "-") return;
    this.cache.set(key, { reply: String(reply[0] === "*" ? reply[1] : reply), staleMs: 0 });
  }
}

/** The reply by the newest state that any node has applied. */
function truthOf({ nodes }: RedisCluster, database: number, key: string): string {
  const { machine } = nodes.reduce((a, b) => (a.machine.revision > b.machine.revision ? a : b));
  const record = machine.reader.withCollections.get(keyIn(database, key));
  if (key.startsWith("list")) return `:${record?.collection?.length ?? 0}`;
  return record === undefined ? "_" : `$${record.value}`;
}

function compact({ clock, replica, machine }: GuardedNode): void {
  clock.deliver(() =>
    replica.submit({ command: encodeCompaction(machine.revision), forward: true }, () => {}),
  );
}

function pick<Item>(random: SeededRandom, items: readonly Item[]): Item {
  return items[random.below(items.length)] ?? assert.fail("there are items");
}

function act(client: CachingClient, random: SeededRandom, step: number): void {
  const key = pick(random, KEYS);
  const [name, write] = key.startsWith("list") ? ["LLEN", "RPUSH"] : ["GET", "SET"];
  const read = `${name} ${key}`;
  const change = `${write} ${key} ${step}`;
  if (random.below(400) === 0) client.send(pick(random, ["FLUSHALL", "FLUSHDB", "BLPOP none 3"]));
  else if (random.below(12) === 0) {
    const scripted = `EVAL return(redis.call('${write}',KEYS[1],${step})) 1 ${key}`;
    client.write(pick(random, [change, scripted, `DEL ${key}`, `PEXPIRE ${key} 300`]), key);
  } else if (!client.cache.has(key)) {
    const script = `EVAL_RO return(redis.call('${name}',KEYS[1])) 1 ${key}`;
    const second = pick(random, ["PING", "INCR n", client.skipsOwn ? "PING" : change]);
    const transaction = `MULTI;${read};${second};EXEC`;
    client.send(pick(random, [read, read, script, transaction]), key);
  }
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  test(`no cache is stale for two seconds under partitions, with seed ${seed}`, (context) => {
    const cluster = new RedisCluster(seed);
    const random = new SeededRandom(seed);
    const { nodes, network } = cluster;
    const clients = nodes.flatMap((node) =>
      [0, 5].map((db) => new CachingClient(cluster, node, db, OPTIONS[(seed + node.id + db) % 4])),
    );
    let longestMs = 0;
    let fresh = 0;
    let faultAt = 40;
    for (let step = 0; step < 1_200; step += 1) {
      if (step === faultAt) {
        for (const node of nodes) cluster.switchLinks(node, "mend");
        const one = pick(random, nodes);
        const other = pick(random, nodes);
        if (random.below(3) > 0) cluster.switchLinks(one, "cut");
        else if (one !== other) network.cut(one.id, other.id);
        faultAt += 10 + random.below(150);
      }
      if (random.below(40) === 0) compact(pick(random, nodes));
      for (const client of clients) if (client.isIdle) act(client, random, step);
      cluster.run(STEP_MS);
      for (const { cache, database } of clients) {
        for (const [key, entry] of cache) {
          if (entry.staleMs === 0 && entry.reply === truthOf(cluster, database, key)) fresh += 1;
          else entry.staleMs += STEP_MS;
          longestMs = Math.max(longestMs, entry.staleMs);
          assert.ok(entry.staleMs < STALE_MS_MAX, `${key} is stale at step ${step}`);
        }
      }
    }
    context.diagnostic(`stale for at most ${longestMs} ms; ${fresh} fresh samples`);
    assert.ok(fresh > 10_000 && longestMs > 500, "the caches were used, also during partitions");
  });
}

function cachedAtFollower(): readonly [RedisCluster, GuardedNode, CachingClient] {
  const cluster = new RedisCluster(1);
  const client = new CachingClient(cluster, cluster.follower);
  for (const key of ["text", "list", "same"]) client.send(`EXISTS ${key}`, key);
  cluster.until("the keys are cached", () => client.isIdle);
  return [cluster, cluster.follower, client];
}

for (const [history, kept] of [
  ["kept", ["same"]],
  ["compacted", []],
] as const) {
  test(`a snapshot whose history is ${history} invalidates the changed keys`, (context) => {
    const [cluster, follower, client] = cachedAtFollower();
    const received = context.mock.method(follower.storage, "receiveSnapshot");
    cluster.switchLinks(follower, "cut");
    cluster.run(500);
    cluster.ask(cluster.leader, ["SET", "text", "1"], ["RPUSH", "list", "1"]);
    if (history === "compacted") compact(cluster.leader);
    cluster.write(100);
    assert.equal(client.cache.size, 3);
    cluster.switchLinks(follower, "mend");
    cluster.until("the follower has caught up", () => cluster.areEqual());
    cluster.run(STEP_MS);
    assert.ok(received.mock.callCount() > 0);
    assert.deepEqual([...client.cache.keys()], kept);
  });
}

test("a cache survives an election and a quiet time", () => {
  const [cluster, , client] = cachedAtFollower();
  cluster.replaceLeader();
  cluster.run(10_000);
  assert.equal(client.cache.size, 3);
});

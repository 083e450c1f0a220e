/** Redis clients of surviving nodes get the true reply to each write, once and in order. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { lastPartIn } from "../../server/kv/5-machine/staging.ts";
import type { PeerMessage } from "../../server/replica/peer/index.ts";
import type { Words } from "../real/support/redis/random-commands.ts";
import type { GuardedNode } from "./divergence/guarded-cluster.ts";
import { RedisCluster } from "./limits/redis-cluster.ts";

const MIB = 1024 * 1024;
const SEEDS = 2;
const LOST = { isLost: true, delayMs: 0 };
const INCREMENT = "return redis.call('incr', KEYS[1])";

/** Each way increments the key. The numbers in its replies are the new values. */
const WAYS: Readonly<Record<string, (key: string) => readonly Words[]>> = {
  one: (key) => [["INCR", key]],
  pipeline: (key) => [
    ["INCR", key],
    ["EVAL", INCREMENT, "1", key],
    ["INCR", key],
  ],
  multi: (key) => [["MULTI"], ["INCR", key], ["INCR", key], ["EXEC"]],
  script: (key) => [["EVAL", INCREMENT, "1", key]],
  "scripts in multi": (key) => [["MULTI"], ["EVAL", INCREMENT, "1", key], ["EXEC"]],
};

/** Each fault returns the nodes that survive it. */
const FAULTS: Readonly<Record<string, (cluster: RedisCluster) => readonly GuardedNode[]>> = {
  "The leader is killed": ({ leader, followers }) => {
    leader.kill();
    return followers;
  },
  "The leader hangs": ({ leader, nodes, scheduler }) => {
    leader.clock.stall(scheduler.nowMs + 700);
    return nodes;
  },
  "The leader is cut off": (cluster) => {
    const { leader } = cluster;
    cluster.switchLinks(leader, "cut");
    cluster.scheduler.after(700, () => cluster.switchLinks(leader, "mend"));
    return cluster.nodes;
  },
  "The connection to the leader breaks": (cluster) =>
    breakLink(cluster, cluster.follower, cluster.leader),
  "The connection from the leader breaks": (cluster) =>
    breakLink(cluster, cluster.leader, cluster.follower),
};

function endsOf(message: PeerMessage): { readonly from: number; readonly to: number } {
  return message.kind === "raft" ? message.envelope : message;
}

function breakLink(cluster: RedisCluster, one: GuardedNode, other: GuardedNode) {
  const { network, scheduler, nodes } = cluster;
  network.conduct = (message) => {
    const { from, to } = endsOf(message);
    return from === one.id && to === other.id ? LOST : undefined;
  };
  scheduler.after(20, () => {
    network.conduct = () => undefined;
    network.reset(one.id, other.id);
  });
  return nodes;
}

interface Client {
  readonly node: GuardedNode;
  readonly key: string;
  readonly values: number[];
  readonly errors: string[];
  isWaiting: boolean;
}

/** Repeats the commands until `isOver`. */
function startClient(
  cluster: RedisCluster,
  { node, key }: Pick<Client, "key" | "node">,
  commands: readonly Words[],
  isOver: () => boolean,
): Client {
  const client: Client = { node, key, values: [], errors: [], isWaiting: true };
  let replies = 0;
  const connection = cluster.connect(node, (reply) => {
    for (const text of [reply].flat().map(String)) {
      if (text.startsWith(":")) client.values.push(Number(text.slice(1)));
      else if (!/^[+*]/u.test(text)) client.errors.push(text);
    }
    replies += 1;
    if (replies % commands.length !== 0) return;
    client.isWaiting = !isOver();
    if (client.isWaiting) connection.send(commands);
  });
  connection.send(commands);
  return client;
}

function upTo(count: number): readonly number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}

for (const [fault, cause] of Object.entries(FAULTS)) {
  test(`${fault}, and no client of a surviving node sees an error`, () => {
    for (const seed of upTo(SEEDS)) {
      const cluster = new RedisCluster(seed);
      cluster.ask(cluster.leader, ["EVAL", INCREMENT, "1", "lua is loaded"]);
      let isOver = false;
      const clients = cluster.nodes.flatMap((node) =>
        Object.entries(WAYS).flatMap(([way, commandsFor]) =>
          // Clients with the same key send equal commands from several nodes.
          [`${way} at ${node.id}`, way].map((key) =>
            startClient(cluster, { node, key }, commandsFor(key), () => isOver),
          ),
        ),
      );
      cluster.run(30 + seed);
      const survivors = cause(cluster);
      cluster.run(60);
      isOver = true;
      const surviving = clients.filter(({ node }) => survivors.includes(node));
      cluster.until("all have their replies", () => surviving.every((one) => !one.isWaiting));
      assert.deepEqual(
        surviving.flatMap(({ node, key, errors }) =>
          errors.map((text) => `${key}, ${node.id}: ${text}`),
        ),
        [],
        `seed ${seed}`,
      );
      for (const { node, key, values } of surviving) {
        const what = `seed ${seed}, key "${key}" at node ${node.id}`;
        assert.deepEqual(
          values,
          [...new Set(values)].toSorted((a, b) => a - b),
          what,
        );
        const sharing = clients.filter((one) => one.key === key);
        if (sharing[0]?.node !== node || sharing.some((one) => !surviving.includes(one))) continue;
        const all = sharing.flatMap((one) => one.values).toSorted((a, b) => a - b);
        assert.deepEqual(all, upTo(all.length), what);
        assert.equal(cluster.ask(node, ["INCR", key]), `:${all.length + 1}`, what);
      }
    }
  });
}

/** Kills the leader once the followers have the first entry that `isLast` accepts. */
function killBehind(cluster: RedisCluster, isLast: (data: Uint8Array) => boolean): void {
  const { leader, network, scheduler } = cluster;
  let isDead = false;
  network.conduct = (message) => {
    if (isDead && endsOf(message).from === leader.id) return LOST;
    const body = message.kind === "raft" ? message.envelope.message : undefined;
    const entries = body?.kind === "append-entries" ? body.entries : [];
    if (!entries.some((entry) => entry.type === "command" && isLast(entry.data))) return undefined;
    scheduler.after(0, () => {
      isDead = true;
    });
    scheduler.after(50, () => leader.kill());
    return undefined;
  };
}

function has(text: string): (data: Uint8Array) => boolean {
  return (data) => Buffer.from(data).includes(text);
}

function endsLongCommand(data: Uint8Array): boolean {
  return lastPartIn({ type: "command", data, group: 0, term: 0, index: 0, time: 0 }) !== undefined;
}

for (const leader of ["lives", "dies"]) {
  test(`The origin builds a long result itself while its leader ${leader}`, () => {
    const cluster = new RedisCluster(1);
    const { follower } = cluster;
    const { term } = follower.replica.raft;
    const values = upTo(2_001).map((number) => String(number).padStart(4_000, "v"));
    assert.equal(cluster.ask(follower, ["RPUSH", "list", ...values]), ":2001");
    if (leader === "dies") killBehind(cluster, endsLongCommand);
    const [, ...popped] = [cluster.ask(follower, ["LPOP", "list", "2000"])].flat();
    assert.equal(popped.filter((one, at) => String(one).endsWith(values[at] ?? "?")).length, 2_000);
    assert.equal(cluster.ask(follower, ["LLEN", "list"]), ":1");
    assert.equal(follower.replica.raft.term > term, leader === "dies");
  });
}

const LONG_REPLY = "redis.call('incr', KEYS[1]) return string.rep('r', ARGV[1])";

for (const [scripts, bytes, outcome] of [
  [1, MIB - 100, /r{100}$/u],
  [3, MIB / 2, /r{100}$/u],
  [1, MIB + 100, /outcome unknown/u],
] as const) {
  test(`${scripts} scripts with replies of ${bytes} bytes write once when the leader dies`, () => {
    const cluster = new RedisCluster(2);
    const { follower } = cluster;
    cluster.ask(follower, ["EVAL", LONG_REPLY, "1", "other", "1"]);
    killBehind(cluster, has("counter"));
    const call = ["EVAL", LONG_REPLY, "1", "counter", String(bytes)];
    for (const reply of cluster.askAll(
      follower,
      upTo(scripts).map(() => call),
    )) {
      assert.match(String(reply).slice(-200), outcome);
    }
    assert.equal(cluster.ask(follower, ["INCR", "counter"]), `:${scripts + 1}`);
  });
}

test("A script that only reads is repeated, whatever the size of its reply", () => {
  const cluster = new RedisCluster(2);
  const { follower } = cluster;
  killBehind(cluster, has("counter"));
  const script = `redis.call('get', KEYS[1]) return string.rep('r', ${2 * MIB})`;
  assert.ok(String(cluster.ask(follower, ["EVAL", script, "1", "counter"])).endsWith("rrr"));
});

test("A script that may have hung its leader gets little time at the next one", () => {
  const cluster = new RedisCluster(3);
  const { leader, follower, scheduler } = cluster;
  leader.clock.stall(scheduler.nowMs + 60_000);
  const endless = "redis.call('incr', KEYS[1]) while true do end";
  const [before, refused, after] = cluster.askAll(follower, [
    ["EVAL", INCREMENT, "1", "n"],
    ["EVAL", endless, "1", "n"],
    ["EVAL", INCREMENT, "1", "n"],
  ]);
  assert.deepEqual([before, after], [":1", ":2"]);
  assert.match(String(refused), /^-TRYAGAIN the leader failed .* nothing was done/u);
});

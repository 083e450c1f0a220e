/** Random scripts that ignore many replies, and a client that runs them without a cluster. */

import assert from "node:assert/strict";
import type { SeededRandom } from "../../../raft/index.ts";
import { FakeGateway } from "../../../server/api/http/testing/fake-gateway.ts";
import { Talker } from "../../../server/api/resp/testing/talker.ts";
import { textOf } from "../../../server/kv/1-store/bytes/byte-range.ts";
import { EngineStore } from "../../../server/kv/1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../../server/kv/1-store/engines/skip-list.ts";
import type { OpenStore } from "../../../server/kv/1-store/records/record-store.ts";
import { encodeSystemWrite } from "../../../server/kv/2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../../server/kv/index.ts";

export const openEngineStore: OpenStore = (...parts) =>
  new EngineStore(new SkipListEngine(), ...parts);

/** `K` is any key, and `N` a number. Each other capital is a key that mostly has one type. */
const WRITES = [
  "hset H N N",
  "hset H N x N N",
  "hincrby H N N",
  "hincrby H N 9223372036854775807",
  "hdel H N",
  "hsetnx H N N",
  "lpush L N",
  "rpush L N N",
  "lpushx L N",
  "lpop L",
  "lrem L 0 N",
  "rpoplpush L L",
  "linsert L before N N",
  "ltrim L 1 N",
  "rpush L N",
  "sadd T N",
  "srem T N",
  "zadd Z N N",
  "zadd Z nx N N",
  "zadd Z xx N N",
  "zrem Z N",
  "zrem Z N N",
  "set S N",
  "incr S",
  "xadd X * a N",
  "xadd X maxlen N * a N",
  "xadd X maxlen ~ N * a N",
  "xtrim X maxlen N",
  "xadd X nomkstream * a N",
  "set S N px 90000",
  "set S N nx",
  "del K",
  "pexpire K 80000",
];
const READS = [
  "smembers T",
  "zrange Z 0 -1 withscores",
  "hgetall H",
  "lrange L 0 -1",
  "xrange X - +",
  "get S",
  "type K",
  "pttl K",
  "llen L",
];
const RARE = [
  "rename K K",
  "copy K K replace",
  "del K K",
  "dbsize",
  "keys *",
  "mget K K",
  "mset K 1 K 2",
  "select 1",
  "sort L store K",
  "blpop L 0",
  "memory usage K",
  "flushdb",
  "move K 1",
  "xadd X 18446744073709551615-18446744073709551614 a 1",
];
/** Meets a limit, so the script is undone. */
const UNDOING = "redis.call('set', '', 1)";

/** With `repeatsMax` above 1, a write may be repeated on the same key, as in a loop. */
export function drawScript(random: SeededRandom, rarity: number, repeatsMax = 1): string {
  const one = (items: readonly string[]): string => items[random.below(items.length)] ?? "";
  const keyOf = (letter: string): string =>
    (letter === "K" || random.below(25) === 0 ? one([..."HLXSTZ"]) : letter) + random.below(2);
  const lines = Array.from({ length: 1 + random.below(30 / repeatsMax) }, () => {
    const commands = random.below(rarity) === 0 ? RARE : random.below(5) === 0 ? READS : WRITES;
    const command = one(commands)
      .replaceAll(/[HKLSTXZ]/gu, keyOf)
      .replaceAll(" ", "', '");
    const isIgnored = commands === WRITES && random.below(4) > 0;
    return Array.from({ length: isIgnored ? 1 + random.below(repeatsMax) : 1 }, () => {
      const call = `redis.call('${command.replaceAll("N", () => `${random.below(4)}`)}')`;
      return `r[#r + 1] = {pcall(function() ${isIgnored ? "" : "return"} ${call} end)}`;
    });
  });
  const end = one([UNDOING, "error('failed')", "", "", ""]);
  return `local r = {} ${lines.flat().join("\n")} ${end} return r`;
}

export function talkerWith(open?: OpenStore): Talker {
  const machine = new KvStateMachine({ openStore: open });
  const talker = new Talker(new FakeGateway(machine));
  return talker;
}

/** Writes a setting or a quota. */
export async function setSystem({ gateway }: Talker, name: string, value: string): Promise<void> {
  const command = encodeSystemWrite({ compares: [], changes: [{ name, value, ttlMs: 0 }] });
  const kind = await new Promise((resolve) => {
    gateway.submit({ command, forward: true }, (outcome) =>
      resolve(outcome.kind === "applied" && outcome.result.kind),
    );
  });
  assert.equal(kind, "transaction");
}

/** Returns the changes from which keyspace events are made, and blocked clients are served. */
export function historyOf({ gateway }: Talker, after = 0): readonly string[] {
  const changes: string[] = [];
  gateway.reader.withCollections.changesAfter(
    after,
    ({ kind, key, revision }) => changes.push(`${revision} ${kind} ${textOf(key)}`) > 0,
  );
  return changes;
}

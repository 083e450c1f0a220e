/**
 * Invalid and partly valid commands for the Redis port. None of them may change the store: reads
 * are damaged anywhere, and writes are complete except for one error that a node must detect.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { damage, pick, randomBytes } from "./damage.ts";

/**
 * No change of one byte may turn these into a write. For example, `MGET a b` could become `MSET a
 * b`.
 */
const READS = [
  ["GET", "seed/1"],
  ["GET", "seed/large"],
  ["MGET", "seed/1", "seed/2", "absent"],
  ["SUBSTR", "seed/large", "0", "-1"],
  ["SCAN", "0", "MATCH", "seed/*", "COUNT", "1000000000"],
  ["KEYS", "*[^a-"],
  ["EXISTS", "", "seed/1"],
  ["TTL", "seed/1"],
  ["LCS", "seed/large", "seed/large"],
  ["HELLO", "3", "SETNAME", "a\nb"],
  ["HELLO", "4"],
  ["CLIENT", "SETNAME", "\u0000"],
  ["COMMAND", "DOCS"],
  ["SUBSCRIBE", "__keyspace@0__:seed/1", "other"],
  ["OBJECT", "ENCODING", "seed/1"],
  ["PING", "x".repeat(9_000)],
];

/** Each of these would be a valid write without its single error. */
const FLAWED_WRITES = [
  ["SET", "seed/1"],
  ["SET", "seed/1", "x", "NX", "XX"],
  ["SET", "seed/1", "x", "EX", "0"],
  ["SET", "seed/1", "x", "PX", "9223372036854775807"],
  ["SET", "absent", "x", "XX"],
  ["SET", "seed/1", "x", "NX"],
  ["SET", "k".repeat(16_385), "x"],
  ["SET", "", "x"],
  ["INCR", "seed/1"],
  ["INCRBYFLOAT", "seed/1", "nan"],
  ["APPEND", "seed/1"],
  ["SETRANGE", "seed/1", "-1", "x"],
  ["SETRANGE", "seed/1", "536870911", "x"],
  ["MSET", "seed/1", "x", "seed/2"],
  ["DEL", "absent"],
  ["EXPIRE", "seed/1", "1", "NX", "GT"],
  ["RENAME", "absent", "seed/1"],
  ["EVAL", "return redis.call('set','seed/1','x')", "1"],
  ["EVAL", "redis.call('set','seed/1','x') return (", "0"],
  ["EXEC"],
];

/** A transaction that fails because of one invalid command. */
const ABORTED = [["MULTI"], ["SET", "seed/1", "x"], ["SET", "seed/1"], ["EXEC"]];

const NONSENSE = [
  "*100000000\r\n",
  "*3\r\n$3\r\nSET\r\n$6\r\nseed/1\r\n$99999999999\r\n",
  "*3\r\n$3\r\nSET\r\n$6\r\nseed/1\r\n$-1\r\n",
  "*3\r\n$3\r\nSET\r\n:1\r\n",
  "*03\r\n$3\r\nSET\r\n$6\r\nseed/1\r\n$1\r\nx\r\n",
  "PUT /v1/kv/seed/1 HTTP/1.1\r\nHost: localhost\r\n\r\nSET seed/1 x\r\n",
  "\u0016\u0003\u0001\u0002\u0000",
  'SET seed/1 "x\r\n',
  `${"a".repeat(70_000)}`,
] as const;
/** The rest of this command never arrives. */
const UNFINISHED = "*3\r\n$3\r\nSET\r\n$6\r\nseed/1\r\n$5\r\nval";

/** Returns all bytes for one connection. */
export function redisBytes(random: SeededRandom): Buffer {
  if (random.below(10) === 0) return randomBytes(random, 2_000);
  const isReading = random.below(2) === 0;
  const commands = Array.from({ length: 1 + random.below(random.below(8) === 0 ? 200 : 5) }, () => {
    if (isReading) {
      const read = written(pick(random, READS));
      return random.below(2) === 0 ? read : damage(random, read);
    }
    return random.below(8) === 0
      ? ABORTED.map(written).join("")
      : written(pick(random, FLAWED_WRITES));
  });
  const last = random.below(3);
  if (last === 0) commands.push(pick(random, NONSENSE));
  else if (last === 1 && !isReading) commands.push(UNFINISHED);
  return Buffer.from(commands.join(""), "latin1");
}

function written(words: readonly string[]): string {
  const bulks = words.map((word) => `$${word.length}\r\n${word}\r\n`);
  return `*${words.length}\r\n${bulks.join("")}`;
}

/**
 * Sends every command that takes or returns many elements to a redis-server and to a node, and
 * compares the replies. Later commands read what earlier ones wrote, so the data is compared, too.
 */
import { once } from "node:events";
import { createConnection, type NetConnectOpts } from "node:net";
import { encode } from "../../../../server/api/resp/testing/talker.ts";
import { isSameReply } from "./compare.ts";
import type { Words } from "./random-commands.ts";
import { firstReply, type Parsed } from "./reply.ts";

type Pipeline = readonly Words[];

/** This command waits until a new cluster has its feature level. */
const FIRST: Pipeline = [["HLEN", "none"]];
const LAST: Pipeline = [["MULTI"], ["FLUSHALL"], ["SET", "a", "1"], ["DBSIZE"], ["EXEC"]];

export const TYPES = ["strings", "hashes", "lists", "sets", "sorted-sets", "streams"] as const;
type Type = (typeof TYPES)[number];

/** Returns the means to write commands of `count` elements. */
function wordsFor(count: number) {
  const numbers = Array.from({ length: count }, (_, at) => at + 1);
  const half = Math.floor(count / 2);
  const most = count - 10;
  const fill = (pattern: string, at: number): Words =>
    pattern.replaceAll("#", String(at)).split(" ");
  /** One command, whose part in braces is repeated for each number. */
  const one = (line: string): Words => {
    const [before = "", repeated, after = ""] = line.split(/ ?[{}] ?/u);
    const middle = repeated === undefined ? [] : numbers.flatMap((at) => fill(repeated, at));
    return [...before.split(" "), ...middle, ...(after === "" ? [] : after.split(" "))];
  };
  const each = (...lines: readonly string[]): readonly Pipeline[] =>
    lines.map((line) => [one(line)]);
  const multi = (...commands: readonly Words[][]): Pipeline => [
    ["MULTI"],
    ...commands.flat(),
    ["EXEC"],
  ];
  const times = (pattern: string): Words[] => numbers.map((at) => fill(pattern, at));
  return { one, each, multi, times, half, most };
}

function pipelinesOf(count: number): Readonly<Record<Type, readonly Pipeline[]>> {
  const { one, each, multi, times, half, most } = wordsFor(count);
  return {
    strings: [
      ...each("FLUSHALL", "MSET {k# v#}", "MGET {k#}", "EXISTS {k#}", "TOUCH {k#}", "KEYS k*"),
      ...each("MSETNX {n# v}", "MSETNX {n# w}", "UNLINK {n#}", "DBSIZE"),
      multi(times("GET k#")),
      multi(times("INCR counter")),
      [one("WATCH {k#}"), ...multi([one("DEL {k#}")])],
      ...each("MSET {k# v}"),
      [["EVAL", "return {#KEYS, redis.call('get', KEYS[#KEYS])}", ...one(`${count} {k#}`)]],
    ],
    hashes: [
      ...each("HSET h {f# v#}", "HMSET h {f# w#}", "HGETALL h", "HKEYS h", "HVALS h"),
      ...each("HMGET h {f#}", `HRANDFIELD h ${count} WITHVALUES`, "COPY h h2", "HDEL h {f#}"),
      ...each("RENAME h2 h", "HGETALL h", "HSET h1 f v", `HRANDFIELD h1 -${count}`),
    ],
    lists: [
      ...each("RPUSH l {#}", "LPUSH l {x}", "LRANGE l 0 -1", "LPOS l x COUNT 0", `LPOS l ${count}`),
      ...each(`LINSERT l BEFORE ${count} 0`, `LREM l -${half} x`, "LREM l 0 x", "COPY l l2"),
      ...each("SORT l DESC", "SORT_RO l ALPHA GET # GET k*", "SORT l STORE l3", "LRANGE l3 0 -1"),
      ...each(`LTRIM l 5 ${half}`, "LRANGE l 0 -1", `LPOP l2 ${half}`, `RPOP l2 ${half}`),
      ...each(`LMPOP 2 none l3 LEFT COUNT ${half}`, `BLMPOP 0 1 l3 RIGHT COUNT ${half}`),
      ...each("RPUSHX l {y#}", "LPUSHX l {z#}"),
      multi([one("LRANGE l 0 -1"), one("DEL l")]),
    ],
    sets: [
      ...each("SADD s {m#}", "SADD t {m#0}", "SMEMBERS s", "SMISMEMBER t {m#}", "SUNION s t"),
      ...each("SINTER s t", "SDIFF s t", "SINTERCARD 2 s t", "SUNIONSTORE u s t", "SMEMBERS u"),
      ...each("SINTERSTORE u s t", "SMEMBERS u", "SDIFFSTORE u s t", "SMEMBERS u", "COPY s s2"),
      ...each(`SRANDMEMBER s ${count}`, "SREM u {m#}", "SADD s1 m", `SRANDMEMBER s1 -${count}`),
      [["EVAL", "return #redis.call('spop', 's2', ARGV[1])", "0", String(most)], one("SCARD s2")],
      ...each("COPY s s3", `SPOP s3 ${count}`),
    ],
    "sorted-sets": [
      ...each("ZADD z {# m#}", "ZADD y {0 m#}", "ZRANGE z 0 -1 WITHSCORES", "ZREVRANGE z 3 -3"),
      ...each("ZRANGEBYSCORE z (5 +inf WITHSCORES", `ZREVRANGEBYSCORE z +inf 0 LIMIT 9 ${most}`),
      ...each("ZRANGEBYLEX y - +", "ZREVRANGEBYLEX y + -", "ZMSCORE z {m#}", "ZCOUNT z 0 +inf"),
      ...each(`ZRANDMEMBER z ${count}`, "ZUNION 2 z t WITHSCORES", "ZINTER 2 z y WEIGHTS 2 3"),
      ...each("ZDIFF 2 z t WITHSCORES", "ZINTERCARD 2 z s", "ZUNIONSTORE w 2 z t", "ZRANGE w 0 -1"),
      ...each("ZINTERSTORE w 2 z y AGGREGATE MAX", `ZPOPMIN w ${half}`, `ZPOPMAX w ${half - 1}`),
      ...each("ZDIFFSTORE w 2 z t", `ZMPOP 1 w MIN COUNT ${half}`, "ZRANGESTORE w z 1 -1"),
      ...each(`BZMPOP 0 1 w MAX COUNT ${half}`, "ZREMRANGEBYRANK w 1 -2", "ZRANGE w 0 -1"),
      ...each("ZREMRANGEBYLEX y (m1 +", "COPY z w REPLACE", "ZREM w {m#}"),
      multi([one(`ZREMRANGEBYSCORE z 0 ${most}`), one("ZADD z 0 new"), one("ZRANGE z 0 -1")]),
      ...each("PFADD p {e#}", "PFCOUNT p", "GEOADD g {1.# 2.# p#}"),
      ...each("GEOSEARCHSTORE near g FROMLONLAT 1 2 BYRADIUS 500 km", "GEOHASH g {p#}"),
    ],
    streams: [
      multi(times("XADD x #-0 f v#")),
      ...each("XRANGE x - +", "XREVRANGE x + -", "XREAD STREAMS x 0", "XREAD BLOCK 0 STREAMS x 5"),
      ...each("XGROUP CREATE x g 0", "XREADGROUP GROUP g a STREAMS x >", "XPENDING x g"),
      ...each("XREADGROUP GROUP g a STREAMS x 0", `XPENDING x g - + ${count}`),
      ...each("XCLAIM x g b 0 {#-0}", `XAUTOCLAIM x g c 0 0 COUNT ${count} JUSTID`, "COPY x x2"),
      ...each("XGROUP DELCONSUMER x g c", "XACK x2 g {#-0}", "XDEL x2 {#-0}", "XINFO GROUPS x2"),
      ...each(`XTRIM x MINID ${half}`, `XADD x MAXLEN 3 ${count + 1}-0 f v`, "XRANGE x - +"),
      ...each("XADD wide 1-0 {f# v}", "XRANGE wide - +"),
    ],
  };
}

/** Returns how to send a pipeline. Its replies are parsed once, when all of them have come. */
function connect(address: NetConnectOpts) {
  const end = "$3\r\nend\r\n";
  const socket = createConnection(address).setEncoding("latin1");
  const askAll = async (pipeline: Pipeline): Promise<readonly Parsed[]> => {
    let text = "";
    let tail = "";
    const closed = (): void => void socket.emit("error", new Error("the connection was closed"));
    const collect = (more: string): void => {
      text += more;
      tail = (tail + more).slice(-end.length);
      if (tail === end) socket.emit("answered");
    };
    socket.on("data", collect).on("end", closed);
    socket.write([...pipeline, ["ECHO", "end"]].map(encode).join(""), "latin1");
    await once(socket, "answered");
    socket.off("data", collect).off("end", closed);
    let at = 0;
    return pipeline.map(() => {
      const next = firstReply(text, at);
      at = next?.end ?? at;
      return next?.reply ?? "";
    });
  };
  return { askAll, close: () => socket.destroy() };
}

export interface ComparedPipeline {
  /** The beginning of its command. */
  readonly title: string;
  readonly ms: number;
  /** The beginnings of the first replies that differ. */
  readonly difference: string | undefined;
}

export async function* compareLarge(
  redis: NetConnectOpts,
  node: NetConnectOpts,
  count: number,
  types: readonly Type[] = TYPES,
): AsyncIterable<ComparedPipeline> {
  const theirs = connect(redis);
  const ours = connect(node);
  try {
    const all = pipelinesOf(count);
    for (const pipeline of [FIRST, ...types.flatMap((type) => all[type]), LAST]) {
      const expected = await theirs.askAll(pipeline);
      const sinceMs = performance.now();
      const replies = await ours.askAll(pipeline);
      const ms = performance.now() - sinceMs;
      // An error of Redis would mean that the command tests nothing.
      const at = pipeline.findIndex((words, place) => {
        const one = expected[place] ?? "";
        const other = replies[place] ?? "";
        return isError(one) || isError(other) || !isSameReply(words, one, other);
      });
      const title = pipeline.slice(0, 2).map((words) => words.slice(0, 4).join(" ").slice(0, 50));
      const shown = [expected[at], replies[at]].map((reply) => String(reply).slice(0, 200));
      const difference = at === -1 ? undefined : `Redis: ${shown[0]}\nours:  ${shown[1]}`;
      yield { title: title.join("; "), ms, difference };
    }
  } finally {
    theirs.close();
    ours.close();
  }
}

function isError(reply: Parsed): boolean {
  return typeof reply === "string" && reply.startsWith("-");
}

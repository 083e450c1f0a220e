/**
 * What each attempt must end in. A refused request may never reach the code whose memory the run
 * should measure. So an attempt must succeed, unless it is listed here because it passes a limit of
 * docs/limits.md on purpose. A listed one may succeed, since limits depend on engine and node.
 */
import type { Attempt, Outcome } from "./attempt.ts";

/** The reason of a refusal, and how the titles of its attempts begin. */
type Refusal = readonly [reason: RegExp, ...titles: string[]];

const SIZE =
  /too large|too much(?: memory| data|;)|too many keys|more than \d+ MiB|Ask for less|budget|raise the limit|not enough memory|takes too long for a script/u;
const FULL = /^OOM |QUOTA_EXCEEDED/u;
/** The other clients of a crowd have filled the node's account, or grown the value. */
const CROWDED =
  /^TRYAGAIN:? |fill the memory|OVERLOADED|TOO_MANY_LISTS|too many requests|exceeds maximum/u;
/** Whether a script reaches its limit on time depends on the machine. */
const SLOW_SCRIPT = /the script runs too long/u;

const REFUSALS: Readonly<Record<string, readonly Refusal[]>> = {
  values: [
    [/too long to compare/u, "lcs"],
    [/cannot be part of a transaction/u, "lcs k ballast0 x"],
    [SIZE, "get k x31", "mget {31:k}", "mget {k}", "mset {7:", "bitop and"],
    // These read more than the reply of a write may have.
    [SIZE, "mget {7:ballast#} x7", "bitop xor d {15:k} x1"],
  ],
  keys: [
    [SIZE, "mget {k#} x8", "keys * x"],
    [/not allowed/u, "watch {k#} x", "subscribe {c#} x", "psubscribe {c#*} x"],
    [/not allowed/u, "ssubscribe {c#} x", "unsubscribe {c#} x"],
  ],
  "long-keys": [[SIZE, "keys * "]],
  hash: [[SIZE, "hgetall k x8", "hmget k {600000:f#} x", "hrandfield"]],
  list: [[SIZE, "lrange k 0 -1 x8", "sort_ro k by nosort"]],
  "long-items": [[SIZE, "lrange k 0 -1", "dump", "sort_ro", "lpop k 21", "copy"]],
  set: [[SIZE, "smembers k x8", "srandmember"]],
  "sorted-set": [[SIZE, "zrange k 0 -1 withscores x14", "zrandmember", "zadd", "geoadd"]],
  "long-names": [[SIZE, "zrange k 0 -1 ", "zunion", "dump k x", "copy"]],
  stream: [[SIZE, "xrange k - + x8"]],
  // The data of these three parts is many times the budget, and each command takes all of it.
  "huge-list": [[SIZE, ""]],
  "huge-set": [[SIZE, ""]],
  "huge-sorted-set": [[SIZE, ""]],
  repeats: [
    [SIZE, "hmget", "hrandfield", "srandmember", "zrandmember", "sunion", "sinter", "zunion"],
    [SIZE, "sort", "pfcount", "pfmerge", "command", "xread"],
  ],
  // Loops without an end, and results of gigabytes.
  scripts: [
    [SIZE, "eval for i=1,1e9", "eval local t={}", "eval local v=string.rep('x',1000"],
    [SIZE, "eval local v,t=string.rep('x',1e6),{} for i=1,1000", "eval return #cjson"],
    [SIZE, "eval return #string.gsub", "eval local v=string.rep('x',1e6) for i=1,31"],
    [SIZE, "eval for i=1,200000 do redis.call('zadd'"],
    [/exceeds maximum/u, "eval for i=1,1e9 do redis.call('append'"],
  ],
  etcd: [
    [SIZE, "KV/Txn reads large", "KV/Txn writes, reads large", "KV/DeleteRange large"],
    [SIZE, "/v3/kv/txn reads large", "/v3/kv/txn writes, reads large", "/v3/kv/deleterange large"],
  ],
};

/** Takes the outcomes of all clients. Those of a crowd may crowd out each other, but not all. */
export function isExpected(
  part: string,
  { title, isMalformed = false }: Pick<Attempt, "title" | "isMalformed">,
  outcomes: readonly Outcome[],
): boolean {
  if (outcomes.some(({ kind }) => kind === "lost")) return false;
  if (isMalformed) return outcomes.every(({ text }) => !/internal/iu.test(text));
  const reasons = (REFUSALS[part] ?? [])
    .filter(([, ...titles]) => titles.some((start) => title.startsWith(start)))
    .map(([reason]) => reason)
    .concat(SLOW_SCRIPT);
  const unlisted = outcomes.filter(
    ({ kind, text }) => kind === "refused" && !reasons.some((reason) => reason.test(text)),
  );
  const isCrowdedOut = ({ text }: Outcome): boolean => CROWDED.test(text) || FULL.test(text);
  return unlisted.length < outcomes.length && unlisted.every(isCrowdedOut);
}

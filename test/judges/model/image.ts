/**
 * A node as a value. `copyOf` creates another node that continues from the same state, and
 * `imageOf` describes everything on which its future depends. Two nodes with the same image behave
 * in the same way from then on.
 *
 * The image omits values that do not matter here (member.ts has the clocks). Stamps of cluster time
 * never change, timeouts have their lowest value, and only the order of flush numbers matters.
 * The times of read rounds only matter for leases, which no model uses. A time is written as its
 * age, and all ages from an election timeout on are equal.
 */

/** These objects never change after their creation, so all copies share them. */
const SHARED = new Set(["config", "random", "$limits", "$snapshot", "metadata", "configuration"]);
const LEFT_OUT = new Set([
  "config",
  "random",
  "$limits",
  "time",
  "encoded",
  "timing",
  "$timedRound",
  "$timedAwakeMs",
  "$roundTripMs",
  "window",
  "hasGivenUpTransfer",
  "flushWatch",
  "expectedVoters",
  "scratch",
  "timeReading",
  "$sent",
  "$leaseFromMs",
  "sequence",
  "entryChecksum",
  "emittedSoftState",
  "peerAddress",
  "clientAddress",
  "incarnation",
  "$bytes",
  "$bytesUntilShortening",
  "$initialTime",
  "$tailBytesMax",
]);
/** Times on the node's own clock, which also measures how long the node has been awake. */
const MOMENTS = new Set([
  "askedMs",
  "heartbeatSentMs",
  "startedMs",
  "electionTimerMs",
  "leaderHeardMs",
  "flushSinceMs",
  "$heardMs",
  "$heardAwakeMs",
]);

export function copyOf<Value>(value: Value): Value {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map(copyOf) as Value;
  if (value instanceof Map) {
    return new Map([...value].map(([key, item]) => [key, copyOf(item)])) as Value;
  }
  // This is an entry, which never changes.
  if ("encoded" in value) return value;
  const copy: object = Object.create(Object.getPrototypeOf(value));
  for (const [key, item] of Object.entries(value)) {
    Reflect.set(copy, key, SHARED.has(key) ? item : copyOf(item));
  }
  return copy as Value;
}

export function imageOf(value: unknown, nowMs = 0, oldMs = 0): string {
  if (typeof value !== "object" || value === null) return String(value);
  if (value instanceof Uint8Array) return value.join(".");
  if (Array.isArray(value)) {
    return `[${value.map((item) => imageOf(item, nowMs, oldMs)).join()}]`;
  }
  if (value instanceof Map) {
    const items = [...value].sort(([one], [other]) => one - other);
    return `{${items.map(([key, item]) => `${key}:${imageOf(item, nowMs, oldMs)}`).join()}}`;
  }
  let image = "(";
  for (const [key, item] of Object.entries(value)) {
    if (LEFT_OUT.has(key) || key === "nowMs") continue;
    if (MOMENTS.has(key) && item !== undefined) image += `${Math.min(nowMs - item, oldMs)},`;
    else image += `${imageOf(item, nowMs, oldMs)},`;
  }
  return `${image})`;
}

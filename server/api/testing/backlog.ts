/**
 * A store in which more keys and fields expire together than an entry removes. The keys that begin
 * with `due:` and the field `due` expire just after them, so the log gets to those last.
 */
import assert from "node:assert/strict";
import { encodeExpiry } from "../../kv/index.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { encode, Talker } from "../resp/testing/talker.ts";

/** The number of keys, and that of the fields. */
export const BACKLOG = 3_000;

const BATCH = 1_000;
const TYPED = [
  "SET KEY:text VALUE",
  "SET KEY:bits 1",
  "HSET KEY:hash field VALUE",
  "RPUSH KEY:list 1 2",
  "SADD KEY:set 1 2",
  "ZADD KEY:sorted 0 a 0 b",
  "GEOADD KEY:places 10 50 a 11 51 b",
  "PFADD KEY:log a",
  "XADD KEY:stream 1-1 field VALUE",
  "XGROUP CREATE KEY:stream group 0",
  "XREADGROUP GROUP group worker STREAMS KEY:stream >",
];
const DUE_KEYS = ["text", "bits", "hash", "list", "set", "sorted", "places", "log", "stream"];
const OTHERS = [
  "HSETEX due:emptied PX 200 FIELDS 1 due old",
  "HSET mixed live live",
  "HSETEX mixed PX 200 FIELDS 1 due old",
  "RPUSH live:names text due",
  "SET due:weight:1 9 PX 200",
];

export async function fill(gateway: FakeGateway): Promise<void> {
  const typed = (key: string, value: string): string[] =>
    TYPED.map((line) => line.replace("KEY", key).replace("VALUE", value));
  const lines = [
    ...typed("live", "live"),
    ...typed("due", "old"),
    ...DUE_KEYS.map((type) => `PEXPIRE due:${type} 200`),
    ...OTHERS,
  ];
  for (let from = 0; from < BACKLOG; from += BATCH) {
    const pairs = Array.from({ length: BATCH }, (_, at) => `backlog:${from + at} old`).join(" ");
    lines.push(`MSETEX ${BATCH} ${pairs} PX 100`, `HSETEX mixed PX 100 FIELDS ${BATCH} ${pairs}`);
  }
  assert.doesNotMatch(await repliesTo(new Talker(gateway), lines), /^-/mu);
}

/** No entry follows, so nothing is removed. */
export function passDeadlines(gateway: FakeGateway): void {
  const { clusterTime, wallTimeMs } = gateway.clocks;
  gateway.clocks = { clusterTime: clusterTime + 1_000, wallTimeMs: wallTimeMs + 1_000 };
}

/** `early`: nothing is due yet. `due`: nothing is removed yet. `removed`: the log has caught up. */
export type Stage = "early" | "due" | "removed";

/** `prepare` may add to the store before any time passes. */
export async function storeAt(
  stage: Stage,
  prepare?: (gateway: FakeGateway) => Promise<void>,
): Promise<FakeGateway> {
  const gateway = new FakeGateway();
  await fill(gateway);
  await prepare?.(gateway);
  if (stage !== "early") passDeadlines(gateway);
  while (stage === "removed" && gateway.reader.nextDue <= gateway.clocks.clusterTime) {
    const write = { command: encodeExpiry([]), forward: true };
    await new Promise((resolve) => gateway.submit(write, resolve));
  }
  return gateway;
}

/** Sends the commands together. Their words are separated by spaces. */
export async function repliesTo(talker: Talker, lines: readonly string[]): Promise<string> {
  const end = "$3\r\nend\r\n";
  const before = talker.sent.length;
  await talker.say([...lines, "ECHO end"].map((line) => encode(line.split(" "))).join(""));
  while (!talker.sent.endsWith(end)) await talker.say("");
  return talker.sent.slice(before, -end.length);
}

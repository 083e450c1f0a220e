/**
 * Prints the cost of a write in a session compared with a plain one, as one line of JSON: the
 * microseconds of CPU time to apply it, in alternating rounds, and the bytes that remain on the
 * heap (the median of several rounds):
 *
 *     node --expose-gc --import tsx server/kv/testing/measure-sessions.ts [SESSIONS] [WRITES]
 */
import type { CommandEntry } from "../../../raft/index.ts";
import { encodeOpenSession, encodePut, type SessionStamp } from "../2-commands/command/command.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../5-machine/kv-state-machine.ts";
import { commandEntry } from "./entries.ts";
import { liveHeapBytes, round } from "./heap.ts";

const KEYS = 100_000;
const BATCH = 100;
const ROUNDS = 6;
/** The compiler and growing tables take memory in some rounds, but writes do so in every round. */
const HEAP_ROUNDS = 7;
const [sessions = 100_000, writes = 100_000] = process.argv.slice(2).map(Number);

const machine = new KvStateMachine();
const value = Buffer.alloc(100, "v");
const clients: { readonly id: string; sequence: number }[] = [];
let index = 1;
let dice = 12_345;

function draw(below: number): number {
  dice = (Math.imul(dice, 1_103_515_245) + 12_345) >>> 0;
  return dice % below;
}

function next(data: Uint8Array): CommandEntry {
  index += 1;
  return commandEntry(index, 1_700_000_000_000 + Math.floor(index / 10), data);
}

function keyNumber(n: number): string {
  return `key-${String(n).padStart(8, "0")}`;
}

function stampOf(client: { readonly id: string; sequence: number }): SessionStamp {
  client.sequence += 1;
  const { id, sequence } = client;
  return { id, sequence, lowestUnanswered: sequence };
}

function microsecondsPerWrite(isInSession: boolean): number {
  const entries = Array.from({ length: writes }, () => {
    const client = isInSession ? clients[draw(sessions)] : undefined;
    const session = client === undefined ? undefined : stampOf(client);
    return next(encodePut({ key: keyNumber(draw(KEYS)), value, type: "text", session }));
  });
  const before = process.cpuUsage();
  for (let at = 0; at < writes; at += BATCH) machine.apply(entries.slice(at, at + BATCH), () => {});
  return process.cpuUsage(before).user / writes;
}

machine.apply(
  [{ type: "feature-level", group: 0, term: 1, index, time: 1, level: FEATURE_LEVEL_MAX }],
  () => {},
);
for (let key = 0; key < KEYS; key += 1) {
  machine.apply([next(encodePut({ key: keyNumber(key), value, type: "text" }))], () => {});
}
for (let n = 0; n < sessions; n += 1) {
  const random = Buffer.alloc(8);
  random.writeUInt32LE(Math.imul(n, 2_654_435_761) >>> 0);
  machine.apply([next(encodeOpenSession({ random }))], (_entry, _ordinal, result) => {
    if (result.kind === "session-opened") clients.push({ id: result.id, sequence: 0 });
  });
}
const sums = { plain: 0, session: 0 };
for (let n = 0; n <= ROUNDS; n += 1) {
  const plain = microsecondsPerWrite(false);
  const session = microsecondsPerWrite(true);
  // The first round is a warm-up.
  if (n === 0) continue;
  sums.plain += plain / ROUNDS;
  sums.session += session / ROUNDS;
}
const retained = Array.from({ length: HEAP_ROUNDS }, () => {
  const before = liveHeapBytes();
  microsecondsPerWrite(true);
  return (liveHeapBytes() - before) / writes;
}).sort((a, b) => a - b);
const report = {
  sessions,
  plainMicroseconds: round(sums.plain),
  sessionMicroseconds: round(sums.session),
  ratio: round(sums.session / sums.plain),
  retainedBytes: round(retained[HEAP_ROUNDS >> 1] ?? Number.NaN),
};
process.stdout.write(`${JSON.stringify(report)}\n`);

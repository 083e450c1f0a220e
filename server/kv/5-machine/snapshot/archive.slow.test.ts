/**
 * Tests that an intact backup file restores the state that it describes, and that a damaged file is
 * refused.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { CorruptionError } from "../../../../storage/index.ts";
import { archiveBytes, descriptionOf } from "../../../node/backup/testing/archives.ts";
import { encodePut, KvStateMachine } from "../../index.ts";
import { bytes, LogWriter } from "../../testing/entries.ts";
import { ArchiveParser, archiveOf } from "./archive.ts";

function filled(keys: number, valueBytes = 100): KvStateMachine {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.raiseLevel(3);
  for (let key = 0; key < keys; key += 1) {
    const value = Buffer.alloc(valueBytes, key);
    log.apply(encodePut({ key: `key-${key}`, value, type: "binary" }));
  }
  return machine;
}

/** Parses a file in pieces. */
function parse(file: Uint8Array, pieceBytes = 4_096): ArchiveParser {
  const parser = new ArchiveParser("a.backup");
  for (let at = 0; at < file.length; at += pieceBytes) {
    parser.feed(file.subarray(at, at + pieceBytes));
  }
  parser.end();
  return parser;
}

function damageIn(file: Uint8Array): CorruptionError {
  try {
    parse(file);
  } catch (error) {
    if (error instanceof CorruptionError) return error;
    throw error;
  }
  return assert.fail("a damaged backup was taken for a whole one");
}

test("an intact backup restores the state that it describes", () => {
  const machine = filled(3_000);
  const file = archiveBytes(machine);
  const restored = new KvStateMachine();
  const restore = restored.beginRestore();
  const parser = new ArchiveParser("a.backup", (chunk) => restore.chunk(chunk));
  parser.feed(file);
  const { mark, ...description } = parser.end();
  restore.end();
  assert.match(mark, /^[\da-f]{8}$/u);
  assert.deepEqual(description, descriptionOf(machine));
  assert.deepEqual(restored.hash, machine.hash);
});

test("a backup's description is a readable line of JSON", () => {
  const text = archiveBytes(filled(1)).toString("latin1");
  const line = text.split("\n").find((each) => each.includes("backup"));
  assert.equal(JSON.parse(line ?? "").revision, 1);
});

test("a backup that is truncated anywhere is refused, with the offset of the damage", () => {
  const file = archiveBytes(filled(2_000));
  assert.ok(file.length > 200_000, `${file.length} bytes`);
  for (let end = 0; end < file.length; end += 100) {
    const { offset, message } = damageIn(file.subarray(0, end));
    assert.match(message, /^a\.backup is damaged at byte \d+: the file ends too early$/u);
    assert.ok(offset <= end, `cut at ${end}, said to be damaged at ${offset}`);
  }
  damageIn(file.subarray(0, -1));
  damageIn(Buffer.concat([file, Buffer.from("x")]));
});

test("each flipped bit is detected in its own frame", () => {
  const file = archiveBytes(filled(1_000));
  const random = new SeededRandom(22);
  const frameBytesMax = 70 * 1024;
  for (let flips = 0; flips < 2_000; flips += 1) {
    const at = random.below(file.length);
    const bit = 1 << random.below(8);
    const damaged = Buffer.from(file);
    damaged.writeUInt8(damaged.readUInt8(at) ^ bit, at);
    const { offset } = damageIn(damaged);
    assert.ok(offset <= at && at - offset < frameBytesMax, `bit in ${at}, found at ${offset}`);
  }
});

test("missing, duplicated and swapped frames are detected", () => {
  const frames = [...archiveOf(filled(3_000).capture(), descriptionOf(filled(1)))];
  const [description, first, second, third] = frames;
  assert.ok(description && first && second && third);
  const rest = frames.slice(4);
  parse(Buffer.concat(frames));
  for (const wrong of [
    [description, second, third, ...rest],
    [description, first, first, second, third, ...rest],
    [description, second, first, third, ...rest],
    [first, second, third, ...rest],
  ]) {
    damageIn(Buffer.concat(wrong));
  }
});

test("a file that is not a backup is refused", () => {
  assert.match(damageIn(bytes("key,value\n".repeat(10))).message, /at byte 0: /u);
  assert.match(damageIn(Buffer.alloc(0)).message, /ends too early/u);
});

test("an aborted backup gives the reason in its last frame", () => {
  const held = filled(3_000).capture();
  const frames = archiveOf(held, descriptionOf(filled(1)));
  const begun = [frames.next().value, frames.next().value];
  held.giveUp("the reader was too slow");
  const end = frames.next().value;
  assert.equal(frames.next().value, "cut");
  const file = Buffer.concat([...begun, end].map((each) => Buffer.from(each ?? "")));
  assert.match(damageIn(file).message, /its writer broke off: the reader was too slow$/u);
});

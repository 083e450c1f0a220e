import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { textOf } from "../../1-store/bytes/byte-range.ts";
import { UnsupportedCommandError } from "../../1-store/errors.ts";
import { bytes } from "../../testing/entries.ts";
import { encodeCloseSession, encodeDelete, encodeOpenSession, encodePut } from "./command.ts";
import { decodeCommand, isSupportedCommand } from "./command-decoder.ts";
import { encodeNested, encodeOperation } from "./wide-command.ts";

const SESSION = { id: "a-b-c", sequence: 2 ** 40 + 5, lowestUnanswered: 2 ** 40 + 1 };
const MALFORMED = { kind: "malformed" };

/** Returns a command with its key and value as text, regardless of their positions. */
function decoded(data: Uint8Array): object {
  const command = decodeCommand(data);
  if (command.kind === "put") {
    return { ...command, key: textOf(command.key), value: textOf(command.value) };
  }
  return command.kind === "delete" ? { ...command, key: textOf(command.key) } : command;
}

test("a put round-trips with every field", () => {
  const data = encodePut({
    key: "\x00key\xff",
    value: new Uint8Array([0, 1, 255]),
    type: "binary",
    condition: { kind: "revision", revision: 2 ** 33 + 1 },
    wantPrevious: true,
    origin: { nodeId: 3, incarnation: 2 ** 52 },
    requestId: 99,
    principal: "ann",
    session: SESSION,
  });
  const { fingerprint, ...command } = { fingerprint: 0, ...decoded(data) };
  assert.ok(fingerprint > 0 && Number.isSafeInteger(fingerprint));
  assert.deepEqual(command, {
    kind: "put",
    key: "\x00key\xff",
    value: "\x00\x01\xff",
    type: "binary",
    expiry: { kind: "none" },
    condition: { kind: "revision", revision: 2 ** 33 + 1 },
    wantPrevious: true,
    principal: "ann",
    author: 0,
    session: SESSION,
  });
});

test("delete, open-session and close-session round-trip", () => {
  assert.deepEqual(decoded(encodeDelete({ key: bytes("k"), condition: { kind: "exists" } })), {
    kind: "delete",
    key: "k",
    condition: { kind: "exists" },
    wantPrevious: false,
    principal: "",
    author: 0,
    session: undefined,
    fingerprint: 0,
  });
  const random = new Uint8Array([0, 1, 2, 3, 4, 5, 6, 255]);
  assert.deepEqual(decodeCommand(encodeOpenSession({ random })), {
    kind: "open-session",
    random: "00010203040506ff",
    principal: "",
    author: 0,
    source: 0,
  });
  const source = 2 ** 52 + 3;
  assert.deepEqual(decodeCommand(encodeOpenSession({ random, source })), {
    kind: "open-session",
    random: "00010203040506ff",
    principal: "",
    author: 0,
    source,
  });
  assert.deepEqual(decodeCommand(encodeCloseSession({ id: "a-b-c" })), {
    kind: "close-session",
    id: "a-b-c",
    principal: "",
    author: 0,
  });
});

test("the fingerprint depends on the body, but not on the origin, the request id or flags", () => {
  const fingerprintOf = (data: Uint8Array): number => {
    const command = decodeCommand(data);
    assert(command.kind === "put" || command.kind === "delete");
    return command.fingerprint;
  };
  const put = { key: "k", value: bytes("v"), type: "text", session: SESSION } as const;
  const base = fingerprintOf(encodePut(put));
  const origin = { nodeId: 2, incarnation: 4 };
  assert.equal(fingerprintOf(encodePut({ ...put, origin, requestId: 7 })), base);
  assert.equal(fingerprintOf(encodePut({ ...put, wantPrevious: true })), base);
  assert.notEqual(fingerprintOf(encodePut({ ...put, value: bytes("w") })), base);
  assert.notEqual(fingerprintOf(encodePut({ ...put, key: "l" })), base);
  assert.notEqual(fingerprintOf(encodePut({ ...put, type: "binary" })), base);
  assert.notEqual(fingerprintOf(encodePut({ ...put, condition: { kind: "absent" } })), base);
  const conditions = encodeDelete({ key: "k", session: SESSION });
  assert.notEqual(fingerprintOf(conditions), base);
});

test("a truncated command is malformed, and so is one with an extra byte", () => {
  const commands = [
    encodePut({ key: "key", value: bytes("value"), type: "text", session: SESSION }),
    encodeDelete({ key: "key", principal: "ann" }),
    encodeOpenSession({ random: new Uint8Array(8) }),
    encodeOpenSession({ random: new Uint8Array(8), source: 5 }),
    encodeCloseSession({ id: "a-b-c" }),
  ];
  for (const command of commands) {
    for (let length = 0; length < command.length; length += 1) {
      assert.deepEqual(decodeCommand(command.subarray(0, length)), MALFORMED);
    }
    assert.deepEqual(decodeCommand(Buffer.concat([command, Buffer.from([0])])), MALFORMED);
  }
});

test("the decoder enforces the limits on keys and numbers", () => {
  const value = bytes("v");
  assert.deepEqual(decodeCommand(encodePut({ key: "", value, type: "text" })), MALFORMED);
  const long = "k".repeat(16_385);
  assert.deepEqual(decodeCommand(encodePut({ key: long, value, type: "text" })), MALFORMED);
  assert.deepEqual(decodeCommand(encodeDelete({ key: long })), MALFORMED);
  const plain = Buffer.concat([encodeDelete({ key: "k".repeat(1_024) }), bytes("k")]);
  plain.writeUInt16LE(1_025, plain.length - 1_025 - 2);
  assert.deepEqual(decodeCommand(plain), MALFORMED);
  const unsafe = encodeDelete({ key: "k", session: SESSION });
  unsafe.fill(0xff, 29 + SESSION.id.length, 29 + SESSION.id.length + 8);
  assert.deepEqual(decodeCommand(unsafe), MALFORMED);
  const zero = encodeDelete({ key: "k", session: { ...SESSION, sequence: 0 } });
  assert.deepEqual(decodeCommand(zero), MALFORMED);
});

test("an unknown version, kind or flag stops the node", () => {
  const known = encodeDelete({ key: "k" });
  assert.ok(isSupportedCommand(known, 0));
  for (const [offset, value] of [
    [0, 2],
    [0, 0],
    [1, 5],
    [1, 0],
    [2, 2],
  ] as const) {
    const foreign = Buffer.from(known);
    foreign.writeUInt8(value, offset);
    assert.ok(!isSupportedCommand(foreign, 99));
    assert.throws(() => decodeCommand(foreign), UnsupportedCommandError);
  }
});

test("a wide command is only supported from its feature level on", () => {
  const wide = encodeOperation({ kind: "get", key: "k" }, { session: SESSION });
  assert.ok(!isSupportedCommand(wide, 2));
  assert.ok(isSupportedCommand(wide, 3));
  const nested = encodeNested({ compares: [], whenMet: [], otherwise: [] });
  assert.ok(!isSupportedCommand(nested, 3));
  assert.ok(isSupportedCommand(nested, 4));
  const foreign = Buffer.from(wide).fill(99, 1, 2);
  assert.ok(!isSupportedCommand(foreign, 6));
  assert.throws(() => decodeCommand(foreign), UnsupportedCommandError);
  const tried = Buffer.from(wide).fill(0x80, 2, 3);
  assert.deepEqual([isSupportedCommand(tried, 5), isSupportedCommand(tried, 6)], [false, true]);
});

test("a damaged command either decodes or throws UnsupportedCommandError", () => {
  const seed = 5;
  const random = new SeededRandom(seed);
  const original = encodePut({ key: "key", value: bytes("value"), type: "text", session: SESSION });
  for (let round = 0; round < 5_000; round += 1) {
    const damaged = Buffer.from(original);
    for (let flips = 1 + random.below(4); flips > 0; flips -= 1) {
      damaged.writeUInt8(random.below(256), random.below(damaged.length));
    }
    try {
      assert.ok(decodeCommand(damaged).kind.length > 0);
    } catch (error) {
      assert.ok(error instanceof UnsupportedCommandError, `seed ${seed}, round ${round}: ${error}`);
    }
  }
});

test("a command decodes the same at any offset of a buffer", () => {
  const command = encodePut({ key: "key", value: bytes("value"), type: "text" });
  const larger = new Uint8Array(command.length + 9);
  larger.set(command, 4);
  assert.deepEqual(decoded(larger.subarray(4, 4 + command.length)), decoded(command));
});

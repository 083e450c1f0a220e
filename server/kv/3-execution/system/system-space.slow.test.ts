import assert from "node:assert/strict";
import { test } from "node:test";
import type { rangeOf } from "../../1-store/bytes/byte-range.ts";
import { withAuthor } from "../../2-commands/command/author.ts";
import { encodeDelete, encodePut } from "../../2-commands/command/command.ts";
import { decodeCommand, isSupportedCommand } from "../../2-commands/command/command-decoder.ts";
import type { SystemChange } from "../../2-commands/command/system-write.ts";
import {
  encodeCoordination,
  encodeOperation,
  encodeRun,
  encodeSystemWrite,
} from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { TOKENS_NEEDED } from "./system-space.ts";

function start(): { readonly machine: KvStateMachine; readonly log: LogWriter } {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.raiseLevel(3);
  return { machine, log };
}

function set(name: string, value?: string, ttlMs = 0): SystemChange {
  return { name, value, ttlMs };
}

function write(changes: readonly SystemChange[], compares: readonly [string, number][] = []) {
  const wanted = compares.map(([name, revision]) => ({ name, revision }));
  return encodeSystemWrite({ changes, compares: wanted });
}

const PUT = encodePut({ key: "k", value: "v", type: "text" });

test("changes are applied together, or not at all if a compared record has changed", () => {
  const { machine, log } = start();
  const first = log.apply(write([set("a", "1"), set("b", "2")], [["a", 0]]));
  assert.deepEqual(first, { kind: "transaction", succeeded: true, revision: 1, results: [] });
  const { version } = machine.reader.system;
  const late = log.apply(write([set("a", "3"), set("b")], [["a", 0]]));
  assert.deepEqual(late, { kind: "transaction", succeeded: false, revision: 1, results: [] });
  assert.equal(machine.reader.system.version, version);
  log.apply(write([set("a", "3"), set("b")], [["a", 1]]));
  assert.deepEqual(
    machine.reader.system.list("").map(({ name, value }) => [name, value]),
    [["a", "3"]],
  );
  assert.notEqual(machine.reader.system.version, version);
  assert.equal(machine.revision, 2);
});

test("a system record is removed when its time to live ends", () => {
  const { machine, log } = start();
  log.apply(write([set("a", "1", 500), set("b", "2")]));
  assert.equal(machine.nextDeadline(), log.time + 500);
  log.wait(500);
  log.tick();
  assert.equal(machine.reader.system.find("a"), undefined);
  assert.equal(machine.reader.system.find("b")?.value, "2");
  assert.equal(machine.revision, 2);
  assert.equal(machine.nextDeadline(), undefined);
});

test("a snapshot restores the system space, with its tokens and their deadlines", () => {
  const { machine, log } = start();
  log.apply(PUT);
  log.apply(write([set("token/7/ab", "seven"), set("token/9/cd", "nine", 900)]));
  log.apply(write([set(TOKENS_NEEDED, "true")]));
  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  assert.deepEqual(restored.hash, machine.hash);
  const { system } = restored.reader;
  assert.ok(system.needsTokens && system.hasToken(7) && system.hasToken(9));
  assert.equal(system.tokenOf("cd")?.value, "nine");
  assert.equal(restored.nextDeadline(), log.time + 900);
});

test("once tokens are required, commands without a token or with a revoked one are refused", () => {
  const { machine, log } = start();
  const refused = { kind: "refused", reason: "no-token", at: 0 };
  log.apply(write([set("token/7/ab", "seven"), set(TOKENS_NEEDED, "true")]));
  assert.deepEqual(log.apply(PUT), refused);
  assert.deepEqual(log.apply(withAuthor(PUT, 8)), refused);
  assert.equal(log.apply(withAuthor(PUT, 7)).kind, "put");
  assert.equal(machine.reader.get("k")?.principal, 7);
  log.apply(withAuthor(write([set("token/7/ab")]), 7));
  assert.deepEqual(log.apply(withAuthor(PUT, 7)), refused);
  assert.deepEqual(
    log.apply(withAuthor(encodeCoordination({ kind: "lease-grant", ttlMs: 9 }), 7)),
    {
      ...refused,
    },
  );
  assert.equal(machine.revision, 3);
});

test("a session takes the writes of every token of its owner", () => {
  const { machine, log } = start();
  log.apply(write([set("token/7/ab", "old"), set("token/8/cd", "new")]));
  const id = log.openSession();
  const stamp = (sequence: number) => ({ id, sequence, lowestUnanswered: 1 });
  const put = encodePut({ key: "k", value: "v", type: "text", session: stamp(1), requestId: 5 });
  const first = log.apply(withAuthor(put, 7));
  assert.deepEqual(log.apply(withAuthor(put, 8)), first, "a repeat with another token");
  const condition = { kind: "none" } as const;
  const deletion = { kind: "delete", key: "k", condition, wantPrevious: false } as const;
  const wide = encodeOperation(deletion, { session: stamp(2), requestId: 6 });
  assert.equal(log.apply(withAuthor(wide, 8)).kind, "deleted");
  assert.equal(machine.reader.keyCount, 0);
});

test("an author is put into every kind of command, and changes nothing else", () => {
  const session = { id: "0123456789abcdef", sequence: 3, lowestUnanswered: 2 };
  const operation = { kind: "get", key: "k" } as const;
  const lock = { name: "l", token: 5 };
  const commands = [
    PUT,
    encodeDelete({ key: "k", session, requestId: 4 }),
    encodeOperation(operation, {}),
    encodeOperation(operation, { requestId: 4, session, lock }),
    encodeRun([{ kind: "operation", operation }], { requestId: 4 }),
    write([set("a", "1")]),
  ];
  for (const command of commands) {
    const { author, ...before } = plain(decodeCommand(command));
    const { author: signed, ...after } = plain(decodeCommand(withAuthor(command, 0xfedcba98)));
    assert.deepEqual([author, signed], [0, 0xfedcba98]);
    assert.deepEqual(after, before);
  }
});

/** Returns the command with its ranges as text, because their positions differ. */
function plain(command: object): Record<string, unknown> {
  return JSON.parse(
    JSON.stringify(command, (_key, value: unknown) => {
      const isRange = typeof value === "object" && value !== null && "bytes" in value;
      return isRange ? textOfRange(Object(value)) : value;
    }),
  );
}

function textOfRange({ bytes, from, to }: ReturnType<typeof rangeOf>): string {
  return Buffer.from(bytes).toString("latin1", from, to);
}

test("a system write is not supported below feature level 3", () => {
  assert.equal(isSupportedCommand(write([set("a", "1")]), 2), false);
  assert.equal(isSupportedCommand(write([set("a", "1")]), 3), true);
});

test("the system space limits its values and its records, and always allows deletions", () => {
  const { machine, log } = start();
  const long = "x".repeat(64 * 1024 + 1);
  assert.deepEqual(log.apply(write([set("a", long)])), {
    kind: "refused",
    reason: "no-room",
    at: 0,
  });
  for (let from = 0; from < 50_000; from += 10_000) {
    log.apply(write(Array.from({ length: 10_000 }, (_, at) => set(`n${from + at}`, ""))));
  }
  assert.equal(log.apply(write([set("a", "1")])).kind, "refused");
  assert.equal(log.apply(write([set("n1")])).kind, "transaction");
  assert.equal(log.apply(write([set("a", "1")])).kind, "transaction");
  assert.equal(machine.reader.system.find("a")?.value, "1");
});

/**
 * Pins the encoding of operations on collections, their effects, and their form in snapshots. Such
 * logs and snapshots exist, so no digest here may ever change. To change an effect, add a feature
 * level, and test it beside this one.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ElementPick } from "../../2-commands/command/collection-operation.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import type { StreamChange } from "../../2-commands/command/stream-operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter } from "../../testing/entries.ts";
import { digestOf } from "../../testing/samples.ts";
import { idAt, idBehind, ZERO_ID } from "../formats/stream-id.ts";
import { packFields } from "../formats/stream-records.ts";

const LONG = "long".repeat(300);
const ANY = { when: "always", than: "any" } as const;
const SLICE = { isMinOpen: true, isMaxOpen: false, reverse: false, offset: 1, limit: 9 } as const;
const PICKS: readonly ElementPick<string>[] = [
  { by: "name", names: ["", LONG, "none"] },
  { by: "rank", first: 0, last: -2, reverse: true },
  { by: "after", name: "m1", limit: 3 },
  { by: "random", seed: 0xffff_fff1, count: 4, isDistinct: true },
  { by: "random", seed: 7, count: 4, isDistinct: false },
  { by: "score", min: -Infinity, max: 4, ...SLICE },
  { by: "lex", min: "m", max: undefined, ...SLICE },
];

function members(count: number) {
  const few = Array.from({ length: count }, (_, n) => ({
    name: `m${n}`,
    value: `v${n}`,
    score: n,
  }));
  const edges = [-0, Infinity, -Infinity, 1e-300, 2 ** 60];
  const names = ["", LONG, `${LONG}2`, "\0", "\xff"];
  return [...few, ...edges.map((score, n) => ({ name: names[n] ?? "", value: "", score }))];
}

function* operations(): Generator<Operation<string>> {
  for (const of of ["hash", "set", "sorted-set"] as const) {
    for (const key of [`${of}`, `${of} 2`]) {
      yield { kind: "set-elements", key, of, elements: members(800), ...ANY };
    }
    for (const pick of PICKS) {
      yield { kind: "elements", key: of, of, pick, shows: "all" };
      yield { kind: "take", key: of, of, pick, shows: "names" };
    }
    yield { kind: "rank", key: of, of, name: "m7", reverse: true };
    yield { kind: "describe", key: of };
    yield { kind: "copy", key: of, to: `${of} copy`, isReplacing: false };
    yield { kind: "rename", key: `${of} copy`, to: `${of} 2`, isReplacing: true };
    yield {
      kind: "set-expiry",
      key: `${of} 2`,
      expiry: { kind: "ttl", ttlMs: 50 },
      when: "always",
    };
  }
  const sum = { kind: "add-to-element", ...ANY } as const;
  yield {
    ...sum,
    key: "hash",
    of: "hash",
    name: "n",
    by: { kind: "integer", amount: -(2n ** 63n) },
  };
  yield { ...sum, key: "hash", of: "hash", name: "d", by: { kind: "decimal", amount: "1.5e1" } };
  yield {
    ...sum,
    key: "sorted-set",
    of: "sorted-set",
    name: "m9",
    by: { kind: "score", amount: 0.1 },
  };
  const values = Array.from({ length: 700 }, (_, n) => `item ${n % 50}`);
  yield { kind: "push", key: "list", end: "last", values, onlyExisting: false };
  yield { kind: "push", key: "list", end: "first", values: ["a", ""], onlyExisting: true };
  yield { kind: "move-item", key: "list", from: "first", to: "other", end: "last" };
  yield { kind: "set-item", key: "list", rank: -2, value: "changed" };
  yield { kind: "insert-item", key: "list", pivot: "item 3", value: "between", isBefore: true };
  yield { kind: "remove-items", key: "list", value: "item 4", count: -3 };
  yield { kind: "trim", key: "list", first: 5, last: 40 };
  const all = { start: "set", end: "set 3", limit: 10 } as const;
  yield { kind: "delete-range", ...all, withCollections: true };
}

function digestsOf(operations: Iterable<Operation<string>>) {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: 5 }));
  log.raiseLevel(5);
  const commands = [...operations].map((operation) =>
    encodeRun([{ kind: "operation", operation }], {}),
  );
  const states: Buffer[] = [];
  const snapshots: Uint8Array[] = [];
  for (const [at, command] of commands.entries()) {
    log.wait(at % 10);
    log.apply(command);
    states.push(Buffer.from(log.machine.hash.value));
    if (at % 10 === 0) snapshots.push(...captureChunks(log.machine));
  }
  return {
    log: digestOf(commands),
    states: digestOf(states),
    snapshots: digestOf(snapshots),
  };
}

const AT = { time: 1_500, wallMs: 99 };
const ANY_TIME = Number.MAX_SAFE_INTEGER;
const GROUP = { group: "g", after: ZERO_ID, read: 3 } as const;
const TO_ONE = { group: "g", consumer: "one" } as const;
const CLAIMING = { group: "g", consumer: "two", minIdleMs: 1, onlyIds: false } as const;

function* streamChanges(): Generator<StreamChange<string>> {
  const adding = { does: "add", value: packFields(["f", LONG]), onlyExisting: false } as const;
  for (let at = 0; at < 700; at += 1) yield { ...adding, id: { kind: "now" }, trim: undefined };
  const last = { by: "length", length: 650, limit: 20 } as const;
  yield { ...adding, id: { kind: "next", id: idAt(5_000) }, trim: last };
  yield { ...adding, id: { kind: "exact", id: idAt(9_000) }, trim: undefined };
  yield { does: "trim", trim: { by: "id", id: idAt(0), limit: 9 } };
  yield { does: "create-group", ...GROUP, makesStream: true };
  yield { does: "create-group", ...GROUP, group: "h", after: undefined, makesStream: false };
  yield { does: "create-consumer", ...TO_ONE, group: "h" };
  yield { does: "deliver", ...TO_ONE, limit: 300, isForgotten: false };
  yield { does: "deliver", ...TO_ONE, consumer: "two", limit: 3, isForgotten: true };
  yield { does: "deliver-again", ...TO_ONE, after: ZERO_ID, limit: 4 };
  const ids = [idAt(9_000), idAt(1)];
  for (let id = ZERO_ID; ids.length < 100; ids.push(id)) id = idBehind(id) ?? id;
  yield { does: "acknowledge", group: "g", ids: ids.slice(0, 2) };
  yield { does: "delete", ids };
  const claim = { does: "claim", ...CLAIMING, ids, idleMs: 20, isForced: true } as const;
  yield { ...claim, deliveries: 7, last: idAt(8_000) };
  yield { ...claim, deliveries: undefined, last: undefined, isForced: false };
  yield { does: "claim-idle", ...CLAIMING, first: ZERO_ID, limit: 9 };
  yield { does: "delete-consumer", ...TO_ONE, consumer: "two" };
  yield { does: "set-group", ...GROUP, after: undefined, read: undefined };
  yield { does: "set-last", id: idAt(10_000), added: 2_000, deleted: idAt(7) };
  yield { does: "delete-group", group: "g" };
}

function* streamOperations(): Generator<Operation<string>> {
  const key = "stream";
  const ends = { first: ZERO_ID, last: idAt(9_000), limit: 9, until: ANY_TIME } as const;
  for (const change of streamChanges()) {
    const isTimed = change.does.startsWith("claim");
    yield { kind: "change-stream", key, change, ...(isTimed ? { at: AT } : undefined) };
    if (change.does === "add") continue;
    yield { kind: "read-stream", key, part: { part: "state" } };
    yield { kind: "read-stream", key, part: { part: "groups" } };
    yield { kind: "read-stream", key, part: { part: "group", group: "g" } };
    yield { kind: "read-stream", key, part: { part: "consumers", group: "g" } };
    for (const consumer of [undefined, "one"]) {
      const pending = { part: "pending", group: "g", consumer, reverse: false, ...ends } as const;
      yield { kind: "read-stream", key, part: pending };
    }
  }
  yield { kind: "copy", key, to: "copy", isReplacing: true };
  yield { kind: "rename", key: "copy", to: key, isReplacing: true };
}

test("the encoding, effects and snapshots of operations on streams never change", () => {
  assert.deepEqual(digestsOf(streamOperations()), {
    log: "c905f5fa360d0346",
    states: "b08e589f1a12829d",
    snapshots: "f0280168be8a75fe",
  });
});

test("the encoding, effects and snapshots of operations on collections never change", () => {
  assert.deepEqual(digestsOf(operations()), {
    log: "7407d88829d3d39c",
    states: "f4e1193dfca4c6ee",
    snapshots: "d3fc378430374fff",
  });
});

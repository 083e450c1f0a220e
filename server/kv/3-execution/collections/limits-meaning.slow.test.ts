/**
 * The limits of commands on collections are part of the meaning of the log: if one release executed
 * more of an entry than another, their states would differ. So these digests never change, like
 * those of meaning.slow.test.ts. A different limit needs a new feature level.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import type { StreamChange } from "../../2-commands/command/stream-operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { packFields } from "../formats/stream-records.ts";

const ANY = { when: "always", than: "any" } as const;
const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;
const LARGE = "v".repeat(900_000);
const AT = { time: 1_000, wallMs: 5 };

function push(key: string, count: number, value = "x"): Operation<string> {
  const values = Array<string>(count).fill(value);
  return { kind: "push", key, end: "last", values, onlyExisting: false };
}

function* onElements(): Generator<Operation<string>> {
  const taking = { kind: "take", key: "l", of: "list", pick: ALL } as const;
  for (let part = 0; part < 4; part += 1) yield push("l", 4_000);
  yield push("l", 5_001);
  yield { ...taking, shows: "count", pick: { ...ALL, last: 9_999 } };
  yield { ...taking, shows: "count", pick: { ...ALL, last: 9_999 }, isWhole: true };
  yield { ...taking, shows: "all" };
  yield { kind: "remove-items", key: "l", value: "x", count: 0 };
  yield push("l", 5_000, "y");
  yield { kind: "copy", key: "l", to: "m", isReplacing: false };
  yield { kind: "trim", key: "l", first: 5_000, last: -1 };
  const names = Array.from({ length: 5_000 }, (_, name) => String(name));
  const elements = names.map((name) => ({ name, value: "", score: 0 }));
  for (const key of ["s", "t"]) {
    yield { kind: "set-elements", key, of: "set", elements, ...ANY };
    const more = elements.map(({ name, ...rest }) => ({ name: `more ${name}`, ...rest }));
    yield { kind: "set-elements", key, of: "set", elements: more, ...ANY };
  }
  for (const count of [2_501, 2_500]) {
    const members = elements.slice(0, count);
    yield { kind: "set-elements", key: "z", of: "sorted-set", elements: members, ...ANY };
  }
  const pick = { by: "random", seed: 5, count: 9_000, isDistinct: true } as const;
  yield { kind: "take", key: "s", of: "set", pick, shows: "names" };
  // The next entries remove the leftovers of this set.
  yield { kind: "delete", key: "t", condition: { kind: "none" }, wantPrevious: false };
  for (let entry = 0; entry < 25; entry += 1) yield { kind: "get", key: "none" };
  yield push("long", 1, "first");
  for (let part = 0; part < 40; part += 1) yield push("long", 5_000);
  yield { kind: "remove-items", key: "long", value: "first", count: -1 };
  yield { kind: "remove-items", key: "long", value: "first", count: 1 };
}

function* onStreams(): Generator<StreamChange<string>> {
  const added = { does: "add", id: { kind: "now" }, onlyExisting: false, trim: undefined } as const;
  const group = { group: "g", after: ZERO_ID, read: undefined, makesStream: true } as const;
  const given = { group: "g", consumer: "c", limit: 9_999 } as const;
  yield { does: "create-group", ...group };
  for (let left = 9; left > 0; left -= 1) yield { ...added, value: packFields(["f", LARGE]) };
  for (let left = 1_200; left > 0; left -= 1) yield { ...added, value: packFields(["f", "v"]) };
  for (let times = 0; times < 4; times += 1)
    yield { does: "deliver", ...given, isForgotten: false };
  yield { does: "deliver-again", ...given, after: ZERO_ID };
  const claiming = { ...given, minIdleMs: 0, onlyIds: true, first: ZERO_ID } as const;
  yield { does: "claim-idle", ...claiming, consumer: "d" };
  yield { does: "claim-idle", ...claiming, minIdleMs: 999, limit: 7 };
  yield { ...added, value: "", trim: { by: "length", length: 700, limit: 0xffff_ffff } };
  for (let at = 0; at < 1_001; at += 1) yield { does: "create-group", ...group, group: `g${at}` };
}

function digestsOf(steps: Iterable<Operation<string>>) {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: 5 }));
  log.raiseLevel(5);
  const states = createHash("sha256");
  const answers = createHash("sha256");
  for (const operation of steps) {
    const step: Step<string> = { kind: "operation", operation };
    answers.update(JSON.stringify(log.apply(encodeRun([step], {}))));
    states.update(log.machine.hash.value);
  }
  return [states, answers].map((hash) => hash.digest("hex").slice(0, 16));
}

test("the limits of level 5 on elements never change", () => {
  assert.deepEqual(digestsOf(onElements()), ["510a05fc2d819a7d", "398a860c8977948c"]);
});

test("the limits of level 5 on streams never change", () => {
  const changes = [...onStreams()];
  const steps = [undefined, AT].flatMap((at) =>
    changes.map((change): Operation<string> => {
      return { kind: "change-stream", key: at === undefined ? "s" : "t", change, at };
    }),
  );
  assert.deepEqual(digestsOf(steps), ["6d86c344738b521c", "2d7fda3f6d55cb78"]);
});

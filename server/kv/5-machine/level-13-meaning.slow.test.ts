/**
 * What the entries of feature level 13 do. Their bytes are in formats.test.ts. No digest here may
 * change, for the reasons and with the exception in level-8-meaning.test.ts.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Coordination } from "../2-commands/command/coordination.ts";
import { withLane } from "../2-commands/command/job-lane.ts";
import { BIT_COMBINATIONS, type Compare, type Expiry } from "../2-commands/command/operation.ts";
import type { QueueChange } from "../2-commands/command/queue-operation.ts";
import { encodeCoordination, encodeSettle } from "../2-commands/command/wide-command.ts";
import { LaneDraws } from "../3-execution/queues/testing/lane-draws.ts";
import { QueueDraws } from "../3-execution/queues/testing/queue-draws.ts";
import {
  type DueScope,
  encodeExpiry,
  encodeNested,
  encodeOperation,
  encodeRun,
  encodeSystemWrite,
  encodeTransaction,
  inOnePart,
  type Operation,
  packFields,
} from "../index.ts";
import { drawOnFields, FIELD_NAMES, HASH_KEYS } from "../testing/field-draws.ts";
import { LEVEL_12, LEVEL_13 } from "../testing/levels.ts";
import { CLAIM, type Digests, PUT, RecordedLog, STORES } from "../testing/recorded-log.ts";
import { Samples } from "../testing/samples.ts";
import { encodeWallOffset } from "../testing/wall-offset.ts";

const MIB = 1024 * 1024;
const NEVER = { kind: "none" } as const;
const JOB = packFields(["value", "job"]);
const ELEMENTS = { kind: "set-elements", when: "always", than: "any" } as const;

const ttl = (ttlMs: number): Expiry => ({ kind: "ttl", ttlMs });

function put(key: string, value: string, expiry: Expiry = NEVER): Operation<string> {
  return { ...PUT, key, value, expiry };
}

function push(key: string, count: number): Operation<string> {
  const values = Array.from({ length: count }, (_, at) => `${at % 7}`);
  return { kind: "push", key, end: "last", onlyExisting: false, values };
}

function together(whenMet: readonly Operation<string>[]): Uint8Array {
  return encodeTransaction({ compares: [], whenMet, otherwise: [] }, {});
}

function inRun(operations: readonly Operation<string>[]): Uint8Array {
  const steps = operations.map((operation) => ({ kind: "operation", operation }) as const);
  return encodeRun(steps, {});
}

function inAnyWay(s: Samples, operation: Operation<string>): Uint8Array {
  return s.of(encodeOperation(operation, {}), together([operation]), inRun([operation]));
}

/** Repeats a deferred command as a leader does. */
function insist(log: RecordedLog, command: Uint8Array): void {
  for (let result = log.apply(command); result.kind === "deferred"; ) {
    result = log.apply(result.isLong ? inOnePart(command) : command);
  }
}

function fill(log: RecordedLog, prefix: string, count: number, expiry: Expiry): void {
  const puts = Array.from({ length: count }, (_, at) => put(`${prefix}${at}`, "7", expiry));
  for (let at = 0; at < count; at += 100) log.apply(together(puts.slice(at, at + 100)));
}

/** The tokens get the numbers from 1. */
function requireTokens(log: RecordedLog, tokens: readonly (readonly [string, number])[]): void {
  const changes = tokens.map(([name, ttlMs], at) => {
    return { name: `token/${at + 1}/${`${at}`.repeat(64)}`, value: `{"name":"${name}"}`, ttlMs };
  });
  changes.push({ name: "setting/tokens", value: "1", ttlMs: 0 });
  log.apply(encodeSystemWrite({ compares: [], changes }));
}

function passOutages(log: RecordedLog, s: Samples): void {
  const session = { id: log.openSession(), lowestUnanswered: 1 };
  const onQueue = (change: QueueChange<string>) =>
    encodeOperation({ kind: "change-queue", key: "q", change }, {});
  const add = { kind: "add", key: "count", by: 1n } as const;
  const lock = { kind: "lock-acquire", name: "lock", ttlMs: 500, waitMs: 0 } as const;
  const leases = [1];
  for (let step = 0; step < 600; step += 1) {
    const key = s.of("a", "b", "c");
    const lease = s.of(...leases.slice(-3));
    const coordination = s.of<Coordination[]>(
      { kind: "lease-grant", ttlMs: 1_000 },
      { kind: "lease-renew", lease },
      { ...lock, owner: s.of("ana", "ben") },
    );
    const command = s.of(
      encodeOperation(put(key, "v", s.of(ttl(500), { kind: "lease", lease })), {}),
      encodeOperation({ kind: "get", key }, {}),
      encodeCoordination(coordination),
      encodeCoordination(coordination),
      onQueue(s.of(CLAIM, CLAIM, { does: "add", value: JOB, delayMs: 3_000 })),
      encodeOperation(add, { session: { ...session, sequence: 1 + s.below(20) } }),
      encodeOperation(add, { requestKey: { name: key, source: 1, keepMs: 1_000 } }),
      log.machine.wallClock.commandToStore(1_800_000_000_000 + s.below(9), s.below(3)),
    );
    log.wait(s.of(0, 10, 100));
    const pauseMs = s.of(0, 0, 0, 0, 400, 7_200_000);
    const result = pauseMs > 0 ? log.applyAfterPause(pauseMs, command) : log.apply(command);
    if (result.kind === "lease") leases.push(Number(result.lease));
  }
  log.assertSeen(/"kind":"lease"/u, /"held"/u, /"taken"/u, /"items":\[\{/u);
}

/** An entry removes only the earliest due keys by itself, so the backlog hides the later ones. */
function meetDueKeys(log: RecordedLog, s: Samples): void {
  for (let round = 0; round < 6; round += 1) {
    fill(log, "other", 2_500, ttl(10));
    for (let step = 0; step < 20; step += 1) log.do(drawOnFields(s));
    fill(log, "k", 4, ttl(20));
    log.wait(100);
    const key = s.of(...HASH_KEYS);
    const scope = s.of<DueScope<string>[]>(
      { kind: s.of("key", "whole"), key },
      { kind: "fields", key, names: FIELD_NAMES },
      { kind: "range", start: "", end: "k2", withFields: s.flag() },
    );
    log.apply(encodeExpiry([scope]));
    log.apply(inAnyWay(s, { kind: "add", key: "k3", by: 1n }));
    log.do(drawOnFields(s));
    log.apply(inRun([drawOnFields(s)]));
  }
  for (const start of ["due", "live", ""]) {
    fill(log, "backlog", 5_000, ttl(10));
    fill(log, "due", 3_000, ttl(20));
    if (start === "live") fill(log, "live", 5_000, NEVER);
    log.wait(20);
    insist(log, together([{ kind: "range", start, end: `${start}~`, limit: 2 }]));
  }
  log.assertSeen(/"deferred"/u, /"deleted":[1-9]/u);
}

function useTokens(log: RecordedLog, s: Samples): void {
  fill(log, "other", 3_000, ttl(1_000));
  requireTokens(log, [
    ["shop", 0],
    ["shop", 0],
    ["bank", 0],
    ["brief", 2_000],
  ]);
  for (let step = 0; step < 200; step += 1) {
    const principal = s.of(1, 2, 3, 4);
    const requestKey = { name: `${s.below(20)}`, source: 1, keepMs: 60_000 };
    const add = { kind: "add", key: "count", by: s.of(1n, 1n, 2n) } as const;
    const write = encodeOperation(add, { principal, requestKey });
    log.apply(s.of(write, write, write, encodeSettle(requestKey, { principal })));
    if (step !== 100) continue;
    // The backlog keeps the due token in the state.
    log.wait(2_000);
    log.apply(encodeOperation(add, { principal: 4 }));
  }
  log.assertSeen(/"request-conflict"/u, /"refused"/u);
}

function putOverTypes(log: RecordedLog, s: Samples): void {
  for (let step = 0; step < 400; step += 1) {
    const key = s.of("a", "b", "c");
    const options = { withCollections: s.below(4) === 0, keepsExpiry: s.flag() };
    const condition = s.of(NEVER, NEVER, { kind: s.of("exists", "absent") });
    const expiry = options.keepsExpiry ? ttl(100) : s.of(NEVER, ttl(50));
    const write = { ...PUT, key, value: "v", expiry, ...options };
    const nested = { ...PUT, key, value: "v", lease: 0 };
    const range = { kind: "delete-range", start: "a", end: "c", limit: 2 ** 32 - 1 } as const;
    const command = s.of(
      inAnyWay(s, write),
      encodeOperation({ ...write, condition }, {}),
      encodeNested({ compares: [], whenMet: [nested], otherwise: [] }),
      together([{ ...range, withCollections: s.flag() }]),
    );
    const elements = [{ name: "member", value: "", score: 0 }];
    if (s.flag()) log.do({ ...ELEMENTS, key, of: "set", replaces: true, elements });
    log.apply(command);
    log.wait(10);
  }
  log.assertSeen(/"has-collection"/u, /"kind":"put"/u);
}

function cutRanges(log: RecordedLog): void {
  for (let at = 0; at < 6; at += 1) log.do(put(`large${at}`, "v".repeat(MIB)));
  for (const limit of [1, 6, 2 ** 32 - 1]) {
    const range = { kind: "range", start: "large", end: "large~", limit } as const;
    insist(log, together([range, put("written", `${limit}`)]));
  }
}

function compareNumbers(log: RecordedLog, s: Samples): void {
  const long = ["9007199254740992", "9007199254740993", "9".repeat(128)];
  const numbers = ["0", "-0", "5", "10", "10.0", "1e1", "-1.5", "0.1", "1E-400", ...long];
  const others = ["", "a", " 5", "+5", "05", ".5", "0x10", "Infinity", "9".repeat(129)];
  for (let step = 0; step < 400; step += 1) {
    log.do(put("n", s.of(...numbers, ...numbers, ...others)));
    const compare: Compare<string> = {
      kind: "number",
      key: s.of("n", "n", "n", "absent"),
      operator: s.of("<", "<=", ">", ">="),
      operand: s.of(...numbers),
    };
    const whenMet = [put("met", `${step}`)];
    log.apply(encodeTransaction({ compares: [compare], whenMet, otherwise: [] }, {}));
  }
  log.assertSeen(/"succeeded":true/u, /"succeeded":false/u, /"not-comparable"/u);
}

function combineBits(log: RecordedLog, s: Samples): void {
  const key = (): string => s.of("a", "b", "c", "d");
  log.do(push("list", 1));
  for (let step = 0; step < 200; step += 1) {
    log.do(put(key(), s.text().repeat(s.of(1, 1, 1, 2_000)), s.of(NEVER, ttl(5_000))));
    const how = s.of(...BIT_COMBINATIONS);
    const first = s.of(key(), key(), key(), "absent", "list");
    const sources = how === "not" ? [first] : [first, ...s.some(key)];
    insist(log, inRun([{ kind: "combine-bits", key: key(), how, sources }]));
  }
  log.assertSeen(/"number"/u, /"wrong-type"/u);
}

function orderLongNames(log: RecordedLog, s: Samples): void {
  const set = { key: "z", of: "sorted-set" } as const;
  const name = (): string => "n".repeat(s.of(1, 899, 900, 1_000, 1_000)) + s.below(30);
  const slice = { reverse: false, offset: 0, limit: 2, isMinOpen: false, isMaxOpen: false };
  for (let step = 0; step < 200; step += 1) {
    const elements = s.some(() => ({ name: name(), value: "", score: 0 }), 6);
    log.do({ ...ELEMENTS, ...set, elements });
    log.do({ kind: "rank", ...set, name: name(), reverse: s.flag() });
    const first = s.below(20);
    const pick = s.of(
      { by: "rank", first, last: first, reverse: s.flag() },
      { by: "lex", min: name(), max: undefined, ...slice },
    );
    log.do({ kind: "take", ...set, shows: "names", pick });
  }
  log.assertSeen(/"name":"n{1000}/u);
}

/** How many steps of a long run an entry executes shows the work that it counts for each. */
function boundBySize(log: RecordedLog, s: Samples): void {
  const entry = { does: "add", id: { kind: "now" }, value: JOB, onlyExisting: false } as const;
  const trim = { by: "length", length: 5, limit: 100 } as const;
  for (const length of [5, 60, 700]) {
    log.do(push("list", length));
    log.do(put("value", "v".repeat(100 * length)));
    const operations: readonly Operation<string>[] = [
      { kind: "trim", key: "list", first: 0, last: length - 2 },
      { kind: "copy", key: s.of("list", "value"), to: "copy", isReplacing: true },
      { kind: "insert-item", key: "list", isBefore: true, pivot: "absent", value: "v" },
      { kind: "remove-items", key: "list", count: 1, value: "absent" },
      { kind: "combine-bits", key: "copy", how: "or", sources: ["value", "absent"] },
      { kind: "change-stream", key: "stream", change: { ...entry, trim } },
    ];
    for (const operation of operations) log.apply(inRun(Array(1_000).fill(operation)));
  }
}

function workOnQueues(log: RecordedLog, s: Samples): void {
  const draws = new QueueDraws(s);
  for (let step = 0; step < 1_500; step += 1) {
    const operation = draws.draw(LEVEL_13);
    draws.learn(operation, log.do(operation));
    log.wait(s.of(0, 30));
  }
  log.assertSeen(/failure:queue/u);
}

function workOnLanes(log: RecordedLog, s: Samples): void {
  const draws = new LaneDraws("q", s, 10);
  for (let step = 0; step < 3_000; step += 1) {
    const operation = draws.draw();
    const command = encodeOperation(operation, {});
    const result = s.below(50) === 0 ? log.applyAfterPause(100, command) : log.apply(command);
    draws.learn(operation, result);
    log.wait(s.of(0, 10, 20));
  }
  log.assertSeen(/job:group/u, /"changed"/u, /"held"/u, /"lost"/u);
}

/** The log says where each step of an index or of a cancellation ends. */
function workOnLongLanes(log: RecordedLog): void {
  const job = { kind: "add-job", key: "q", value: JOB, delayMs: 0, atMs: 0 } as const;
  const change = (what: QueueChange<string>) =>
    log.do({ kind: "change-queue", key: "q", change: what });
  for (const value of [JOB, withLane("a", JOB)]) {
    for (let at = 0; at < 25; at += 1) log.apply(together(Array(100).fill({ ...job, value })));
  }
  for (let step = 0; step < 6; step += 1) change(step % 2 === 0 ? { does: "index" } : CLAIM);
  for (let step = 0; step < 6; step += 1) {
    change({ does: "cancel-lane", lane: "a", isContinued: step > 0 });
    log.do({ ...job, value: withLane("a", JOB) });
  }
  log.assertSeen(/"isMore":true/u);
}

interface Topic extends Digests {
  readonly write: (log: RecordedLog, samples: Samples) => void;
}

const TOPICS: Readonly<Record<string, Topic>> = {
  Outages: { write: passOutages, results: "7787a43ccbdcd852", states: "665c55e0fa3bc0e5" },
  "Commands on due keys": {
    write: meetDueKeys,
    results: "7455ea3d9c6fa1f7",
    states: "cc24b7038f1f6c15",
  },
  "Writes with tokens": {
    write: useTokens,
    results: "8acb149015e30f3f",
    states: "b5d2e8b66dcb8e6f",
  },
  "Puts over Redis types": {
    write: putOverTypes,
    results: "94a7756e00fed525",
    states: "7224023a69850ea1",
  },
  "Ranges that are cut": {
    write: cutRanges,
    results: "77084c2f7fd88bec",
    states: "419aa7b704591889",
  },
  "Comparisons of numbers": {
    write: compareNumbers,
    results: "b9e339217be1f8fe",
    states: "66d0517857f28621",
  },
  "Combinations of bits": {
    write: combineBits,
    results: "1572ccf42c816389",
    states: "95a3af0ed19a7a9c",
  },
  "Sorted sets with long names": {
    write: orderLongNames,
    results: "3e1936bbba033f0b",
    states: "8faf223745633f4b",
  },
  "Runs without dry runs": {
    write: boundBySize,
    results: "4d6ff49f02d79fec",
    states: "9346ea44175da530",
  },
  "Claims and dead letters": {
    write: workOnQueues,
    results: "e14ab0c77f2d13eb",
    states: "b7a61a4dd817b94c",
  },
  "Lanes and limits": {
    write: workOnLanes,
    results: "58cbaf1d9c0ccd00",
    states: "36059b98542ca6aa",
  },
  "Long lanes": { write: workOnLongLanes, results: "16b1bbd8b4c30a6d", states: "60bec8de314203e3" },
};

for (const [store, openStore] of Object.entries(STORES)) {
  for (const [topic, { write, ...digests }] of Object.entries(TOPICS)) {
    test(`${topic} keep their results and states at level 13 (${store}, seed 1)`, () => {
      const log = new RecordedLog(openStore, LEVEL_12);
      log.raiseLevel(LEVEL_13);
      write(log, new Samples(1));
      assert.deepEqual(log.digests(), digests);
    });
  }

  test(`An upgrade to level 13 adds the clock's offset, without a revision (${store})`, () => {
    const found = [undefined, 1_800_000_000_000].map((offsetMs) => {
      const log = new RecordedLog(openStore, LEVEL_12);
      const { machine } = log;
      if (offsetMs !== undefined) log.apply(encodeWallOffset(machine.reader.system, offsetMs));
      log.raiseLevel(LEVEL_13);
      return `${machine.wallClock.offsetMs}: ${machine.hash.value} at ${machine.revision}`;
    });
    assert.deepEqual(found, [
      "Infinity: 97303c680cd46944 at 0",
      "1800000000000: 9e6434e53d5fe778 at 1",
    ]);
  });

  test(`From level 13 on, the history tells a renamed key from a deleted one (${store})`, () => {
    const causes = [LEVEL_12, LEVEL_13].flatMap((level) => {
      const log = new RecordedLog(openStore, level);
      log.do(put("a", "v"));
      const { revision, reader } = log.machine;
      log.do({ kind: "rename", key: "a", to: "b", isReplacing: false });
      const found: string[] = [];
      reader.changesAfter(revision, (change) => {
        if (change.kind === "delete") found.push(change.cause);
        return true;
      });
      return found;
    });
    assert.deepEqual(causes, ["write", "renamed"]);
  });
}

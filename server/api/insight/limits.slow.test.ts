/** The advice and the findings about limits, on states that really reach those limits. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import type { StreamChange } from "../../kv/2-commands/command/stream-operation.ts";
import { Deadlines } from "../../kv/3-execution/expiry/deadlines.ts";
import {
  BUDGET_RECORDS,
  encodeCoordination,
  encodeLease,
  encodeOperation,
  encodeSystemWrite,
  FEATURE_LEVEL_MAX,
  KvStateMachine,
  keyIn,
} from "../../kv/index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../kv/testing/entries.ts";
import { PUT, STORES } from "../../kv/testing/recorded-log.ts";
import { statusOfFailure, statusOfRefusal } from "../etcd/status.ts";
import { commandRefusedResponse } from "../http/response/error-response.ts";
import { refusalText } from "../resp/execution/refusals.ts";
import { adviceOnLimits, findingsOnLimits } from "./limits.ts";
import { QueueCensus } from "./queue-figures.ts";

const STREAM = keyIn(3, "jobs");
const HOUR_MS = 3_600_000;

function opened(): LogWriter {
  const log = new LogWriter(new KvStateMachine({}));
  log.raiseLevel(FEATURE_LEVEL_MAX);
  return log;
}

function change(change: StreamChange<string>): Uint8Array {
  return encodeOperation({ kind: "change-stream", key: STREAM, change }, {});
}

function group(name: string): Uint8Array {
  const place = { group: name, after: undefined, read: undefined };
  return change({ does: "create-group", ...place, makesStream: true });
}

function consumer(at: number): Uint8Array {
  return change({ does: "create-consumer", group: "workers", consumer: `pod-${at}` });
}

function acquire(name: string, owner: string): Uint8Array {
  return encodeCoordination({ kind: "lock-acquire", name, owner, ttlMs: HOUR_MS, waitMs: HOUR_MS });
}

function lease(id: number): Uint8Array {
  return encodeLease({ kind: "grant", lease: id, ttlMs: HOUR_MS });
}

function leasedKey(at: number): Uint8Array {
  const expiry = { kind: "lease", lease: 1 } as const;
  return encodeOperation({ ...PUT, key: keyIn(at % 2, `key ${at}`), value: "", expiry }, {});
}

/** Returns the code and the first sentence of each finding, and then of each piece of advice. */
function told({ reader }: KvStateMachine): readonly (readonly string[])[] {
  return [findingsOnLimits, adviceOnLimits].map((judge) =>
    judge(reader.limitUses()).map(({ code, text }) => `${code}: ${text.split(".")[0]}`),
  );
}

interface Case {
  readonly owner: string;
  readonly most: number;
  readonly first: readonly Uint8Array[];
  readonly add: (at: number) => Uint8Array;
}

const SMALL_BUDGET = encodeSystemWrite({
  compares: [],
  changes: [{ name: BUDGET_RECORDS.elementsMax, value: "10000", ttlMs: 0 }],
});

const CASES: Readonly<Record<string, Case>> = {
  leases: { owner: "The cluster", most: 100_000, first: [], add: (at) => lease(at + 1) },
  keys: { owner: "A lease", most: 10_000, first: [SMALL_BUDGET, lease(1)], add: leasedKey },
  "holders and waiters of locks": {
    owner: "The cluster",
    most: 100_000,
    first: [],
    add: (at) => acquire(`lock ${at}`, "holder"),
  },
  waiters: {
    owner: "A lock",
    most: 10_000,
    first: [acquire("lock", "holder")],
    add: (at) => acquire("lock", `waiter ${at}`),
  },
  groups: { owner: "A stream", most: 1_000, first: [], add: (at) => group(`group ${at}`) },
  consumers: {
    owner: "A group of a stream",
    most: 20_000,
    first: [group("idle"), group("workers"), group("zealous")],
    add: consumer,
  },
};

for (const [counted, { owner, most, first, add }] of Object.entries(CASES)) {
  test(`the limit on ${counted} is advice from 80 % on, and a finding once it refuses`, () => {
    const log = opened();
    for (const command of first) log.apply(command);
    let added = 0;
    const toldAt = (count: number): ReturnType<typeof told> => {
      for (; added < count; added += 1) assert.notEqual(log.apply(add(added)).kind, "refused");
      return told(log.machine);
    };
    const text = (count: number): string => `${owner} has ${count} of at most ${most} ${counted}`;
    const code = counted === "leases" ? "lease-limit" : "limit-near";
    assert.deepEqual(toldAt(0.8 * most - 1), [[], []]);
    for (const count of [0.8 * most, most - 1]) {
      assert.deepEqual(toldAt(count), [[], [`${code}: ${text(count)}`]]);
    }
    const lasting = counted === "leases" ? [`${code}: ${text(most)}`] : [];
    assert.deepEqual(toldAt(most), [[`limit-reached: ${text(most)}`], lasting]);
    assert.equal(log.apply(add(most)).kind, "refused");
  });
}

test("a look at the limits does not add up the keys of small leases", (context) => {
  const log = opened();
  for (const command of [lease(1), leasedKey(0), leasedKey(1)]) log.apply(command);
  const { mock } = context.mock.method(Deadlines.prototype, "countOf");
  assert.deepEqual(told(log.machine), [[], []]);
  assert.equal(mock.callCount(), 0);
});

test("a full stream is found in a snapshot, and no longer once its group is gone", async () => {
  const source = opened();
  source.apply(group("workers"));
  for (let at = 0; at < 20_000; at += 1) source.apply(consumer(at));
  const full = "limit-reached: A group of a stream has 20000 of at most 20000 consumers";
  for (const openStore of Object.values(STORES)) {
    const machine = new KvStateMachine({ openStore });
    restoreFrom(machine, captureChunks(source.machine));
    const clock = Object.assign(new ManualClock(), { soon: setImmediate });
    const clocks = { clusterTime: 0, wallTimeMs: 0 };
    await new QueueCensus({ reader: machine.reader, clocks }, clock).search();
    assert.deepEqual(told(machine), [[full], []]);
    const log = new LogWriter(machine, source.time, source.index);
    log.apply(change({ does: "delete-group", group: "workers" }));
    assert.deepEqual(told(machine), [[], []]);
  }
});

test("the errors at a full store and at a full lease name the setting", () => {
  const { text, advice = "" } = statusOfRefusal("over-quota");
  assert.equal(text, "etcdserver: mvcc: database space exceeded");
  assert.match(advice, /--state-bytes-max/u);
  assert.match(refusalText("over-quota"), /^OOM command not allowed when .*--state-bytes-max/u);
  const full = { kind: "refused", reason: "lease-full", at: 0 } as const;
  assert.match(statusOfFailure(full).text, /command-elements/u);
  assert.match(String(commandRefusedResponse(full).body), /command-elements/u);
});

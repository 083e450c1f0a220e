/** Tests quotas on streams: consumers may exceed a quota, but only by a bounded amount. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { StreamChange } from "../../2-commands/command/stream-operation.ts";
import {
  encodeOperation,
  encodeRun,
  encodeSystemWrite,
  encodeTransaction,
} from "../../2-commands/command/wide-command.ts";
import type { StepResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { StateQuota } from "../../5-machine/quota.ts";
import { LogWriter } from "../../testing/entries.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { packFields } from "../formats/stream-records.ts";
import { QUOTAS, quotaToValue } from "../system/quota-record.ts";

const QUOTA = 20_000;
const START = { after: ZERO_ID, read: undefined, makesStream: true } as const;
const ENTRY = { value: packFields(["f", "v"]), onlyExisting: false, trim: undefined } as const;

function opened() {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: 5 }));
  log.raiseLevel(5);
  const changes = [{ name: `${QUOTAS}s`, value: quotaToValue({ bytesMax: QUOTA }), ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  const change = (one: StreamChange<string>): StepResult => {
    const operation = { kind: "change-stream", key: "s", change: one } as const;
    const result = log.apply(encodeRun([{ kind: "operation", operation }], {}));
    const [step] = result.kind === "run" ? result.results : [];
    assert(step !== undefined && step.kind !== "block");
    return step;
  };
  const fill = (): void => {
    while (change({ does: "add", id: { kind: "now" }, ...ENTRY }).kind !== "refused");
  };
  return { machine: log.machine, change, fill };
}

function reasonOf(result: StepResult): string {
  return result.kind === "refused" ? result.reason : result.kind;
}

test("a worker that creates its group again learns that it exists, even if the quota is full", () => {
  const { change, fill } = opened();
  change({ does: "create-group", group: "g", ...START });
  fill();
  assert.equal(reasonOf(change({ does: "create-group", group: "g", ...START })), "elements");
  assert.equal(reasonOf(change({ does: "create-group", group: "h", ...START })), "over-quota");
});

test("deliveries continue under a full quota, until the usage is several times the quota", () => {
  const { machine, change, fill } = opened();
  const groups = Array.from({ length: 9 }, (_, at) => `g${at}`);
  for (const group of groups) change({ does: "create-group", group, ...START });
  fill();
  const given = { consumer: "c", limit: 1_000, isForgotten: false } as const;
  const deliver = (group: string) => reasonOf(change({ does: "deliver", group, ...given }));
  const got = groups.map(deliver);
  assert.equal(got[0], "elements");
  assert.equal(got.at(-1), "over-quota");
  const used = machine.reader.quotas[0]?.bytes ?? 0;
  assert.ok(used > QUOTA && used < 8 * QUOTA, String(used));
  const joined = change({ does: "create-consumer", group: "g0", consumer: "d" });
  assert.equal(reasonOf(joined), "over-quota");
  // Entries of a lost consumer can always be claimed, and acknowledged.
  const idle = { minIdleMs: 0, onlyIds: false, first: ZERO_ID, limit: 1_000 } as const;
  const claimed = change({ does: "claim-idle", group: "g0", consumer: "d", ...idle });
  assert(claimed.kind === "elements");
  const ids = claimed.items.flatMap((item) => item?.name ?? []);
  for (const group of groups.slice(0, 4)) change({ does: "acknowledge", group, ids });
  assert.equal(deliver("g8"), "elements");
});

test("pending entries cannot grow far beyond the limit on the size of the state", () => {
  const { machine, change, fill } = opened();
  const groups = Array.from({ length: 3 }, (_, at) => `g${at}`);
  for (const group of groups) change({ does: "create-group", group, ...START });
  fill();
  const quota = new StateQuota(machine, machine.recordBytes);
  const isAdmitted = (one: StreamChange<string>): boolean =>
    quota.admits(encodeOperation({ kind: "change-stream", key: "s", change: one }, {}), 0);
  const given = { does: "deliver", consumer: "c", limit: 1_000, isForgotten: false } as const;
  assert.ok(isAdmitted({ ...given, group: "g0" }), "who works makes room");
  const got = change({ ...given, group: "g0" });
  assert.ok(!isAdmitted({ ...given, group: "g1" }));
  assert(got.kind === "elements");
  const ids = got.items.flatMap((item) => item?.name ?? []);
  assert.ok(isAdmitted({ does: "acknowledge", group: "g0", ids }));
  change({ does: "acknowledge", group: "g0", ids });
  assert.ok(isAdmitted({ ...given, group: "g1" }));
});

test("a transaction that creates a stream counts one key, since feature level 6", () => {
  const outcomes = [5, 6].map((level) => {
    const log = new LogWriter(new KvStateMachine({ featureLevelMax: 6 }));
    log.raiseLevel(level);
    const changes = [{ name: `${QUOTAS}s`, value: quotaToValue({ keysMax: 1 }), ttlMs: 0 }];
    log.apply(encodeSystemWrite({ compares: [], changes }));
    const change = { does: "add", id: { kind: "now" }, ...ENTRY } as const;
    return [
      ["s1", "s2", "s1"],
      ["s1", "s1", "s1"],
    ].map((keys) => {
      const whenMet = keys.map((key) => ({ kind: "change-stream", key, change }) as const);
      return log.apply(encodeTransaction({ compares: [], whenMet, otherwise: [] }, {})).kind;
    });
  });
  assert.deepEqual(outcomes, [
    ["refused", "refused"],
    ["refused", "transaction"],
  ]);
});

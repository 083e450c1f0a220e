/** The queue "q" in a log of its own, for the tests of lanes. */
import assert from "node:assert/strict";
import { openMemoryStore } from "../../../1-store/memory/memory-store.ts";
import type { OpenStore } from "../../../1-store/records/record-store.ts";
import { splitLane, withLane } from "../../../2-commands/command/job-lane.ts";
import type { Operation } from "../../../2-commands/command/operation.ts";
import type { QueueChange } from "../../../2-commands/command/queue-operation.ts";
import type { StreamChange } from "../../../2-commands/command/stream-operation.ts";
import { encodeTransaction } from "../../../2-commands/command/wide-command.ts";
import { LEVEL_13 } from "../../../testing/levels.ts";
import { CLAIM, RecordedLog } from "../../../testing/recorded-log.ts";
import { ZERO_ID } from "../../formats/stream-id.ts";
import { packFields } from "../../formats/stream-records.ts";

export const JOB = packFields(["value", "job"]);
export const WORKERS = { group: "workers", consumer: "redis" } as const;
export const NEW_ENTRY = { id: { kind: "now" }, onlyExisting: false, trim: undefined } as const;
export const NEW_GROUP = { group: "workers", after: ZERO_ID, read: 0, makesStream: true } as const;

export class Queue {
  readonly log: RecordedLog;

  constructor(openStore: OpenStore = openMemoryStore, level = LEVEL_13) {
    this.log = new RecordedLog(openStore, level);
  }

  view(key = "q") {
    const { machine, time, wallMs } = this.log;
    return machine.reader.withCollections.queue(key, { time, wallMs }) ?? assert.fail("no queue");
  }

  try(change: QueueChange<string>, key = "q") {
    return this.log.do({ kind: "change-queue", key, change });
  }

  set(change: QueueChange<string>): void {
    assert.equal(this.try(change).kind, "changed");
  }

  do(change: QueueChange<string>, key = "q") {
    const result = this.try(change, key);
    assert.equal(result.kind, "elements", JSON.stringify(result));
    return result;
  }

  stream(change: StreamChange<string>) {
    return this.log.do({ kind: "change-stream", key: "q", change });
  }

  tryAdd(lane: string, delayMs = 0, job = JOB) {
    return this.log.do({ kind: "add-job", key: "q", value: withLane(lane, job), delayMs, atMs: 0 });
  }

  add(lane: string, delayMs = 0, job = JOB): string {
    const result = this.tryAdd(lane, delayMs, job);
    assert.equal(result.kind, "elements");
    return result.items[0]?.name ?? "";
  }

  together(operations: readonly Operation<string>[]): void {
    for (let at = 0; at < operations.length; at += 200) {
      const transaction = { compares: [], whenMet: operations.slice(at, at + 200), otherwise: [] };
      assert.equal(this.log.apply(encodeTransaction(transaction, {})).kind, "transaction");
    }
  }

  addMany(count: number, laneOf: (at: number) => string, delayMs = 0): void {
    const job = { kind: "add-job", key: "q", delayMs, atMs: 0 } as const;
    this.together(
      Array.from({ length: count }, (_, at) => ({ ...job, value: withLane(laneOf(at), JOB) })),
    );
  }

  /** Repeats the claim as a node does. */
  claim(limit = 1, more: Partial<Extract<QueueChange<string>, { does: "claim" }>> = {}) {
    for (let commands = 1; ; commands += 1) {
      assert.ok(commands < 50, "a claim ends");
      const { items, count: revision, isMore } = this.do({ ...CLAIM, limit, ...more });
      if (items.length === 0 && isMore) continue;
      const jobs = items.filter((item) => item !== undefined);
      const receipts = jobs.map(({ name }) => ({ id: name, revision }));
      return { lanes: jobs.map(({ value }) => splitLane(value).lane).join(), receipts, commands };
    }
  }
}

/**
 * A stream of Redis clients becomes a queue with the first call that needs an index by time. Seeds
 * seldom reach that moment, so this test tries every short sequence of calls.
 */

import { test } from "node:test";
import type { QueueChange } from "../../../server/kv/2-commands/command/queue-operation.ts";
import type { StreamChange } from "../../../server/kv/2-commands/command/stream-operation.ts";
import { QUEUE_GROUP } from "../../../server/kv/3-execution/formats/job-state.ts";
import { ZERO_ID } from "../../../server/kv/3-execution/formats/stream-id.ts";
import { type Operation, packFields } from "../../../server/kv/index.ts";
import { LEVEL_12, LEVEL_13 } from "../../../server/kv/testing/levels.ts";
import { CheckedMachine, START_MS } from "./checks/checked-machine.ts";
import { fork } from "./environment/chance.ts";
import { textOfId } from "./specification/streams.ts";
import type { Intent } from "./workload/operation.ts";

const WALL_MS = 1_700_000_000_000;
const FIRST_ID = textOfId(BigInt(WALL_MS) << 64n);
const value = packFields(["value", "job"]);
const group = QUEUE_GROUP;

function alone(operation: Operation<string>): Intent {
  return { kind: "operation", operation, stamp: undefined };
}

function onStream(change: StreamChange<string>, key = "q"): Intent {
  return alone({ kind: "change-stream", key, change });
}

function onQueue(change: QueueChange<string>, key = "q"): Intent {
  return alone({ kind: "change-queue", key, change });
}

const ADD = {
  does: "add",
  id: { kind: "now" },
  value,
  onlyExisting: false,
  trim: undefined,
} as const;
const JOB = { kind: "add-job", key: "q", value, delayMs: 0, atMs: 0 } as const;

const CALLS: Readonly<Record<string, Intent>> = {
  "XGROUP CREATE": onStream({
    does: "create-group",
    group,
    after: ZERO_ID,
    read: undefined,
    makesStream: false,
  }),
  "XGROUP DESTROY": onStream({ does: "delete-group", group }),
  XREADGROUP: onStream({ does: "deliver", group, consumer: "c", limit: 9, isForgotten: false }),
  XDEL: onStream({ does: "delete", ids: [FIRST_ID] }),
  "add with a delay": onQueue({ does: "add", value, delayMs: 1_000 }),
  "add in a transaction": {
    kind: "transaction",
    transaction: { compares: [], whenMet: [JOB], otherwise: [] },
    stamp: undefined,
  },
  claim: onQueue({
    does: "claim",
    limit: 1,
    bytesMax: 1_000,
    visibilityMs: 1_000,
    hasReceipts: true,
    onlyPending: false,
    deadLetter: undefined,
  }),
  promote: onQueue({ does: "promote", ids: [FIRST_ID] }),
  "move out": onQueue({ does: "move", to: "other", limit: 1 }),
  "move out by id": onQueue({ does: "move-jobs", to: "other", ids: [FIRST_ID] }),
  "move in": onQueue({ does: "move", to: "q", limit: 1 }, "other"),
};

function compare(level: number, intents: readonly Intent[], name: string): void {
  const checked = new CheckedMachine(name, level, fork(1, "encodings"));
  for (const intent of intents) checked.apply(intent, START_MS, WALL_MS);
}

for (const level of [LEVEL_12, LEVEL_13]) {
  test(`any three calls on a new stream do what the specification says, level ${level}`, () => {
    const start = [onStream(ADD), onStream(ADD), onStream(ADD, "other")];
    const calls = Object.entries(CALLS);
    for (const [one, first] of calls) {
      for (const [two, second] of calls) {
        for (const [three, third] of calls)
          compare(level, [...start, first, second, third], [one, two, three].join(", "));
      }
    }
  });
}

/** Tests that an engine is never asked for a key that is too long for it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import type { PassingBytes } from "../../1-store/engines/engine.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import type { StreamChange, StreamPart } from "../../2-commands/command/stream-operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";
import { LAST_ID, ZERO_ID } from "../formats/stream-id.ts";
import { packFields } from "../formats/stream-records.ts";

/** Fails for long keys, as an engine on disk would in the middle of a log entry. */
class StrictEngine extends SkipListEngine {
  override get(key: PassingBytes): Uint8Array | undefined {
    assert.ok(key.length <= 1_200, `a key has ${key.length} bytes`);
    return super.get(key);
  }
}

const LONG = "n".repeat(5_000);
const IDS = { ids: [ZERO_ID], after: ZERO_ID, read: undefined, limit: 1 };
const CLAIM = { minIdleMs: 0, idleMs: 0, onlyIds: false, isForced: true, last: undefined };

function changes(group: string, consumer: string): readonly StreamChange<string>[] {
  const own = { group, consumer, ...IDS };
  return [
    { does: "create-group", ...own, makesStream: true },
    { does: "set-group", ...own },
    { does: "delete-group", ...own },
    { does: "create-consumer", ...own },
    { does: "delete-consumer", ...own },
    { does: "deliver", ...own, isForgotten: false },
    { does: "deliver-again", ...own },
    { does: "acknowledge", ...own },
    { does: "claim", ...own, ...CLAIM, deliveries: undefined },
    { does: "claim-idle", ...own, ...CLAIM, first: ZERO_ID },
  ];
}

function parts(group: string, consumer: string): readonly StreamPart<string>[] {
  const all = { first: ZERO_ID, last: LAST_ID, reverse: false, limit: 1, until: 1 };
  return [
    { part: "group", group },
    { part: "consumers", group },
    { part: "pending", group, consumer, ...all },
  ];
}

test("groups and consumers with long names are refused, or not found", () => {
  const machine = new KvStateMachine({
    featureLevelMax: 5,
    openStore: (...given) => {
      return new EngineStore(new StrictEngine(), ...given);
    },
  });
  const log = new LogWriter(machine);
  log.raiseLevel(5);
  const step = (operation: Operation<string>): Step<string> => ({ kind: "operation", operation });
  const change = (one: StreamChange<string>): Step<string> =>
    step({ kind: "change-stream", key: "s", change: one });
  const added = { does: "add", id: { kind: "now" }, value: packFields(["f", "v"]) } as const;
  const place = { group: "g", after: ZERO_ID, read: undefined, makesStream: false } as const;
  const first = change({ ...added, onlyExisting: false, trim: undefined });
  log.apply(encodeRun([first, change({ does: "create-group", ...place })], {}));
  const names = [
    [LONG, "c"],
    ["g", LONG],
  ] as const;
  for (const [group, consumer] of names) {
    const steps = [
      ...changes(group, consumer).map(change),
      ...parts(group, consumer).map((part) => step({ kind: "read-stream", key: "s", part })),
    ];
    for (const one of steps) {
      const what = JSON.stringify(one).slice(0, 120);
      // Alone, after another step, and in a block.
      const commands = [
        [one],
        [first, one],
        [{ kind: "block", compares: [], steps: [one] }],
      ] as const;
      for (const run of commands) {
        const command = encodeRun(run, {});
        assert.doesNotThrow(() => machine.growthOf(command), what);
        assert.doesNotThrow(() => log.apply(command), what);
      }
    }
  }
});

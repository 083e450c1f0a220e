/** A long command gives the same state whether it was assembled early or joined from the store. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { EngineStore } from "../1-store/engine-store/engine-store.ts";
import { BtreeEngine } from "../1-store/engines/testing/btree.ts";
import type { OpenStore } from "../1-store/records/record-store.ts";
import { encodeOperation, encodePut, KvStateMachine, withAuthor } from "../index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../testing/entries.ts";
import { partsOf } from "./staging.ts";

const SEED = 1;
const PART_BYTES = 30_001;
const openEngine: OpenStore = (...parts) => new EngineStore(new BtreeEngine(), ...parts);
const random = new SeededRandom(SEED);
const VALUE = String.fromCharCode(...Array.from({ length: 100_000 }, () => random.below(256)));
const PUT = { key: "k", value: VALUE, type: "binary" } as const;

function logAt(level: number, openStore?: OpenStore): LogWriter {
  const log = new LogWriter(new KvStateMachine({ openStore }));
  log.raiseLevel(level);
  return log;
}

const COMMANDS: Readonly<Record<string, (log: LogWriter) => Uint8Array>> = {
  "a put": () => encodePut(PUT),
  "a put with an author": () => withAuthor(encodePut(PUT), 7),
  "a put with a request id": () => encodePut({ ...PUT, requestId: 7 }),
  "a put in a session": (log) => {
    const session = { id: log.openSession(), sequence: 1, lowestUnanswered: 1 };
    return encodePut({ ...PUT, session });
  },
  "an append": () => encodeOperation({ kind: "append", key: "k", value: VALUE }, {}),
};

for (const [what, encode] of Object.entries(COMMANDS)) {
  test(`${what} in parts gives the same state after a restart between the parts`, () => {
    for (const [level, openStore] of [[7], [8], [8, openEngine]] as const) {
      const [steady, restarted] = [false, true].map((restarts) => {
        const log = logAt(level, openStore);
        for (const [at, part] of [...partsOf(encode(log), PART_BYTES)].entries()) {
          if (restarts && at === 2) restoreFrom(log.machine, captureChunks(log.machine));
          log.apply(part);
        }
        assert.ok(log.machine.reader.get("k")?.value.toString() === VALUE, `seed ${SEED}`);
        return { hash: log.machine.hash, snapshot: Buffer.concat(captureChunks(log.machine)) };
      });
      assert.deepEqual(steady?.hash, restarted?.hash);
      assert.ok(steady?.snapshot.equals(restarted?.snapshot ?? Buffer.alloc(0)));
    }
  });
}

test("the parts that a snapshot has replaced do not complete a command", () => {
  const parts = [...partsOf(encodePut(PUT), PART_BYTES)];
  const log = logAt(8);
  const without = captureChunks(log.machine);
  for (const part of parts.slice(0, -1)) log.apply(part);
  restoreFrom(log.machine, without);
  assert.equal(log.apply(parts.at(-1) ?? assert.fail()).kind, "malformed");
});

test("no part of a put without a session allocates room for the whole value", (context) => {
  const command = encodePut(PUT);
  const log = logAt(8);
  const { mock } = context.mock.method(Buffer, "allocUnsafeSlow");
  for (const part of partsOf(command, PART_BYTES)) log.apply(part);
  // The store allocates its own memory in larger chunks.
  const sizes = mock.calls.map((call) => call.arguments[0]);
  assert.ok(
    sizes.length > 0 && sizes.every((size) => size < VALUE.length || size > 2 * VALUE.length),
  );
});

test("the last part of a put allocates only its own pieces", (context) => {
  const parts = [...partsOf(encodePut(PUT), PART_BYTES)];
  const log = logAt(8);
  for (const part of parts.slice(0, -1)) log.apply(part);
  const spies = (["allocUnsafe", "allocUnsafeSlow"] as const).map((name) =>
    context.mock.method(Buffer, name),
  );
  assert.equal(log.apply(parts.at(-1) ?? assert.fail()).kind, "put");
  const sizes = spies.flatMap(({ mock }) => mock.calls.map((call) => call.arguments[0]));
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  assert.ok(bytes > 0 && bytes < VALUE.length, `${sizes}`);
});

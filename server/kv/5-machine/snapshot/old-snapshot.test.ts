/** Tests data directories that version 0.1.0 wrote, with their snapshots and the log after them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SnapshotFormatError } from "../../1-store/errors.ts";
import { encodeDelete, encodePut, type SessionStamp } from "../../2-commands/command/command.ts";
import { bytes, captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { KvStateMachine } from "../kv-state-machine.ts";

/**
 * The snapshot of 0.1.0 after `writeLog`. Its remembered answers include the records that made
 * conditions fail.
 */
const SNAPSHOT = Buffer.from(
  "UktWUwEBBAAAAAAAAAAAAAAAAAAAAAAAAADtAwAAAAAAAAEAAADHx8153VcvIgUBAQIAAAAAAAAAOQAAAAEAawIB" +
    "AAAAAAAAAAEAAAAAAAAAAQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAACQAAAHRoZSB2YWx1ZTUAAAADAG5ldwIEAAAA" +
    "AAAAAAQAAAAAAAAAAQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAwAAAG5ldwIBAAAAAAAAAAADAQIAAAAAAAAABwEA" +
    "ABVycy0xLTA3MDcwNzA3MDcwNzA3MDcA6AMAAAAAAADtAwAAAAAAAAEAAAAAAAAABAABAAAAAAAAAPLRJgESAAAA" +
    "AwIAAAAAAAAAAQIBAAAAAAAAAAEAAAAAAAAAAQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAACQAAAHRoZSB2YWx1ZQIA" +
    "AAAAAAAAraFbfhUAAAADAgAAAAAAAAABAgIAAAAAAAAAAgAAAAAAAAABAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE" +
    "AAAAZ29uZQMAAAAAAAAAIp6WEg8AAAADAgAAAAAAAAAABAAAAAAAAAA5YBjHDwAAAAIBAAAAAAAAAAMAAAAAAAAA" +
    "WgAAABVycy0yLTA3MDcwNzA3MDcwNzA3MDcA6AMAAAAAAADtAwAAAAAAAAEAAAAAAAAAAQAFAAAAAAAAADbmngwW" +
    "AAAAAQQAAAAAAAAABAAAAAAAAAABAAAAAAAAAAQBAAAAAAAAAAAFAQAAAAAAAAAA",
  "base64",
);
const HOUR_MS = 60 * 60 * 1000;

function writeLog(log: LogWriter): readonly Uint8Array[] {
  const first = log.openSession();
  const second = log.openSession();
  let sequence = 0;
  const stamp = (id: string): SessionStamp => {
    sequence += 1;
    return { id, sequence, lowestUnanswered: 1 };
  };
  const put = (key: string, value: string) => ({ key, value: bytes(value), type: "text" }) as const;
  const condition = { kind: "absent" } as const;
  log.apply(encodePut(put("k", "the value")));
  log.apply(encodePut(put("gone", "gone")));
  log.wait(5);
  const commands = [
    encodePut({ ...put("k", "x"), condition, session: stamp(first) }),
    encodePut({ ...put("gone", "x"), condition, session: stamp(first) }),
    encodeDelete({ key: "none", condition: { kind: "exists" }, session: stamp(first) }),
    encodeDelete({ key: "gone", wantPrevious: true, session: stamp(first) }),
    encodePut({ ...put("new", "new"), session: stamp(second) }),
  ];
  for (const command of commands) log.apply(command);
  return commands;
}

test("a snapshot of 0.1.0 restores to the same state as a replay of its log", () => {
  const replayed = new KvStateMachine();
  const log = new LogWriter(replayed);
  const commands = writeLog(log);
  const restored = new KvStateMachine();
  restoreFrom(restored, [SNAPSHOT]);
  assert.deepEqual(restored.hash, replayed.hash);
  assert.deepEqual(captureChunks(restored), captureChunks(replayed));

  const restoredLog = new LogWriter(restored, 1_005, log.index);
  for (const command of commands) {
    assert.deepEqual(restoredLog.apply(command), log.apply(command));
  }
  for (const each of [log, restoredLog]) {
    each.raiseLevel(2);
    each.wait(HOUR_MS);
    each.tick();
  }
  assert.deepEqual(restored.hash, replayed.hash);
  assert.equal(restored.sessionCount, 0);
});

test("a snapshot of 0.1.0 is checked by the hash it was saved with", () => {
  const at = SNAPSHOT.lastIndexOf("the value");
  const changed = Buffer.from(SNAPSHOT);
  changed.write("THE", at);
  assert.throws(() => restoreFrom(new KvStateMachine(), [changed]), SnapshotFormatError);
});

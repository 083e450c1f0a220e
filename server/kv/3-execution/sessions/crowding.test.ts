/** Tests how a leader makes room if clients never close their sessions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeOpenSession, encodePut } from "../../2-commands/command/command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { bytes, captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { SESSION_LIMITS } from "./sessions.ts";

const SESSIONS_MAX = 64;
const IDLE_MS = 30_000;

class Leader {
  readonly machine = new KvStateMachine({
    sessionLimits: { ...SESSION_LIMITS, sessionsMax: SESSIONS_MAX },
  });
  readonly log = new LogWriter(this.machine);

  constructor() {
    this.log.raiseLevel(3);
  }

  /**
   * Opens a session and writes with it, as each client does. Returns undefined if there is no room.
   */
  arrive(source: number): string | undefined {
    this.lead();
    const opened = this.log.apply(encodeOpenSession({ random: new Uint8Array(8), source }));
    if (opened.kind !== "session-opened") return undefined;
    this.write(opened.id, 1);
    return opened.id;
  }

  write(id: string, sequence: number): string {
    const session = { id, sequence, lowestUnanswered: sequence };
    return this.log.apply(encodePut({ key: "k", value: bytes("v"), type: "text", session })).kind;
  }

  lead(): void {
    for (const command of this.machine.wanted(this.log.time)) this.log.apply(command);
  }
}

test("clients that never close their sessions neither block nor evict other sources", () => {
  const leader = new Leader();
  const neighbour = leader.arrive(2);
  assert.ok(neighbour !== undefined);
  for (let client = 0; client < 10 * SESSIONS_MAX; client += 1) {
    assert.notEqual(leader.arrive(1), undefined, `client ${client}`);
    leader.log.wait(IDLE_MS / 20);
  }
  assert.ok(leader.machine.reader.sessionCrowdedness > 0.8, "and people are told");
  assert.equal(leader.write(neighbour, 2), "put");
});

test("a session that is in use stays, however many others there are", () => {
  const leader = new Leader();
  const busy = leader.arrive(1);
  assert.ok(busy !== undefined);
  for (let sequence = 2; sequence < 200; sequence += 1) {
    leader.arrive(1);
    leader.log.wait(IDLE_MS / 10);
    assert.equal(leader.write(busy, sequence), "put");
  }
});

test("without crowding, an idle session lasts its full hour", () => {
  const leader = new Leader();
  const quiet = leader.arrive(1);
  assert.ok(quiet !== undefined);
  leader.log.wait(SESSION_LIMITS.ttlMs - 1);
  leader.arrive(1);
  assert.deepEqual(leader.machine.wanted(leader.log.time), []);
  assert.equal(leader.write(quiet, 2), "put");
});

test("a leader that has loaded a snapshot can close the longest idle sessions", () => {
  const before = new Leader();
  while (before.machine.sessionCount < SESSIONS_MAX / 2) {
    before.arrive(1);
    before.log.wait(1);
  }
  const { machine } = new Leader();
  restoreFrom(machine, captureChunks(before.machine));
  assert.equal(machine.sessionCount, SESSIONS_MAX / 2);
  const log = new LogWriter(machine, before.log.time + IDLE_MS, 10_000);
  const random = new Uint8Array(8);
  assert.equal(log.apply(encodeOpenSession({ random, source: 1 })).kind, "sessions-full");
  for (const command of machine.wanted(log.time)) log.apply(command);
  assert.equal(log.apply(encodeOpenSession({ random, source: 1 })).kind, "session-opened");
});

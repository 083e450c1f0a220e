import assert from "node:assert/strict";
import { test } from "node:test";
import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { Coordination } from "../../2-commands/command/coordination.ts";
import type { LeaseRequest } from "../../2-commands/command/lease-request.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import {
  encodeCoordination,
  encodeLease,
  encodeNested,
  encodeOperation,
  encodeTransaction,
} from "../../2-commands/command/wide-command.ts";
import type { KvResult, LockResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { LEVEL_10, LEVEL_11 } from "../../testing/levels.ts";
import { COORDINATION_LIMITS } from "../limits/coordination-limits.ts";
import type { HandOver } from "./coordinator.ts";

const LOCK = "a lock";

function start(level = 3) {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.raiseLevel(level);
  const handOvers: (HandOver | undefined)[] = [];
  machine.onHandOver((told) => handOvers.push(told));
  const ask = (request: Coordination): KvResult => log.apply(encodeCoordination(request));
  const acquire = (owner: string, waitMs = 0, ttlMs = 1_000): LockResult => {
    const result = ask({ kind: "lock-acquire", name: LOCK, owner, ttlMs, waitMs });
    assert.ok(result.kind === "lock", result.kind);
    return result;
  };
  const grant = (ttlMs: number): number => {
    const result = ask({ kind: "lease-grant", ttlMs });
    assert.ok(result.kind === "lease" && typeof result.lease === "number");
    return result.lease;
  };
  const attach = (key: string, lease: number): KvResult =>
    log.apply(encodeOperation(put(key, lease), {}));
  const owner = (): string | undefined => machine.reader.lock(LOCK)?.owner;
  return { machine, log, handOvers, ask, acquire, grant, attach, owner };
}

function put(key: string, lease: number): Operation<Bytes> {
  const expiry = lease === 0 ? ({ kind: "none" } as const) : ({ kind: "lease", lease } as const);
  const condition = { kind: "none" } as const;
  return { kind: "put", key, value: "v", type: "text", condition, expiry, wantPrevious: false };
}

test("a lock has one owner, who gets the same token by acquiring it again", () => {
  const { acquire, ask, owner } = start();
  const first = acquire("ana");
  assert.equal(first.state, "held");
  assert.equal(acquire("ben").state, "taken");
  const again = acquire("ana");
  assert.deepEqual([again.state, again.token], ["held", first.token]);
  const { token } = first;
  assert.equal(ask({ kind: "lock-release", name: LOCK, token }).kind, "deleted");
  assert.equal(owner(), undefined);
  const gone = ask({ kind: "lock-renew", name: LOCK, token, ttlMs: 1 });
  assert.deepEqual(gone, { kind: "refused", reason: "lock-lost", at: 0 });
  assert.ok(acquire("ben").token > token, "tokens rise");
});

test("waiting clients get the lock in order of arrival, in the revision that frees it", () => {
  const { machine, acquire, ask, owner, handOvers, log } = start();
  const { token } = acquire("ana");
  const places = ["ben", "eve", "dan"].map((name) => acquire(name, 60_000));
  assert.deepEqual(new Set(places.map(({ state }) => state)), new Set(["waiting"]));
  assert.equal(acquire("ben", 60_000).token, places[0]?.token, "asking again keeps the place");
  assert.equal(machine.reader.lock(LOCK)?.waiting, 3);
  ask({ kind: "lock-release", name: LOCK, token });
  assert.equal(owner(), "ben");
  assert.equal(machine.reader.lock(LOCK)?.token, machine.revision);
  const [ben] = handOvers;
  assert.deepEqual([ben?.place, ben?.token], [places[0]?.token, machine.revision]);
  ask({ kind: "lock-renew", name: LOCK, token: ben?.token ?? 0, ttlMs: 7_000 });
  log.wait(6_999);
  log.tick();
  assert.equal(owner(), "ben");
  log.wait(1);
  log.tick();
  assert.equal(owner(), "eve");
});

test("a lock skips clients that do not claim it, and clients whose wait has expired", () => {
  const { acquire, ask, owner, log, machine } = start();
  const { token } = acquire("ana", 0, 10_000);
  acquire("impatient", 5_000);
  acquire("silent", 60_000);
  acquire("ben", 60_000);
  const left = acquire("left", 60_000);
  log.wait(5_000);
  log.tick();
  assert.equal(machine.reader.lock(LOCK)?.waiting, 3);
  ask({ kind: "lock-release", name: LOCK, token });
  assert.equal(owner(), "silent");
  log.wait(COORDINATION_LIMITS.claimMs);
  log.tick();
  assert.equal(owner(), "ben");
  const leave = { kind: "lock-leave", name: LOCK, place: left.token } as const;
  acquire("left", 60_000);
  const late = ask({ ...leave, revision: left.revision });
  assert.equal(late.kind, "refused", "its owner has asked again since");
  assert.equal(machine.reader.lock(LOCK)?.waiting, 1);
  const { revision } = acquire("left", 60_000);
  assert.equal(ask({ ...leave, revision }).kind, "deleted");
  assert.equal(machine.reader.lock(LOCK)?.waiting, 0);
});

/** Ana holds the lock. Ben waits for 1 s, and then keeps his place for 2 s. */
function startQueue(level: number, ttlMs = 60_000) {
  const started = start(level);
  const { acquire, ask, machine } = started;
  acquire("ana", 0, ttlMs);
  acquire("ben", 3_000);
  const release = (): KvResult =>
    ask({ kind: "lock-release", name: LOCK, token: machine.reader.lock(LOCK)?.token ?? 0 });
  return { ...started, release };
}

test("From level 11 on, a released or expired lock skips a client whose wait has ended", () => {
  for (const [level, afterMs, next] of [
    [LEVEL_10, 2_999, "ben"],
    [LEVEL_11, 999, "ben"],
    [LEVEL_11, 1_000, "eve"],
  ] as const) {
    for (const expires of [false, true]) {
      const { acquire, release, log, owner } = startQueue(level, expires ? afterMs : 60_000);
      acquire("eve", 60_000);
      log.wait(afterMs);
      if (expires) log.tick();
      else release();
      assert.equal(owner(), next, `level ${level}, after ${afterMs} ms`);
    }
  }
});

test("A skipped client keeps its place for two seconds, also while the lock is free", () => {
  for (const [pauseMs, next] of [
    [1_999, "ben"],
    [2_000, "dan"],
  ] as const) {
    const { acquire, release, log, owner } = startQueue(LEVEL_10);
    log.raiseLevel(LEVEL_11);
    log.wait(1_000);
    release();
    assert.equal(acquire("eve", 0, 60_000).state, "held");
    acquire("dan", 60_000);
    log.wait(pauseMs);
    acquire("ben", 60_000);
    release();
    assert.equal(owner(), next);
  }
});

test("A skipped client that takes the free lock leaves the queue, also after a snapshot", () => {
  const { acquire, release, log, machine } = startQueue(LEVEL_11);
  log.wait(1_000);
  release();
  restoreFrom(machine, captureChunks(machine));
  assert.deepEqual([machine.reader.locksAfter("", 9), machine.lockCount], [[], 1]);
  assert.equal(acquire("ben").state, "held");
  assert.equal(machine.reader.lock(LOCK)?.waiting, 0);
});

test("a write under a lock is done only while the lock is held under that token", () => {
  const { acquire, log, machine } = start();
  const { token } = acquire("ana", 0, 1_000);
  const write = (name: string, held: number): KvResult =>
    log.apply(encodeOperation(put("k", 0), { lock: { name, token: held } }));
  assert.equal(write(LOCK, token).kind, "put");
  const { revision } = machine;
  const lost: KvResult = { kind: "refused", reason: "lock-lost", at: 0 };
  assert.deepEqual(write(LOCK, token + 1), lost);
  assert.deepEqual(write("another", token), lost);
  const transaction = { compares: [], whenMet: [put("k", 0)], otherwise: [] };
  log.wait(1_000);
  const late = encodeTransaction(transaction, { lock: { name: LOCK, token } });
  assert.deepEqual(log.apply(late), lost);
  assert.equal(machine.revision, revision + 1, "the lock went, and nothing was written");
});

test("keys end with their lease, all in one revision", () => {
  const { grant, attach, ask, log, machine } = start();
  const lease = grant(1_000);
  for (const key of ["a", "b", "c"]) attach(key, lease);
  attach("c", 0);
  log.wait(900);
  assert.equal(ask({ kind: "lease-renew", lease }).kind, "lease");
  log.wait(900);
  log.tick();
  assert.deepEqual(machine.reader.leasedKeys(lease), ["a", "b"]);
  const before = machine.revision;
  log.wait(100);
  log.tick();
  assert.equal(machine.revision, before + 1);
  assert.equal(machine.reader.lease(lease), undefined);
  const causes: string[] = [];
  machine.reader.changesAfter(before, (change) => {
    causes.push(change.kind === "delete" ? change.cause : change.kind);
    return true;
  });
  assert.deepEqual(causes, ["lease", "lease"]);
  assert.equal(machine.reader.get("c")?.value, "v");
  const refused: KvResult = { kind: "refused", reason: "no-such-lease", at: 0 };
  assert.deepEqual(attach("a", lease), refused);
  assert.deepEqual(ask({ kind: "lease-renew", lease }), refused);
  const other = grant(1_000);
  attach("d", other);
  const revoked = ask({ kind: "lease-revoke", lease: other });
  assert.ok(revoked.kind === "deleted" && revoked.deleted === 1);
});

test("no more keys are attached to a lease than one revision deletes", () => {
  const { grant, attach, log } = start();
  const lease = grant(1_000);
  const { keysPerLeaseMax } = COORDINATION_LIMITS;
  const some = (from: number, count: number): Operation<Bytes>[] =>
    Array.from({ length: count }, (_, at) => put(`key ${from + at}`, lease));
  const batch = (operations: Operation<Bytes>[]): KvResult =>
    log.apply(encodeTransaction({ compares: [], whenMet: operations, otherwise: [] }, {}));
  for (let from = 0; from < keysPerLeaseMax; from += 1_000) {
    assert.equal(batch(some(from, 1_000)).kind, "transaction");
  }
  const full: KvResult = { kind: "refused", reason: "lease-full", at: 0 };
  assert.deepEqual(attach("one more", lease), full);
  assert.deepEqual(batch(some(5_000, 1)), full);
  assert.equal(batch(some(0, 1_000)).kind, "transaction", "they are attached already");
  assert.equal(attach("key 0", lease).kind, "put", "it is attached already");
});

test("leases and locks restored from a snapshot behave as on every other replica", () => {
  const { grant, attach, acquire, log, machine } = start();
  const lease = grant(2_000);
  attach("leased", lease);
  acquire("ana");
  acquire("ben", 60_000);
  acquire("eve", 60_000);
  const restored = new KvStateMachine();
  const pinned = machine.capture();
  acquire("late", 60_000);
  restoreFrom(restored, pinned.chunks());
  pinned.release();
  restoreFrom(restored, captureChunks(machine));
  assert.deepEqual({ ...restored.hash }, { ...machine.hash });
  const copy = new LogWriter(restored, log.time, log.index);
  for (const each of [log, copy]) {
    each.apply(
      encodeCoordination({
        kind: "lock-acquire",
        name: LOCK,
        owner: "eve",
        ttlMs: 1_000,
        waitMs: 50_000,
      }),
    );
    each.wait(1_000);
    each.tick();
    each.wait(COORDINATION_LIMITS.claimMs);
    each.tick();
  }
  assert.equal(restored.reader.lock(LOCK)?.owner, "eve");
  assert.equal(restored.reader.get("leased"), undefined);
  assert.deepEqual({ ...restored.hash }, { ...machine.hash });
  assert.equal(restored.nextDeadline(), machine.nextDeadline());
});

test("from level 4 on, clients choose lease ids, and only deleting keys uses a revision", () => {
  const { grant, attach, log, machine } = start();
  const before = grant(5_000);
  attach("before", before);
  log.raiseLevel(4);
  assert.deepEqual(machine.reader.leasedKeys(before), ["before"]);
  const ask = (request: LeaseRequest): KvResult => log.apply(encodeLease(request));
  const { revision } = machine;
  const lease = 2n ** 63n - 1n;
  assert.deepEqual(ask({ kind: "grant", lease, ttlMs: 1_000 }), {
    kind: "lease",
    lease,
    ttlMs: 1_000,
  });
  const taken: KvResult = { kind: "refused", reason: "lease-exists", at: 0 };
  assert.deepEqual(ask({ kind: "grant", lease, ttlMs: 1 }), taken);
  log.wait(900);
  assert.equal(ask({ kind: "renew", lease }).kind, "lease");
  assert.deepEqual(
    machine.reader.leasesAfter(0, 9).map(({ id }) => id),
    [before, lease],
  );
  ask({ kind: "grant", lease: 2n ** 53n, ttlMs: 10 });
  log.wait(10);
  log.tick();
  assert.equal(machine.revision, revision, "nothing but leases changed");
  const put = { kind: "put", value: "v", type: "text", lease, wantPrevious: false } as const;
  const whenMet = ["a", "b"].map((key) => ({ ...put, key }));
  log.apply(encodeNested({ compares: [], whenMet, otherwise: [] }));
  assert.equal(machine.reader.get("a")?.lease, lease);
  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  assert.deepEqual({ ...restored.hash }, { ...machine.hash });
  const copy = new LogWriter(restored, log.time, log.index);
  for (const each of [log, copy]) {
    const deleted = each.apply(encodeLease({ kind: "revoke", lease }));
    assert.deepEqual(deleted, { kind: "deleted", deleted: 2, revision: revision + 2 });
    each.apply(encodeLease({ kind: "renew", lease: before }));
  }
  assert.deepEqual({ ...restored.hash }, { ...machine.hash });
  assert.equal(machine.reader.get("a"), undefined);
  assert.equal(machine.reader.get("before")?.value, "v");
});

test("an invalid lease id is refused, and does not crash the node that applies it", () => {
  const { log, machine } = start();
  log.raiseLevel(4);
  const unknown: KvResult = { kind: "refused", reason: "no-such-lease", at: 0 };
  for (const lease of [0, -5, -(2n ** 63n)]) {
    assert.deepEqual(log.apply(encodeLease({ kind: "grant", lease, ttlMs: 1_000 })), unknown);
    for (const kind of ["renew", "revoke"] as const) {
      assert.deepEqual(log.apply(encodeLease({ kind, lease })), unknown);
    }
    assert.equal(machine.reader.lease(lease), undefined);
    if (lease === 0) continue;
    const put = { kind: "put", key: "a", value: "v", type: "text", wantPrevious: false } as const;
    const nested = { compares: [], whenMet: [{ ...put, lease }], otherwise: [] };
    assert.deepEqual(log.apply(encodeNested(nested)), unknown);
  }
});

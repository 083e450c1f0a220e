/** With `clock=wall` at level 12, a leader removes many keys before it serves, by slow commits. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  encodeCoordination,
  encodeLease,
  encodeOperation,
  encodeSystemWrite,
  type KvResult,
  NODE_AUTHOR,
  TOKENS_NEEDED,
  WALL_OFFSET,
  withAuthor,
} from "../../../server/kv/index.ts";
import { LEVEL_12 } from "../../../server/kv/testing/levels.ts";
import type { GuardedCluster, GuardedNode } from "../divergence/guarded-cluster.ts";
import { resultOf } from "../limits/long-work.ts";
import { RedisCluster } from "../limits/redis-cluster.ts";

const KEYS = 30_000;
const KEYS_PER_ENTRY = 500;
const COMMIT_MS = 40;
const TTL_MS = 5_000;
const HOUR_MS = 3_600_000;

interface Answer {
  readonly result: KvResult;
  /** Whether the node still had expired keys. */
  readonly hasPassed: boolean;
}

class ExpiringCluster extends RedisCluster {
  constructor() {
    super(1, LEVEL_12);
    this.setSystem(WALL_OFFSET, "Infinity");
    const sets = Array.from({ length: KEYS }, (_, at) => ["SET", `${at}`, "v", "PX", `${TTL_MS}`]);
    this.askAll(this.leader, sets);
    this.network.conduct = () => ({ isLost: false, delayMs: COMMIT_MS / 2 });
  }

  override get logSizes(): GuardedCluster["logSizes"] {
    return { snapshotEntries: 1e9, segmentBytes: 4 * 1024 * 1024 };
  }

  setSystem(name: string, value: string, ttlMs = 0): void {
    const command = encodeSystemWrite({ compares: [], changes: [{ name, value, ttlMs }] });
    resultOf(this, this.leader, withAuthor(command, NODE_AUTHOR));
  }

  /** Creates a lease, a lock and a queue with this time to live, and returns their renewals. */
  holdFor(ttlMs: number): readonly Uint8Array[] {
    const name = `for ${ttlMs}`;
    resultOf(this, this.leader, encodeLease({ kind: "grant", lease: ttlMs, ttlMs }));
    const request = { kind: "lock-acquire", name, owner: "ana", ttlMs, waitMs: 0 } as const;
    const lock = resultOf(this, this.leader, encodeCoordination(request));
    assert(lock.kind === "lock");
    this.ask(this.leader, ["XADD", name, "*", "job", "1"], ["PEXPIRE", name, `${ttlMs}`]);
    const change = { does: "renew", receipts: [], visibilityMs: ttlMs } as const;
    const guard = { lock: { name, token: lock.token } };
    return [
      encodeLease({ kind: "renew", lease: ttlMs }),
      encodeCoordination({ kind: "lock-renew", name, token: lock.token, ttlMs }),
      encodeOperation({ kind: "change-queue", key: `for ${HOUR_MS}`, change }, guard),
      encodeOperation({ kind: "change-queue", key: name, change }, {}),
    ];
  }

  /** All machines sleep until the keys have expired. */
  sleep(): void {
    for (const node of this.nodes) node.wallClockErrorMs += 2 * TTL_MS;
  }

  transferWhileKeysExpire(): void {
    const { leader, follower } = this;
    this.until("the first keys expire", () => expiredAt(leader) > 0);
    this.run(5 * COMMIT_MS);
    const wish = { kind: "transfer", to: follower.id } as const;
    leader.replica.askMembers({ wish, isDryRun: false }, () => {});
    this.until("another node leads", () => follower.replica.raft.role === "leader");
  }

  answersTo(commands: readonly Uint8Array[], node = this.leader): readonly Answer[] {
    const answers = new Map<Uint8Array, Answer>();
    for (const command of commands) {
      node.replica.submit({ command, forward: true }, (outcome) => {
        assert(outcome.kind === "applied", JSON.stringify(outcome));
        answers.set(command, { result: outcome.result, hasPassed: expiredAt(node) < KEYS });
      });
    }
    this.until("all commands are answered", () => answers.size === commands.length);
    return commands.flatMap((command) => answers.get(command) ?? []);
  }
}

function expiredAt({ machine }: GuardedNode): number {
  return machine.reader.expiredCount;
}

function isRenewedAtOnce({ result, hasPassed }: Answer): boolean {
  return hasPassed && result.kind !== "refused";
}

test("Renewals pass after a transfer, and other requests wait", () => {
  const cluster = new ExpiringCluster();
  const renewals = cluster.holdFor(HOUR_MS);
  cluster.transferWhileKeysExpire();
  const read = cluster.send(cluster.follower, [["EXISTS", `${KEYS - 1}`]]);
  const write = cluster.send(cluster.leader, [["PEXPIRE", `${KEYS - 1}`, "1000"]]);
  assert.ok(cluster.answersTo(renewals).every(isRenewedAtOnce));
  assert.ok(cluster.answersTo(renewals, cluster.follower).every(isRenewedAtOnce));
  cluster.until("the others are answered", () => read.length + write.length === 2);
  assert.deepEqual([...read, ...write], [":0", ":0"]);
});

test("A renewal revives nothing whose time has run out, and holds up no other renewal", () => {
  const cluster = new ExpiringCluster();
  const inTime = cluster.holdFor(HOUR_MS);
  const late = cluster.holdFor(TTL_MS);
  cluster.sleep();
  const answers = cluster.answersTo([...late, ...inTime]);
  assert.ok(answers.slice(late.length).every(isRenewedAtOnce));
  assert.ok(answers.slice(0, late.length).every(({ hasPassed }) => !hasPassed));
  assert.deepEqual(
    answers.slice(0, 3).map(({ result }) => result.kind === "refused" && result.reason),
    ["no-such-lease", "lock-lost", "lock-lost"],
  );
});

test("A token that has expired renews nothing", () => {
  const cluster = new ExpiringCluster();
  const [renewal = assert.fail()] = cluster.holdFor(HOUR_MS);
  cluster.setSystem("token/1/aa", "{}", TTL_MS);
  cluster.setSystem("token/2/bb", "{}", HOUR_MS);
  cluster.setSystem(TOKENS_NEEDED, "1");
  cluster.sleep();
  const [expired, valid] = cluster.answersTo([withAuthor(renewal, 1), withAuthor(renewal, 2)]);
  assert.deepEqual(expired?.result, { kind: "refused", reason: "no-token", at: 0 });
  assert.ok(valid !== undefined && isRenewedAtOnce(valid));
});

test("The removal takes few commits, a bounded number of entries, and short slices", () => {
  const cluster = new ExpiringCluster();
  const { leader, follower, scheduler } = cluster;
  const applyShort = follower.machine.applyShort.bind(follower.machine);
  let largestSlice = 0;
  follower.machine.applyShort = (entries, answer) => {
    const before = expiredAt(follower);
    const count = applyShort(entries, answer);
    largestSlice = Math.max(largestSlice, expiredAt(follower) - before);
    return count;
  };
  const fromMs = scheduler.nowMs;
  const fromIndex = leader.replica.raft.lastIndex;
  cluster.sleep();
  cluster.until("all keys are removed", () => expiredAt(follower) === KEYS);
  const commits = (scheduler.nowMs - fromMs) / COMMIT_MS;
  assert.ok(commits < 15, `${commits} commits`);
  cluster.run(1_000);
  assert.ok(leader.replica.raft.lastIndex - fromIndex < KEYS / KEYS_PER_ENTRY + 40);
  assert.ok(largestSlice <= 3_000, `${largestSlice} keys`);
});

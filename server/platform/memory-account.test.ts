import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../raft/index.ts";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { type Holding, MemoryAccount, USES, type Use } from "./memory-account.ts";
import { Turns, WAIT_MS_MAX } from "./memory-turns.ts";
import { fill, heldUses } from "./testing/accounts.ts";

const MIB = 1024 * 1024;
const LIMITS = { bytes: 60 * MIB, reserveBytes: 60 * MIB, patienceMs: 10_000 };

function start(): { clock: ManualClock; account: MemoryAccount } {
  const clock = new ManualClock();
  return { clock, account: new MemoryAccount(clock, LIMITS) };
}

function slowClient(account: MemoryAccount, use: Use, mib: number): Holding {
  const holding = account.open(use).waitsForClient(() => holding.close());
  holding.add(mib * MIB);
  return holding;
}

function mibOf(holdings: readonly Holding[]): readonly number[] {
  return holdings.map(({ bytes }) => bytes / MIB);
}

test("One client alone fits at any size, with all its holdings", () => {
  const { account } = start();
  const command = slowClient(account, "redis-commands", 0);
  assert.ok(command.reserve(500 * MIB));
  assert.ok(command.sibling("redis-replies").reserve(500 * MIB));
  assert.equal(account.bytes, 1_000 * MIB);
  assert.equal(account.open("redis-commands").reserve(MIB), false);
});

test("A use keeps its share of the reserve while another use fills the account", () => {
  const { account } = start();
  fill(account, "redis-replies");
  const fits = [11, 6, 4, 1].map((mib) => account.open("http-bodies").reserve(mib * MIB));
  assert.deepEqual(fits, [false, true, true, false]);
});

test("Only stalled clients are shed for a request, the largest first", () => {
  const { clock, account } = start();
  const clients = [10, 20, 40].map((mib) => slowClient(account, "http-answers", mib));
  const [trickling, , reading] = clients;
  clock.advance(LIMITS.patienceMs / 2);
  assert.equal(account.hasRoom("http-answers", MIB), false);
  trickling?.progressed(MIB / 2);
  reading?.add(-MIB);
  clock.advance(LIMITS.patienceMs / 2);
  assert.ok(account.hasRoom("http-answers", MIB));
  assert.deepEqual(mibOf(clients), [10, 0, 39]);
  assert.equal(account.shedCountOf("http-answers"), 1);
});

test("The time that a client waits for the node does not count against its patience", () => {
  const { clock, account } = start();
  const client = slowClient(account, "http-answers", 10);
  clock.advance(LIMITS.patienceMs - 1);
  client.pausePatience();
  clock.advance(LIMITS.patienceMs);
  assert.equal(client.isStalled, false);
  client.resumePatience();
  assert.equal(client.isStalled, false);
  clock.advance(1);
  assert.equal(client.isStalled, true);
});

test("No client is shed if that would not make room", () => {
  const { clock, account } = start();
  const stalled = slowClient(account, "redis-commands", 5);
  fill(account, "redis-commands");
  clock.advance(LIMITS.patienceMs);
  assert.deepEqual([account.hasRoom("redis-commands", MIB), stalled.bytes], [false, 5 * MIB]);
});

test("An exhausted reserve sheds stalled clients, and then the largest", () => {
  const { clock, account } = start();
  const stalled = slowClient(account, "etcd-buffers", 10);
  clock.advance(LIMITS.patienceMs);
  const clients = [stalled, ...[70, 60, 55].map((mib) => slowClient(account, "etcd-buffers", mib))];
  assert.deepEqual(mibOf(clients), [0, 70, 60, 55]);
  clients.push(slowClient(account, "redis-messages", 10));
  assert.deepEqual(mibOf(clients), [0, 0, 60, 55, 10]);
});

test("Small healthy clients stay if their memory cannot end an overdraft", () => {
  const { account } = start();
  const clients = [1 / 8, 1].map((mib) => slowClient(account, "etcd-calls", mib));
  account.count("redis-pipelines", 130 * MIB);
  assert.deepEqual(mibOf(clients), [1 / 8, 0]);
});

test("Long-lived uses keep no request waiting, and never count as stalled", () => {
  const { clock, account } = start();
  const calls = slowClient(account, "etcd-calls", 70);
  clock.advance(LIMITS.patienceMs);
  assert.deepEqual([account.hasRoom("http-bodies", 50 * MIB), calls.isStalled], [true, false]);
});

test("Work that can pause leaves half of the account after a refusal", () => {
  const { clock, account } = start();
  const pipeline = account.open("redis-replies");
  pipeline.add(70 * MIB);
  assert.ok(pipeline.hasSpareRoom());
  assert.equal(account.hasRoom("http-bodies", 20 * MIB), false);
  pipeline.resize(30 * MIB);
  assert.deepEqual(
    [pipeline.hasSpareRoom(), account.hasRoom("http-bodies", 20 * MIB)],
    [false, true],
  );
  clock.advance(LIMITS.patienceMs);
  assert.ok(pipeline.hasSpareRoom());
});

test("A task that waits for room goes before new requests", () => {
  const { clock, account } = start();
  const other = fill(account, "redis-replies");
  let hasStarted = false;
  account.turns.take(
    "redis-replies",
    () => {
      hasStarted = true;
    },
    assert.fail,
  );
  other.close();
  assert.equal(account.hasRoom("redis-replies", 20 * MIB), false);
  clock.advance(10);
  assert.deepEqual([hasStarted, account.hasRoom("redis-replies", 20 * MIB)], [true, true]);
});

test("The next turn goes to the use that holds the least", () => {
  const { clock, account } = start();
  const slow = fill(account, "etcd-buffers");
  const started: Use[] = [];
  for (const use of ["etcd-buffers", "etcd-buffers", "redis-replies"] as const) {
    account.turns.take(use, () => started.push(use), assert.fail);
  }
  slow.add(-MIB);
  clock.advance(10);
  assert.equal(started[0], "redis-replies");
});

test("Tasks take turns in their order, and are refused if no room comes", () => {
  const clock = new ManualClock();
  const events: string[] = [];
  let hasRoom = true;
  const turns = new Turns(1, clock, { hasRoom: () => hasRoom, bytesOf: () => 0 });
  for (const name of "abc") {
    turns.take(
      "reads",
      () => events.push(name),
      () => events.push(`no ${name}`),
    );
  }
  turns.ended();
  hasRoom = false;
  turns.ended();
  assert.deepEqual(events, ["a", "b"]);
  clock.advance(WAIT_MS_MAX);
  assert.deepEqual([events, turns.isBlocked], [["a", "b", "no c"], false]);
});

test("Random clients stay within the bound, and return everything", (context) => {
  const seed = 1;
  context.diagnostic(`seed ${seed}`);
  const random = new SeededRandom(seed);
  const below = (count: number): number => Math.floor(random.next() * count);
  const { clock, account } = start();
  const open = (): Holding => slowClient(account, USES[below(USES.length)] ?? "http-bodies", 0);
  const clients = Array.from({ length: 30 }, open);
  for (let step = 0; step < 5_000; step += 1) {
    const at = below(clients.length);
    const client = clients[at] ?? assert.fail();
    const choice = below(8);
    if (choice < 3) client.reserve(below(20 * MIB));
    else if (choice < 5) client.add(below(20 * MIB));
    else if (choice === 5) client.add(-below(client.bytes));
    else if (choice === 6) clock.advance(below(2_000));
    else {
      client.close();
      clients[at] = open();
    }
    const sizes = clients.map(({ bytes }) => bytes);
    assert.equal(
      account.bytes,
      sizes.reduce((sum, bytes) => sum + bytes),
    );
    assert.ok(account.bytes - Math.max(...sizes) <= LIMITS.bytes + LIMITS.reserveBytes);
  }
  for (const client of clients) client.close();
  assert.deepEqual(heldUses(account), []);
});

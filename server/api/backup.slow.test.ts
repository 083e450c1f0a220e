/** Tests the pace of a backup in simulated time, on an event loop whose passes apply writes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as microtasksEnd } from "node:timers/promises";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { EngineStore } from "../kv/1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../kv/1-store/engines/index.ts";
import { openMemoryStore } from "../kv/1-store/memory/memory-store.ts";
import type { OpenStore } from "../kv/1-store/records/record-store.ts";
import { encodeOperation } from "../kv/2-commands/command/wide-command.ts";
import { ArchiveParser } from "../kv/5-machine/snapshot/archive.ts";
import { encodePut, KvStateMachine } from "../kv/index.ts";
import { SlicedWork } from "../platform/sliced-work.ts";
import { beginBackup } from "./backup.ts";
import { FakeGateway, LEADER } from "./http/testing/fake-gateway.ts";

const MIB = 2 ** 20;
/** A backup may pin 8 MiB. */
const SIZES = { bytesMax: 2 * MIB, revisionsMax: 1e9 };
const STATE_BYTES = 16 * MIB;
const PIECE_MS = 0.5;
const STORES: Readonly<Record<string, OpenStore>> = {
  memory: openMemoryStore,
  engine: (...parts) => new EngineStore(new SkipListEngine(), ...parts),
};

type Encode = (key: string, n: number) => Uint8Array;

function putOf(bytes: number): Encode {
  return (key, n) => encodePut({ key, value: Buffer.alloc(bytes, `${n} `), type: "text" });
}

const setField: Encode = (key, n) => {
  const elements = [{ name: "field", value: `${n}`.padEnd(10_000), score: 0 }];
  return encodeOperation(
    { kind: "set-elements", key, of: "hash", when: "always", than: "any", elements },
    {},
  );
};

interface Pass {
  readonly passMs: number;
  /** How much clients write in each pass. */
  readonly writtenBytes: number;
  /** How many pieces the client reads in each pass. */
  readonly piecesMax?: number;
  readonly firstPieceMs?: number;
}

const BUSY: Pass = { passMs: 20, writtenBytes: MIB / 2 };

class BusyNode {
  readonly gateway: FakeGateway;
  readonly #encode: Encode;
  readonly #keys: number;
  #writes = 0;

  constructor(
    openStore = openMemoryStore,
    encode = putOf(10_000),
    stateBytes = STATE_BYTES,
    stateRoomBytes = 0,
  ) {
    const history = { ageMsMax: 60_000, ...SIZES, endless: SIZES, stateRoomBytes };
    this.gateway = new FakeGateway(new KvStateMachine({ history, openStore }));
    this.gateway.isHolding = true;
    this.#encode = encode;
    this.#keys = Math.floor(stateBytes / encode("", 0).length);
    this.write(stateBytes + SIZES.bytesMax);
  }

  write(bytes: number): void {
    const { machine, clocks } = this.gateway;
    for (let left = bytes; left > 0; this.#writes += 1) {
      const command = this.#encode(`key ${this.#writes % this.#keys}`, this.#writes);
      left -= command.length;
      for (const each of [command, ...machine.wanted(clocks.clusterTime)]) {
        this.gateway.submit({ command: each, forward: true }, () => {});
      }
      this.gateway.release();
      machine.tidy();
    }
  }

  /** Returns the file, and the backup's share of the time and its most time in one pass. */
  async backUp({ passMs, writtenBytes, piecesMax = Infinity, firstPieceMs = PIECE_MS }: Pass) {
    const { gateway } = this;
    const clock = new ManualClock();
    const work = new SlicedWork(clock);
    const backup = beginBackup({ gateway, clock, version: "1" }, gateway.reader, "stale");
    const pieces: Buffer[] = [];
    const times: number[] = [];
    const client = { isDone: false, isFull: true, readUpTo: 0 };
    const create = (): void => {
      clock.nowMs += pieces.length === 0 ? firstPieceMs : PIECE_MS;
      const { done, value } = backup.pieces.next();
      if (done === true) client.isDone = true;
      else if (pieces.push(value) < client.readUpTo) backup.pace.schedule(work, create);
      else client.isFull = true;
    };
    while (!client.isDone) {
      this.write(writtenBytes);
      const fromMs = clock.nowMs + passMs;
      client.readUpTo = pieces.length + piecesMax;
      if (client.isFull) backup.pace.schedule(work, create);
      client.isFull = false;
      clock.advance(passMs);
      await microtasksEnd();
      clock.runSoon();
      await microtasksEnd();
      times.push(clock.nowMs - fromMs);
    }
    backup.release();
    const share = 1 - (times.length * passMs) / clock.nowMs;
    return { file: Buffer.concat(pieces), share, longestMs: Math.max(...times) };
  }
}

function hashOf(file: Buffer): KvStateMachine["hash"] {
  const machine = new KvStateMachine();
  const restore = machine.beginRestore();
  const parser = new ArchiveParser("the backup", (bytes) => restore.chunk(bytes));
  parser.feed(file);
  parser.end();
  restore.end();
  return machine.hash;
}

const WRITES = { values: putOf(10_000), "large values": putOf(100_000), elements: setField };

for (const [store, open] of Object.entries(STORES)) {
  for (const [what, encode] of Object.entries(WRITES)) {
    test(`a backup finishes while long passes overwrite ${what} (${store})`, async () => {
      const node = new BusyNode(open, encode);
      const { hash } = node.gateway.machine;
      const { file } = await node.backUp(BUSY);
      assert.deepEqual(hashOf(file), hash);
    });
  }

  test(`the old versions that a snapshot leaves do not end a later backup (${store})`, () => {
    const node = new BusyNode(open);
    const { machine } = node.gateway;
    const snapshot = machine.capture();
    node.write(STATE_BYTES);
    const held = machine.reader.capture();
    node.write(SIZES.bytesMax);
    snapshot.release();
    machine.tidy();
    assert.equal(held.givenUpFor, undefined);
  });
}

for (const [role, nodeId, pauses] of [
  ["leader", LEADER.id, 30],
  ["follower", LEADER.id + 1, 15],
] as const) {
  test(`a backup that will finish anyway gets just its share of a ${role}'s time`, async () => {
    const node = new BusyNode(openMemoryStore, putOf(1_000), 4 * MIB);
    node.gateway.statusOverrides = { nodeId };
    const { share } = await node.backUp({ passMs: 50, writtenBytes: 1 });
    assert.ok(share < 1 / pauses && share > 0.8 / pauses, `${share}`);
  });
}

test("a backup that is behind takes only the time that it needs", async () => {
  const { file, share } = await new BusyNode().backUp({ ...BUSY, writtenBytes: MIB / 10 });
  hashOf(file);
  assert.ok(share < 0.2, `${share}`);
});

test("a backup that is far behind still lets the event loop run", async () => {
  const { longestMs } = await new BusyNode().backUp({ ...BUSY, writtenBytes: 3 * MIB });
  assert.equal(longestMs, 50);
});

test("without writes, a backup never pauses, and keeps the passes short", async () => {
  const { share, longestMs } = await new BusyNode().backUp({ passMs: PIECE_MS, writtenBytes: 0 });
  assert.deepEqual({ share, longestMs }, { share: 0.5, longestMs: PIECE_MS });
});

test("the pause after a stalled piece ends when the backup falls behind", async () => {
  const pass = { ...BUSY, writtenBytes: MIB / 10, firstPieceMs: 500 };
  hashOf((await new BusyNode().backUp(pass)).file);
});

test("a backup of a large state may pin a quarter of that state", () => {
  const node = new BusyNode(openMemoryStore, WRITES.values, 64 * MIB);
  const held = node.gateway.reader.capture();
  node.write(12 * MIB);
  assert.equal(held.givenUpFor, undefined);
  node.write(6 * MIB);
  assert.match(held.givenUpFor ?? "", /only 17 MiB of old versions/u);
});

test("a client that reads no faster than others write needs the memory that the state leaves free", async () => {
  const pass = { passMs: 20, writtenBytes: MIB, piecesMax: 16 };
  const backUp = async (roomBytes: number): Promise<Buffer> =>
    (await new BusyNode(openMemoryStore, WRITES.values, STATE_BYTES, roomBytes).backUp(pass)).file;
  hashOf(await backUp(3 * STATE_BYTES));
  const cut = await backUp(STATE_BYTES);
  assert.throws(() => hashOf(cut), { message: /only 8 MiB of old versions/u });
});

test("a backup that nobody reads pins at most twice the state besides its usual room", () => {
  const node = new BusyNode(openMemoryStore, WRITES.values, STATE_BYTES, Number.POSITIVE_INFINITY);
  const held = node.gateway.reader.capture();
  node.write(3 * STATE_BYTES);
  assert.match(held.givenUpFor ?? "", /only 41 MiB of old versions/u);
});

test("a backup that uses its reserve does not end the readers that came later", () => {
  const node = new BusyNode(openMemoryStore, WRITES["large values"], STATE_BYTES, 3 * STATE_BYTES);
  const { reader, machine } = node.gateway;
  const backup = reader.capture();
  node.write(STATE_BYTES);
  const changes = reader.holdChanges(machine.revision);
  node.write(2 * SIZES.bytesMax);
  assert.deepEqual([backup.givenUpFor, changes.isReadable], [undefined, true]);
});

test("a slow client takes no more of the writers' time, and learns why its backup fails", async () => {
  const node = new BusyNode();
  const { file, share } = await node.backUp({ ...BUSY, piecesMax: 1 });
  assert.ok(share < 1 / 30, `${share}`);
  assert.throws(() => hashOf(file), {
    message: /^the backup is incomplete, .*: clients wrote too much while the backup was read/u,
  });
});

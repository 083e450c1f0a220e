import assert from "node:assert/strict";
import { request } from "node:http";
import { afterEach, test } from "node:test";
import type { Envelope } from "../../../../raft/index.ts";
import { ByteWriter } from "../../../../storage/index.ts";
import { encodeEnvelope } from "../encoding/peer-codec.ts";
import { BODY_TAG_BYTES, SealedBody } from "../security/seal.ts";
import { Hop } from "../testing/hop.ts";
import { connectedNodes, envelope, type LoopbackNode, memberAt } from "../testing/loopback.ts";
import { METADATA, MemorySnapshotSource, snapshotFile } from "../testing/memory-snapshots.ts";
import { provenCall } from "../testing/proven-call.ts";

const TIMEOUT = { timeout: 10_000 };
const MIB = 1024 * 1024;
const ANNOUNCEMENT: Envelope = envelope(1, 2, { kind: "install-snapshot", metadata: METADATA });
const open: LoopbackNode[] = [];
const hops: Hop[] = [];

afterEach(async () => {
  for (const node of open.splice(0)) await node.close();
  for (const hop of hops.splice(0)) await hop.close();
});

function aMoment(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

async function pair(): Promise<[LoopbackNode, LoopbackNode]> {
  const [first, second] = await connectedNodes(2);
  assert.ok(first !== undefined && second !== undefined);
  open.push(first, second);
  return [first, second];
}

async function sent(
  from: LoopbackNode,
  source: MemorySnapshotSource,
): Promise<boolean | undefined> {
  from.forget();
  from.transport.sendSnapshot(ANNOUNCEMENT, source);
  await from.until((event) => event.kind === "snapshot-sent");
  const event = from.events.find(({ kind }) => kind === "snapshot-sent");
  return event?.kind === "snapshot-sent" ? event.ok : undefined;
}

test("a snapshot arrives byte for byte, with its envelope", TIMEOUT, async () => {
  const [first, second] = await pair();
  const file = snapshotFile(3_000_001);
  const source = new MemorySnapshotSource(file);
  assert.equal(await sent(first, source), true);
  assert.deepEqual(second.snapshots.files, [file]);
  assert.equal(source.closed, 1);
  const received = second.events.flatMap((event) =>
    event.kind === "snapshot-received" ? [event.received.byteLength] : [],
  );
  assert.deepEqual(received, [file.length]);
});

for (const [link, pieceMs, piecesMiB] of [
  ["fast", 0, [1, 4, 1]],
  ["long", 100, [1, 4, 1]],
  ["thin", 1_000, [1, 1, 1, 1, 1, 1]],
] as const) {
  test(`A ${link} link gets pieces of up to ${piecesMiB[1]} MiB`, TIMEOUT, async ({ mock }) => {
    const [first, second] = await pair();
    const fromMs = first.clock.now();
    mock.method(first.clock, "now", () => fromMs + pieceMs * second.snapshots.writes.length);
    assert.equal(await sent(first, new MemorySnapshotSource(snapshotFile(6 * MIB))), true);
    assert.deepEqual(
      second.snapshots.writes.map((bytes) => bytes / MIB),
      piecesMiB,
    );
  });
}

test("A write that fails ends the transfer, also if it is the last one", TIMEOUT, async () => {
  for (const failingWrite of [1, 2]) {
    const [first, second] = await pair();
    second.snapshots.failingWrite = failingWrite;
    assert.equal(await sent(first, new MemorySnapshotSource(snapshotFile(2 * MIB))), false);
    const { writes, aborted, files } = second.snapshots;
    assert.deepEqual([writes.length, aborted, files], [failingWrite, 1, []]);
  }
});

test("a damaged snapshot is refused and not handed on", TIMEOUT, async () => {
  const [first, second] = await pair();
  const file = snapshotFile(200_000);
  file[100_000] = 8;
  assert.equal(await sent(first, new MemorySnapshotSource(file)), false);
  assert.deepEqual(second.snapshots.files, []);
  assert.equal(second.events.filter((event) => event.kind === "snapshot-received").length, 0);
});

test("a snapshot that is not the one announced is discarded", TIMEOUT, async () => {
  const [first, second] = await pair();
  second.snapshots.found = { ...METADATA, index: METADATA.index - 1 };
  assert.equal(await sent(first, new MemorySnapshotSource(snapshotFile(1_000))), false);
  assert.equal(second.snapshots.discarded, 1);
  assert.equal(second.events.filter((event) => event.kind === "snapshot-received").length, 0);
});

test("a source that fails on the way leaves nothing behind", TIMEOUT, async () => {
  const [first, second] = await pair();
  const source = new MemorySnapshotSource(snapshotFile(3_000_000), 1_500_000);
  assert.equal(await sent(first, source), false);
  assert.equal(source.closed, 1);
  assert.equal(second.snapshots.writtenBytes, 1024 * 1024, "one piece");
  for (let ticks = 0; ticks <= 60; ticks += 1) second.clock.tick();
  assert.equal(second.snapshots.aborted, 1);
  assert.deepEqual(second.snapshots.files, []);
});

test("a snapshot for somebody without a link is reported as not sent", TIMEOUT, async () => {
  const [first] = await pair();
  const source = new MemorySnapshotSource(snapshotFile(1_000));
  first.forget();
  first.transport.sendSnapshot({ ...ANNOUNCEMENT, to: 9 }, source);
  await first.until((event) => event.kind === "snapshot-sent" && event.to === 9 && !event.ok);
  assert.equal(source.closed, 1);
});

test("a second snapshot to the same member waits its turn: it is refused", TIMEOUT, async () => {
  const [first, second] = await pair();
  const source = new MemorySnapshotSource(snapshotFile(500_000));
  first.transport.sendSnapshot(ANNOUNCEMENT, source);
  assert.equal(await sent(first, new MemorySnapshotSource(snapshotFile(1_000))), false);
  await first.until((event) => event.kind === "snapshot-sent" && event.ok);
  assert.equal(second.snapshots.files.length, 1);
});

test("a snapshot to a member that moves or leaves is reported as not sent", TIMEOUT, async () => {
  const [first, second] = await pair();
  const source = new MemorySnapshotSource(snapshotFile(20_000_000));
  first.transport.sendSnapshot(ANNOUNCEMENT, source);
  while (second.snapshots.opened === 0) await aMoment();
  first.transport.setMembers([first.member]);
  await first.until((event) => event.kind === "snapshot-sent" && event.to === 2 && !event.ok);
  assert.equal(source.closed, 1);
});

test("a follower without room is asked, and sent nothing", TIMEOUT, async () => {
  const [first, second] = await pair();
  second.snapshots.roomBytes = 1_000_000;
  assert.equal(await sent(first, new MemorySnapshotSource(snapshotFile(2_000_000))), false);
  assert.equal(second.snapshots.writtenBytes, 0);
  assert.equal(await sent(first, new MemorySnapshotSource(snapshotFile(900_000))), true);
});

test("a transfer goes on where its connection was cut", TIMEOUT, async () => {
  const [first, second] = await pair();
  const hop = await Hop.to(second.port);
  hops.push(hop);
  first.transport.setMembers([first.member, memberAt(2, hop.port)]);
  const file = snapshotFile(20_000_000);
  first.forget();
  first.transport.sendSnapshot(ANNOUNCEMENT, new MemorySnapshotSource(file));
  while (second.snapshots.writtenBytes < 5_000_000) await aMoment();
  hop.cut();
  await first.until(({ kind }) => kind === "down");
  for (let ticks = 0; ticks < 50; ticks += 1) {
    await aMoment();
    first.clock.tick();
  }
  await first.until((event) => event.kind === "snapshot-sent" && event.ok);
  assert.deepEqual(second.snapshots.files, [file]);
  assert.equal(second.snapshots.writtenBytes, file.length, "no byte was written twice");
  assert.ok(Math.max(...second.snapshots.writes.slice(-8)) <= MIB, "the later pieces are small");
});

test("The receiver reports its progress until the snapshot is whole", TIMEOUT, async () => {
  const [first, second] = await pair();
  const file = snapshotFile(20_000_000);
  first.transport.sendSnapshot(ANNOUNCEMENT, new MemorySnapshotSource(file));
  while ((second.transport.snapshotProgress?.receivedBytes ?? 0) < 5_000_000) await aMoment();
  const progress = second.transport.snapshotProgress;
  assert.deepEqual([progress?.from, progress?.fileBytes], [1, file.length]);
  for (let ticks = 0; ticks < 10; ticks += 1) second.clock.tick();
  const notices = second.events.flatMap((event) =>
    event.kind === "notice" && event.notice.kind === "receiving" ? [event.notice] : [],
  );
  assert.deepEqual(notices, [{ kind: "receiving", ...progress }]);
  await first.until((event) => event.kind === "snapshot-sent" && event.ok);
  assert.equal(second.transport.snapshotProgress, undefined);
});

test("a transfer that a later term goes on with arrives in that term", TIMEOUT, async () => {
  const [first, second] = await pair();
  const file = snapshotFile(20_000_000);
  first.transport.sendSnapshot(ANNOUNCEMENT, new MemorySnapshotSource(file));
  while (second.snapshots.writtenBytes < 5_000_000) await aMoment();
  first.transport.setMembers([first.member]);
  await first.until(({ kind }) => kind === "snapshot-sent");
  first.forget();
  first.transport.setMembers([first.member, second.member]);
  await first.untilUp(2);
  const term = ANNOUNCEMENT.term + 1;
  first.transport.sendSnapshot({ ...ANNOUNCEMENT, term }, new MemorySnapshotSource(file));
  await first.until((event) => event.kind === "snapshot-sent" && event.ok);
  assert.equal(second.snapshots.writtenBytes, file.length, "no byte was written twice");
  const terms = second.events.flatMap((event) =>
    event.kind === "snapshot-received" ? [event.envelope.term] : [],
  );
  assert.deepEqual(terms, [term]);
});

test("the snapshot of a newer leader takes the place of an older one's", TIMEOUT, async () => {
  const [first, second, third] = await connectedNodes(3);
  assert.ok(first !== undefined && second !== undefined && third !== undefined);
  open.push(first, second, third);
  first.transport.sendSnapshot(ANNOUNCEMENT, new MemorySnapshotSource(snapshotFile(20_000_000)));
  while (second.snapshots.opened === 0) await aMoment();
  const file = snapshotFile(1_000);
  const send = async (term: number) => {
    third.forget();
    const message = { ...ANNOUNCEMENT, from: 3, term };
    third.transport.sendSnapshot(message, new MemorySnapshotSource(file));
    await third.until((event) => event.kind === "snapshot-sent");
    return third.events.some((event) => event.kind === "snapshot-sent" && event.ok);
  };
  assert.equal(await send(ANNOUNCEMENT.term), false, "one at a time");
  assert.equal(await send(ANNOUNCEMENT.term + 1), true);
  assert.deepEqual(second.snapshots.files, [file]);
});

test("closing while a snapshot is on its way ends it on both sides", TIMEOUT, async () => {
  const [first, second] = await pair();
  const source = new MemorySnapshotSource(snapshotFile(20_000_000));
  first.transport.sendSnapshot(ANNOUNCEMENT, source);
  while (second.snapshots.opened === 0) await aMoment();
  await first.close();
  assert.equal(second.snapshots.aborted, 0, "the sender may come back");
  for (let ticks = 0; ticks <= 60; ticks += 1) second.clock.tick();
  assert.equal(second.snapshots.aborted, 1);
  assert.equal(source.closed, 1);
});

test("a body that does not begin with the envelope of its sender is refused", TIMEOUT, async () => {
  const [, second] = await pair();
  const heartbeat = envelope(1, 2, { kind: "heartbeat", commitIndex: 0, readRound: 0, time: 0 });
  assert.equal(await posted(second, framed(heartbeat)), 400);
  assert.equal(await posted(second, framed({ ...ANNOUNCEMENT, from: 3 })), 400);
  assert.equal(await posted(second, framed(ANNOUNCEMENT).subarray(0, 20)), 400);
  assert.equal(await posted(second, Buffer.alloc(100, 0xff)), 400);
  assert.equal(second.snapshots.opened, 0);
});

function framed(message: Envelope): Buffer {
  const writer = new ByteWriter();
  encodeEnvelope(writer, message);
  return Buffer.from(writer.take());
}

async function posted(to: LoopbackNode, contents: Buffer): Promise<number | undefined> {
  const line = { method: "POST", path: "/raft/snapshot" } as const;
  const { headers, keys } = await provenCall(to.port, line);
  return await new Promise((resolve, reject) => {
    const sending = request({ port: to.port, ...line, headers }, (answer) => {
      answer.resume();
      resolve(answer.statusCode);
    });
    sending.on("error", reject);
    sending.setHeader("content-length", contents.length + BODY_TAG_BYTES);
    const write = (bytes: Uint8Array): void => void sending.write(bytes);
    const body = new SealedBody({ write, end: () => sending.end() }, keys.fromCaller);
    body.write(contents);
    body.end();
  });
}

import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCompaction, encodeTransaction } from "../../kv/2-commands/command/wide-command.ts";
import { encodeDelete, encodePut, KvStateMachine } from "../../kv/index.ts";
import { LogWriter } from "../../kv/testing/entries.ts";
import { HISTORY_LEVEL } from "../../kv/testing/levels.ts";
import { heldUses } from "../../platform/testing/accounts.ts";
import { EVENT_FORMAT, EventStream, type Interest, type Start, type Wanted } from "./index.ts";
import { Listener } from "./testing/listener.ts";
import { WatchedNode } from "./testing/watched-node.ts";

const NOW: Start = { kind: "now" };

function wantedOf(interest: Partial<Interest>, more: Partial<Wanted> = {}): Wanted {
  const all = { keys: [], prefixes: [], spans: [], ...interest };
  return { interest: all, types: "all", previous: false, format: Listener.format, ...more };
}

function listen(node: WatchedNode, wanted: Wanted, start = NOW, isSlow = false): Listener {
  const listener = new Listener();
  listener.isSlow = isSlow;
  listener.watcher = node.hub.join(wanted, start, listener, () => true);
  node.settle();
  return listener;
}

function put(node: WatchedNode, key: string, value = "v"): void {
  node.apply(encodePut({ key, value: Buffer.from(value), type: "text" }));
}

function keysHeard(listener: Listener): readonly string[] {
  return listener.messages.flatMap(({ changes }) => changes.map(({ key }) => key));
}

test("each hears of what it watches: by key, prefix and range, and of nothing twice", () => {
  const node = new WatchedNode();
  const byKey = listen(node, wantedOf({ keys: ["b"] }));
  const byPrefix = listen(node, wantedOf({ prefixes: ["a/"] }));
  const bySpan = listen(node, wantedOf({ spans: [{ start: "a/2", end: "c" }] }));
  const severalWays = listen(
    node,
    wantedOf({ keys: ["b"], prefixes: ["", "b"], spans: [{ start: "", end: undefined }] }),
  );
  for (const key of ["a", "a/1", "a/2", "b", "b1", "c"]) put(node, key);
  node.settle();
  assert.deepEqual(keysHeard(byKey), ["b"]);
  assert.deepEqual(keysHeard(byPrefix), ["a/1", "a/2"]);
  assert.deepEqual(keysHeard(bySpan), ["a/2", "b", "b1"]);
  assert.deepEqual(keysHeard(severalWays), ["a", "a/1", "a/2", "b", "b1", "c"]);
});

test("a change says what it did, and what was there before if that is wanted", () => {
  const node = new WatchedNode();
  const plain = listen(node, wantedOf({ keys: ["k"] }));
  const full = listen(node, wantedOf({ keys: ["k"] }, { previous: true }));
  const deletions = listen(node, wantedOf({ keys: ["k"] }, { types: "delete" }));
  put(node, "k", "1");
  put(node, "k", "2".repeat(70_000));
  put(node, "k", "3");
  node.apply(encodeDelete({ key: "k" }));
  node.settle();
  assert.deepEqual(
    full.messages.map(({ changes: [change] }) => [
      change?.type,
      change?.previous?.value ?? change?.omitted,
    ]),
    [
      ["put", undefined],
      ["put", "1"],
      ["put", "previous"],
      ["delete", "3"],
    ],
  );
  assert.equal(plain.messages.length, 4);
  assert(plain.messages.every(({ changes: [change] }) => change?.previous === undefined));
  assert.deepEqual(
    deletions.messages.map(({ revision, changes }) => [revision, changes[0]?.cause]),
    [[4, "write"]],
  );
});

/** Writes many keys at one revision. */
function putTogether(node: WatchedNode, count: number, value: string): void {
  const common = { condition: { kind: "none" }, expiry: { kind: "none" } } as const;
  const whenMet = Array.from({ length: count }, (_, n) => {
    const key = `k${String(n).padStart(4, "0")}`;
    return { ...common, kind: "put", key, value, type: "text", wantPrevious: false } as const;
  });
  node.apply(encodeTransaction({ compares: [], whenMet, otherwise: [] }, {}));
}

test("a transaction is one message, however many keys it changes", () => {
  const node = new WatchedNode();
  const live = listen(node, wantedOf({ prefixes: ["k"] }));
  putTogether(node, 1_000, "v");
  putTogether(node, 1_000, "w");
  node.settle();
  const start = { kind: "after", revision: 0, orSnapshot: false } as const;
  const late = listen(node, wantedOf({ prefixes: ["k"], keys: ["z"] }), start);
  for (const { messages } of [live, late]) {
    assert.deepEqual(
      messages.map(({ revision, changes, part }) => [revision, changes.length, part]),
      [
        [1, 1_000, undefined],
        [2, 1_000, undefined],
      ],
    );
  }
});

test("a revision of megabytes comes in parts, of which the last one completes it", () => {
  const node = new WatchedNode();
  const live = listen(node, wantedOf({ prefixes: ["k"] }));
  putTogether(node, 30, "v".repeat(100_000));
  put(node, "k");
  node.settle();
  const start = { kind: "after", revision: 0, orSnapshot: false } as const;
  const late = listen(node, wantedOf({ prefixes: ["k"], keys: ["z"] }), start);
  for (const { messages } of [live, late]) {
    assert.deepEqual(
      messages.map(({ revision, part, last, changes }) => [revision, part, last, changes.length]),
      [
        [1, 1, false, 10],
        [1, 2, false, 10],
        [1, 3, true, 10],
        [2, undefined, undefined, 1],
      ],
    );
  }
});

test("a slow watcher that has a part of a revision gets the rest after a compaction", () => {
  const node = new WatchedNode();
  putTogether(node, 30, "v".repeat(100_000));
  put(node, "k");
  const start = { kind: "after", revision: 0, orSnapshot: false } as const;
  const [slow, slower] = [1, 2].map(() => listen(node, wantedOf({ prefixes: ["k"] }), start, true));
  assert(slow !== undefined && slower?.watcher !== undefined);
  assert.equal(slow.messages.length, 1);
  node.apply(encodeCompaction(2));
  while (slow.unsentBytes > 0) {
    node.machine.tidy();
    slow.drain();
    node.settle();
  }
  assert.deepEqual(
    slow.messages.slice(0, 3).map(({ last, changes }) => [last, changes.length]),
    [false, false, true].map((last) => [last, 10]),
  );
  putTogether(node, 30, "w");
  node.apply(encodeCompaction(3));
  node.settle();
  node.machine.tidy();
  assert.ok(node.machine.memoryBytes > 3_000_000, "the revision is held for the other watcher");
  node.hub.leave(slower.watcher);
  node.hub.leave(slow.watcher ?? assert.fail());
  node.machine.tidy();
  assert.ok(node.machine.memoryBytes < 3_000_000, "nothing is held any more");
});

test("a watch goes on behind a revision, whatever happened since", () => {
  const node = new WatchedNode();
  for (let n = 1; n <= 2_000; n += 1) put(node, `k${n % 7}`, String(n));
  const start = { kind: "after", revision: 100, orSnapshot: false } as const;
  const listener = listen(node, wantedOf({ keys: ["k3"] }), start);
  const revisions = listener.messages.map(({ revision }) => revision);
  assert.deepEqual(
    revisions,
    Array.from({ length: 2_000 }, (_, n) => n + 1).filter((n) => n > 100 && n % 7 === 3),
  );
  assert.deepEqual(listener.said, ["synced"]);
  assert.equal(listener.revision, 2_000);
});

test("who takes nothing is told nothing, and goes on where it was", () => {
  const node = new WatchedNode();
  const fast = listen(node, wantedOf({ prefixes: ["k"] }));
  const slow = listen(node, wantedOf({ prefixes: ["k"] }), NOW, true);
  assert.deepEqual(slow.said, ["synced"]);
  for (let n = 1; n <= 1_000; n += 1) {
    put(node, `k${n}`);
    node.settle();
  }
  assert.equal(fast.messages.length, 1_000);
  assert.equal(slow.messages.length, 0);
  slow.isSlow = false;
  slow.drain();
  node.settle();
  assert.deepEqual(slow.messages, fast.messages);
});

test("a slow watcher is disconnected when all of them exhaust the reserve", () => {
  const node = new WatchedNode({ tailBytes: 1_000_000, unsentBytes: 25_000 });
  const listeners = [1, 2, 3, 4].map(() => listen(node, wantedOf({ prefixes: [""] })));
  for (const listener of listeners) listener.isSlow = true;
  put(node, "k", "v".repeat(9_900));
  node.settle();
  assert.deepEqual(
    listeners.map(({ hasEnded }) => hasEnded),
    [true, false, false, false],
  );
  for (const listener of listeners) listener.drain();
  assert.deepEqual(heldUses(node.memory), []);
});

const FROM_START: Start = { kind: "after", revision: 0, orSnapshot: false };

/** Ten slow watchers that catch up on a change that fills the account. */
function catchingUp(start: Start): { node: WatchedNode; listeners: readonly Listener[] } {
  const node = new WatchedNode({ tailBytes: 1_000_000, unsentBytes: 15_000 });
  put(node, "k", "v".repeat(9_900));
  const wanted = wantedOf({ keys: ["k"] });
  return { node, listeners: Array.from({ length: 10 }, () => listen(node, wanted, start, true)) };
}

function hasChange({ messages, present }: Listener): boolean {
  return messages.length + present.length === 1;
}

for (const start of [{ kind: "snapshot" }, FROM_START] as const) {
  test(`watchers that catch up take turns with large messages (${start.kind})`, () => {
    const { node, listeners } = catchingUp(start);
    for (const [at, listener] of listeners.entries()) {
      assert.equal(listeners.filter(hasChange).length, at + 1);
      listener.drain();
      node.settle();
    }
    assert.equal(node.hub.size, 10);
  });
}

test("a stalled watcher is disconnected when other watchers wait for its memory", () => {
  const { node, listeners } = catchingUp(FROM_START);
  for (const listener of listeners.slice(1)) listener.isSlow = false;
  node.clock.advance(9_000);
  node.settle();
  assert.deepEqual([node.hub.size, listeners[1]?.said], [10, ["idle"]]);
  node.clock.advance(1_000);
  node.settle();
  assert.deepEqual([node.hub.size, listeners[0]?.said], [9, ["aborted"]]);
  assert.ok(listeners.every(hasChange));
});

const LARGE = "v".repeat(1_000_000);

function hasLargeChange(text: string): boolean {
  return text.split('"').includes(LARGE) && text.endsWith("]}\n\n");
}

/** Returns streams whose sockets take one write at a time, after a change of a megabyte. */
function streamsBehindLargeChange(node: WatchedNode, count: number, areDistinct = false) {
  const streams = Array.from({ length: count }, (_, at) => {
    const keys = areDistinct ? [`own/${at}`] : [];
    const wanted = wantedOf({ keys, prefixes: [""] }, { format: EVENT_FORMAT });
    const sink = {
      text: "",
      unsentBytes: 0,
      hasEnded: false,
      write(bytes: Uint8Array): boolean {
        sink.text += bytes;
        sink.unsentBytes = bytes.length;
        return bytes.length < 1_000;
      },
      end(): void {
        sink.hasEnded = true;
      },
    };
    const events = new EventStream(sink);
    return { sink, events, watcher: node.hub.join(wanted, NOW, events, () => true) };
  });
  node.settle();
  put(node, "k", LARGE);
  node.settle();
  return streams;
}

test("a large revision counts once for all its watchers, whose sockets get it in pieces", () => {
  const node = new WatchedNode({ tailBytes: 1_000_000, unsentBytes: 3_000_000 });
  for (const _ of [1, 2, 3]) {
    for (const { sink, events, watcher } of streamsBehindLargeChange(node, 12)) {
      assert.deepEqual([sink.hasEnded, sink.unsentBytes < 100_000], [false, true]);
      while (!events.writeRest());
      assert.ok(hasLargeChange(sink.text));
      node.hub.leave(watcher);
    }
  }
});

test("a large value is encoded once for watchers with different queries", () => {
  const node = new WatchedNode({ tailBytes: 1_000_000, unsentBytes: 3_000_000 });
  const streams = streamsBehindLargeChange(node, 12, true);
  assert.ok(node.memory.bytes < 2 * LARGE.length, `${node.memory.bytes} bytes`);
  for (const { sink, events } of streams) {
    assert.equal(sink.hasEnded, false);
    while (!events.writeRest());
    assert.ok(hasLargeChange(sink.text));
  }
});

test("large and small JSON values lose their line ends only in an event stream", () => {
  const node = new WatchedNode();
  const values = ['{\n"a": 1}', `[\r\n"${"é".repeat(100_000)}"\n]`];
  const heard = (format: Wanted["format"], start: Start): Buffer[] => {
    const written: Buffer[] = [];
    const write = (bytes: Uint8Array): boolean => written.push(Buffer.from(bytes)) > 0;
    const wanted = wantedOf({ prefixes: [""] }, { format, previous: true });
    node.hub.join(wanted, start, new EventStream({ write, end() {}, unsentBytes: 0 }), () => true);
    node.settle();
    return written;
  };
  const formats = [EVENT_FORMAT, Listener.format];
  const live = formats.map((format) => heard(format, NOW));
  for (const value of [...values, ...values]) {
    node.apply(encodePut({ key: `k${value.length}`, value: Buffer.from(value), type: "json" }));
  }
  node.settle();
  const starts: Start[] = [{ kind: "snapshot" }, { kind: "after", revision: 0, orSnapshot: false }];
  for (const pair of [live, ...starts.map((start) => formats.map((one) => heard(one, start)))]) {
    const [events, polled] = pair.map((written) => Buffer.concat(written).toString());
    for (const value of values) {
      assert.ok(polled?.includes(`"value":${value},"valueType":"json"`));
      assert.ok(events?.includes(`"value":${value.replace(/[\r\n]+/gu, " ")},"valueType":"json"`));
      assert.equal(events?.includes(value), false);
    }
  }
});

test("one watcher gets a revision that is larger than the account", () => {
  const node = new WatchedNode({ tailBytes: 1_000_000, unsentBytes: 500_000 });
  const [stream] = streamsBehindLargeChange(node, 1);
  assert.ok(stream !== undefined && !stream.sink.hasEnded);
  while (!stream.events.writeRest());
  assert.ok(hasLargeChange(stream.sink.text));
  node.hub.leave(stream.watcher);
  assert.deepEqual(heldUses(node.memory), []);
});

test("a snapshot comes first, and what is written meanwhile behind it", () => {
  const node = new WatchedNode();
  for (let n = 0; n < 1_000; n += 1) put(node, `k${String(n).padStart(4, "0")}`);
  const listener = new Listener();
  listener.isSlow = true;
  listener.watcher = node.hub.join(
    wantedOf({ prefixes: ["k"] }),
    { kind: "snapshot" },
    listener,
    () => true,
  );
  node.settle();
  put(node, "k0000", "late");
  while (listener.unsentBytes > 0) {
    listener.drain();
    node.settle();
  }
  const records = listener.present.flatMap(({ changes }) => changes);
  assert.equal(records.length, 1_000);
  assert(records.every(({ value }) => value === "v"));
  assert.deepEqual(
    listener.messages.map(({ revision, changes }) => [revision, changes[0]?.value]),
    [[1_001, "late"]],
  );
});

test("below what history knows a watch ends, or begins anew with a snapshot", () => {
  // Below the feature level for history, a state has none.
  const source = new KvStateMachine();
  const log = new LogWriter(source);
  for (let n = 1; n <= 10; n += 1) {
    log.apply(encodePut({ key: `k${n}`, value: Buffer.from("v"), type: "text" }));
  }
  const node = new WatchedNode();
  const live = listen(node, wantedOf({ keys: ["k1"] }));
  node.restore(source);
  node.settle();
  node.log.raiseLevel(HISTORY_LEVEL);
  assert.deepEqual(live.said, ["synced", "compacted 10, the end"]);
  assert(live.hasEnded);
  const wanted = wantedOf({ keys: ["k1", "k2"] });
  const ended = listen(node, wanted, { kind: "after", revision: 9, orSnapshot: false });
  assert.deepEqual([ended.said, ended.hasEnded], [["compacted 10, the end"], true]);
  const anew = listen(node, wanted, { kind: "after", revision: 9, orSnapshot: true });
  assert.deepEqual([anew.said, anew.hasEnded], [["compacted 10", "reset", "synced"], false]);
  assert.deepEqual(
    anew.present.flatMap(({ changes }) => changes.map(({ key }) => key)),
    ["k1", "k2"],
  );
});

test("a compaction of the newest changes ends no watch that waits for them", () => {
  const node = new WatchedNode();
  const listener = listen(node, wantedOf({ prefixes: ["k"] }, { previous: true }));
  for (let n = 1; n <= 2_000; n += 1) put(node, "k", `${n}`);
  node.apply(encodeCompaction(2_000));
  put(node, "k", "last");
  node.settle();
  assert.deepEqual(
    listener.messages.map(({ revision, changes: [change] }) => [revision, change?.previous?.value]),
    Array.from({ length: 2_001 }, (_, n) => [n + 1, n === 0 ? undefined : `${n}`]),
  );
  assert.deepEqual(listener.said, ["synced"]);
});

test("changes that were compacted before a snapshot came are missing, and a watch says so", () => {
  const other = new WatchedNode();
  for (let n = 1; n <= 10; n += 1) put(other, "k", `${n}`);
  other.apply(encodeCompaction(8));
  const node = new WatchedNode();
  const listener = listen(node, wantedOf({ keys: ["k"] }));
  put(node, "k", "1");
  node.restore(other.machine);
  node.settle();
  assert.deepEqual([listener.said, listener.hasEnded], [["synced", "compacted 8, the end"], true]);
});

test("a watcher of a state that was given up is told that it may have missed something", () => {
  const truth = new WatchedNode();
  put(truth, "k", "right");
  const node = new WatchedNode();
  const listener = listen(node, wantedOf({ keys: ["k"] }));
  for (const value of ["right", "wrong", "wrong"]) put(node, "k", value);
  node.settle();
  node.restore(truth.machine);
  node.settle();
  assert.deepEqual([listener.said, listener.hasEnded], [["synced", "compacted 0, the end"], true]);
});

test("a revision that the cluster has not reached was another cluster's", () => {
  const node = new WatchedNode();
  put(node, "k");
  const start = { kind: "after", revision: 7, orSnapshot: false } as const;
  assert(listen(node, wantedOf({ keys: ["k"] }), start).hasEnded);
});

test("a watch from the revision to come waits for it, and shows what comes behind it", () => {
  const node = new WatchedNode();
  put(node, "k", "1");
  const start = { kind: "after", revision: 2, orSnapshot: false } as const;
  const listener = listen(node, wantedOf({ keys: ["k"] }), start);
  node.settle();
  assert.deepEqual([listener.said, listener.hasEnded], [["synced"], false]);
  for (const value of ["2", "3", "4"]) put(node, "k", value);
  node.settle();
  const seen = listener.messages.map(({ revision, changes }) => [revision, changes[0]?.value]);
  assert.deepEqual(seen, [
    [3, "3"],
    [4, "4"],
  ]);
  assert(!listener.hasEnded);
});

test("silence is broken every ten seconds, and a quiet watch resumes from there", () => {
  const node = new WatchedNode();
  const quiet = listen(node, wantedOf({ keys: ["quiet"] }));
  for (let second = 0; second < 30; second += 1) {
    put(node, "other");
    node.clock.advance(1_000);
    node.settle();
  }
  assert.deepEqual(quiet.said, ["synced", "progress", "progress", "progress"]);
  assert(quiet.revision >= 27);
  node.hasLeader = false;
  node.clock.advance(10_000);
  node.settle();
  assert.equal(quiet.said.at(-1), "progress without a leader");
});

test("a watch waits for the node to be able to read, and ends when it never will", () => {
  const node = new WatchedNode();
  node.refusal = { kind: "refused", reason: "no-leader", leader: undefined };
  const listener = listen(node, wantedOf({ prefixes: [""] }));
  for (let second = 0; second < 12; second += 1) {
    node.clock.advance(1_000);
    node.settle();
  }
  assert.deepEqual(listener.said, ["idle"]);
  node.refusal = undefined;
  node.clock.advance(1_000);
  node.settle();
  put(node, "k");
  node.settle();
  assert.deepEqual([listener.said, keysHeard(listener)], [["idle", "synced"], ["k"]]);
  node.refusal = { kind: "refused", reason: "fenced", leader: undefined };
  put(node, "wrong");
  node.settle();
  assert.deepEqual([listener.hasEnded, keysHeard(listener)], [true, ["k"]]);
  assert.equal(node.hub.size, 0);
});

test("a watcher that blocks while it is due gets nothing until it has drained", () => {
  const node = new WatchedNode();
  const listener = listen(node, wantedOf({ prefixes: [""] }));
  listener.isSlow = true;
  node.refusal = { kind: "refused", reason: "no-leader", leader: undefined };
  node.clock.advance(10_000);
  node.settle();
  assert.deepEqual(listener.said, ["synced", "idle"]);
  node.refusal = undefined;
  put(node, "k");
  node.settle();
  assert.deepEqual(keysHeard(listener), []);
  listener.drain();
  node.settle();
  assert.deepEqual(keysHeard(listener), ["k"]);
});

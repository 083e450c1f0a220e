/** What watches of large values cost the node, and the other watchers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCompaction, encodeTransaction } from "../../kv/2-commands/command/wide-command.ts";
import { fill, heldUses } from "../../platform/testing/accounts.ts";
import { type Format, PART_LENGTH_MAX } from "./format.ts";
import { EVENT_FORMAT, EventStream, POLL_FORMAT, type Start } from "./index.ts";
import { Listener } from "./testing/listener.ts";
import { WatchedNode } from "./testing/watched-node.ts";

const NOW: Start = { kind: "now" };
const LONG = JSON.stringify("v".repeat(PART_LENGTH_MAX));
const PLAIN = { condition: { kind: "none" }, expiry: { kind: "none" } } as const;

function open(unsentBytes = 100 * LONG.length): WatchedNode {
  return new WatchedNode({ tailBytes: 100_000, unsentBytes });
}

/** Writes the keys at one revision. */
function put(node: WatchedNode, keys: string, value: string, type: "json" | "text" = "json"): void {
  const whenMet = [...keys].map(
    (key) => ({ ...PLAIN, kind: "put", key, value, type, wantPrevious: false }) as const,
  );
  node.apply(encodeTransaction({ compares: [], whenMet, otherwise: [] }, {}));
}

function wantedOf(format: Format, prefix = "") {
  const interest = { keys: [], prefixes: [prefix], spans: [] };
  return { interest, types: "all", previous: false, format } as const;
}

/** `copied` counts the JSON values that were taken from the store for the watcher. */
function listen(node: WatchedNode, name: string) {
  const counted = { listener: new Listener(), copied: 0 };
  const rewrite = (json: string): string => {
    counted.copied += 1;
    return json;
  };
  const { listener } = counted;
  listener.watcher = node.hub.join(
    wantedOf({ ...POLL_FORMAT, name, rewrite }),
    NOW,
    listener,
    () => true,
  );
  node.settle();
  return counted;
}

function finish(node: WatchedNode, listener: Listener): readonly string[] {
  listener.isSlow = false;
  listener.drain();
  node.settle();
  return listener.messages.map(({ revision, last, changes }) =>
    [revision, changes.map(({ key }) => key).join(""), last ?? "whole"].join(" "),
  );
}

test("a large revision is read for a watcher part by part, and survives a compaction", () => {
  const node = open();
  const watching = listen(node, "slow");
  const { listener } = watching;
  listener.isSlow = true;
  put(node, "x", "1");
  put(node, "abc", LONG);
  node.apply(encodeCompaction(2));
  node.settle();
  const before = watching.copied;
  for (const parts of [1, 2]) {
    node.machine.tidy();
    listener.drain();
    node.settle();
    assert.deepEqual([watching.copied - before, listener.messages.length], [parts, 1 + parts]);
  }
  assert.equal(before, 2, "the feed has copied only the first large value");
  assert.deepEqual(finish(node, listener), ["1 x whole", "2 a false", "2 b false", "2 c true"]);
  assert.deepEqual(heldUses(node.memory), []);
});

test("a quiet watcher gets a revision that its feed has skipped", () => {
  const node = open();
  const listener = new Listener();
  listener.watcher = node.hub.join(wantedOf(POLL_FORMAT, "c"), NOW, listener, () => true);
  listen(node, "all");
  put(node, "x", "1");
  put(node, "x", "2");
  node.settle();
  node.apply(encodeCompaction(2));
  put(node, "abc", LONG);
  assert.deepEqual(finish(node, listener), ["3 c whole"]);
  assert.deepEqual(listener.said, ["synced"]);
});

test("no large value is copied for a watcher that has stopped reading", () => {
  const node = open();
  const watching = listen(node, "stalled");
  watching.listener.isSlow = true;
  for (const _ of [1, 2, 3, 4]) {
    put(node, "k", LONG.slice(0, 70_000).concat('"'));
    node.settle();
  }
  assert.equal(watching.copied, 1);
  assert.equal(finish(node, watching.listener).length, 4);
});

test("a large value waits in the history until the account has room", () => {
  const node = open(2 * LONG.length);
  const watching = listen(node, "waiting");
  const holding = fill(node.memory, "http-watches");
  put(node, "k", LONG);
  node.settle();
  assert.equal(watching.copied, 0);
  holding.close();
  node.clock.advance(1_000);
  assert.deepEqual(finish(node, watching.listener), ["1 k whole"]);
});

test("watchers that catch up together copy only the values that the account has room for", () => {
  const node = open(2 * LONG.length);
  put(node, "ab", LONG);
  const start = { kind: "after", revision: 0, orSnapshot: false } as const;
  const listeners = [1, 2, 3].map(() => new Listener());
  let copied = 0;
  const rewrite = (json: string): string => {
    copied += 1;
    return json;
  };
  for (const listener of listeners) {
    listener.isSlow = true;
    listener.watcher = node.hub.join(
      wantedOf({ ...POLL_FORMAT, rewrite }),
      start,
      listener,
      () => true,
    );
  }
  node.settle();
  assert.equal(copied, 1);
  for (const listener of listeners) {
    assert.deepEqual(finish(node, listener), ["1 a false", "1 b true"]);
  }
});

test("a long value is escaped while its client reads, and not when its stream ends", () => {
  const node = open();
  const value = "\x01".repeat(PART_LENGTH_MAX + 1);
  const [reading, ending] = [1, 2].map(() => {
    const written: Uint8Array[] = [];
    const write = (bytes: Uint8Array): boolean => written.push(bytes) < 3;
    const events = new EventStream({ write, end() {}, unsentBytes: 0 });
    node.hub.join(wantedOf(EVENT_FORMAT), NOW, events, () => true);
    return { events, text: () => Buffer.concat(written).toString() };
  });
  assert(reading !== undefined && ending !== undefined);
  node.settle();
  put(node, "k", value, "text");
  node.settle();
  assert.ok(node.memory.bytes < 1.1 * value.length, `${node.memory.bytes} bytes`);
  ending.events.end();
  assert.ok(ending.text().length < 1_000);
  while (!reading.events.writeRest());
  assert.ok(reading.text().includes(`"value":${JSON.stringify(value)},"valueType":"text"`));
});

test("a stream that ends within an event is aborted, so that the event does not look whole", () => {
  const node = open();
  const ends: string[] = [];
  let writes = 0;
  const events = new EventStream({
    write: () => ++writes < 3,
    end: () => ends.push("ended"),
    destroy: () => ends.push("aborted"),
    unsentBytes: 0,
  });
  node.hub.join(wantedOf(EVENT_FORMAT), NOW, events, () => true);
  node.settle();
  put(node, "k", "\x01".repeat(PART_LENGTH_MAX + 1), "text");
  node.settle();
  events.end();
  assert.deepEqual(ends, ["aborted"]);
});

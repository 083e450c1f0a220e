/**
 * Makes random writes, deletions and transactions on one node. Many watchers read slowly,
 * disconnect, resume after their last revision, and see restored states. Each must receive exactly
 * the changes in a list of all of them.
 */
import assert from "node:assert/strict";
import { SeededRandom } from "../../../../raft/index.ts";
import { encodeDelete, encodePut } from "../../../kv/index.ts";
import type { Interest, Start, Wanted } from "../index.ts";
import { Listener } from "./listener.ts";
import { WatchedNode } from "./watched-node.ts";

const KEYS = ["a", "a/1", "a/2", "ab", "b", "b/1", "c", "d"];
const INTERESTS: readonly Interest[] = [
  { keys: ["a"], prefixes: [], spans: [] },
  { keys: ["b", "c"], prefixes: ["a/"], spans: [] },
  { keys: [], prefixes: ["", "a"], spans: [] },
  { keys: [], prefixes: [], spans: [{ start: "a/2", end: "b/1" }] },
];

interface Happened {
  readonly revision: number;
  readonly key: string;
  readonly value: string | undefined;
}

/** A watcher, over all of its connections. */
interface Follower {
  readonly interest: Interest;
  listener: Listener;
  /** The revision after which the watcher must receive changes. */
  from: number;
}

export function runModel(seed: number, steps: number): number {
  const model = new Model(new SeededRandom(seed));
  for (let step = 0; step < steps; step += 1) model.step();
  return model.finish();
}

class Model {
  readonly #random: SeededRandom;
  readonly #node = new WatchedNode({ tailBytes: 2_000, unsentBytes: 20_000 });
  readonly #happened: Happened[] = [];
  readonly #alive = new Set<string>();
  readonly #followers: Follower[] = [];
  #heard = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  step(): void {
    const die = this.#random.below(100);
    if (die < 50) this.#write();
    else if (die < 75) this.#node.clock.runSoon();
    else if (die < 80) this.#join();
    else if (die < 90) this.#slowDown();
    else if (die < 97) this.#comeBack();
    else if (die < 99) this.#node.clock.advance(this.#random.below(5_000));
    else this.#restore();
  }

  /** Lets all watchers read everything. Returns the number of received changes. */
  finish(): number {
    for (const { listener } of this.#followers) listener.isSlow = false;
    do {
      this.#node.settle();
      for (const { listener } of this.#followers) listener.drain();
    } while (this.#node.clock.runSoon());
    for (const follower of this.#followers) this.#check(follower, this.#node.machine.revision);
    return this.#heard;
  }

  #write(): void {
    const key = this.#pick(KEYS);
    const isDeletion = this.#random.below(4) === 0;
    const value = isDeletion ? undefined : "v".repeat(this.#random.below(200));
    this.#node.apply(
      value === undefined
        ? encodeDelete({ key })
        : encodePut({ key, value: Buffer.from(value), type: "text" }),
    );
    // Deleting a missing key changes nothing.
    if (value === undefined && !this.#alive.delete(key)) return;
    if (value !== undefined) this.#alive.add(key);
    this.#happened.push({ revision: this.#node.machine.revision, key, value });
  }

  #join(): void {
    if (this.#followers.length > 20) return;
    const { revision } = this.#node.machine;
    const interest = this.#pick(INTERESTS);
    const start = { kind: "after", revision, orSnapshot: false } as const;
    this.#followers.push({ interest, from: revision, listener: this.#listen(interest, start) });
  }

  #slowDown(): void {
    if (this.#followers.length === 0) return;
    const { listener } = this.#pick(this.#followers);
    listener.isSlow = !listener.isSlow;
    if (!listener.isSlow) listener.drain();
  }

  /**
   * Reconnects as after a broken connection, from the last revision that was received completely.
   */
  #comeBack(): void {
    if (this.#followers.length === 0) return;
    const follower = this.#pick(this.#followers);
    const { listener, interest } = follower;
    const { watcher } = listener;
    if (watcher !== undefined) this.#node.hub.leave(watcher);
    const resumed = Math.max(follower.from, listener.revision);
    this.#check(follower, resumed);
    follower.from = resumed;
    const start = { kind: "after", revision: resumed, orSnapshot: false } as const;
    follower.listener = this.#listen(interest, start);
  }

  /** Watchers that were not up to date have missed changes, must be told so, and leave. */
  #restore(): void {
    const { revision } = this.#node.machine;
    this.#node.restore(this.#node.machine);
    this.#node.settle();
    for (const follower of this.#followers.splice(0)) {
      const { listener } = follower;
      const isLost = listener.said.some((word) => word.startsWith("compacted"));
      this.#check(follower, isLost ? Math.max(follower.from, listener.revision) : 0);
      if (isLost && !listener.hasEnded) assert.fail("who is lost is let go");
      if (listener.watcher !== undefined) this.#node.hub.leave(listener.watcher);
    }
    assert.equal(this.#node.machine.revision, revision);
  }

  #listen(interest: Interest, start: Start): Listener {
    const listener = new Listener();
    const wanted: Wanted = { interest, types: "all", previous: false, format: Listener.format };
    listener.watcher = this.#node.hub.join(wanted, start, listener, () => true);
    return listener;
  }

  /**
   * The watcher must have received all changes up to `to`, and possibly the first ones after it.
   */
  #check({ interest, from, listener }: Follower, to: number): void {
    const heard = listener.messages.flatMap(({ revision, changes }) =>
      changes.map(({ key, value }) => ({ revision, key, value })),
    );
    const wanted = this.#happened.filter(
      ({ revision, key }) => revision > from && isWanted(interest, key),
    );
    const due = wanted.filter(({ revision }) => revision <= to).length;
    assert.ok(heard.length >= due, `${heard.length} of ${due} changes were heard`);
    assert.deepEqual(heard, wanted.slice(0, heard.length));
    this.#heard += heard.length;
  }

  #pick<Item>(items: readonly Item[]): Item {
    const item = items[this.#random.below(items.length)];
    assert.ok(item !== undefined);
    return item;
  }
}

/** A separate implementation without an index. */
function isWanted({ keys, prefixes, spans }: Interest, key: string): boolean {
  const isInSpan = spans.some(({ start, end }) => start <= key && key < (end ?? "\u00ff"));
  return keys.includes(key) || prefixes.some((prefix) => key.startsWith(prefix)) || isInSpan;
}

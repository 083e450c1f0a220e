import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { checkEngine } from "./check-engine.ts";
import { SkipListEngine } from "./skip-list.ts";
import { BtreeEngine } from "./testing/btree.ts";

test("the B+tree passes checkEngine", () => checkEngine(() => new BtreeEngine()));

test("the skip list passes checkEngine", () => {
  const random = new SeededRandom(1);
  checkEngine(() => new SkipListEngine(() => random.next()));
});

test("checkEngine finds an engine that does not copy values, ignores deletes or scans too far", () => {
  class Retaining extends BtreeEngine {
    readonly #kept = new Map<string, Uint8Array>();
    override put(key: Uint8Array, value: Uint8Array): void {
      super.put(key, value);
      this.#kept.set(Buffer.from(key).toString("hex"), value);
    }
    override get(key: Uint8Array): Uint8Array | undefined {
      const known = super.get(key);
      return known && this.#kept.get(Buffer.from(key).toString("hex"));
    }
  }
  class Forgetful extends BtreeEngine {
    override delete(key: Uint8Array): void {
      if (key.length < 100) super.delete(key);
    }
  }
  class Inclusive extends BtreeEngine {
    override scan(...[range, visit]: Parameters<BtreeEngine["scan"]>): void {
      super.scan({ ...range, end: Buffer.concat([range.end, Buffer.of(0)]) }, visit);
    }
  }
  for (const Broken of [Retaining, Forgetful, Inclusive]) {
    assert.throws(() => checkEngine(() => new Broken()), /with seed 1: /u, Broken.name);
  }
});

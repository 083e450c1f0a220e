/** Bugs in transactions, history, expiry, leases, locks and watches. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const BLOCKS = testFile("server/kv/1-store/engines/durable/block-file.slow.test.ts");
const DURABLE = testFile("server/kv/1-store/engines/durable/durable-engines.slow.test.ts");

export const STORE_BUGS: readonly PlantedBug[] = [
  {
    number: 52,
    title: "a watch begins before what was acknowledged (etcd 15271)",
    edits: [
      {
        file: "server/api/watch/hub.ts",
        find: ': readShowing(start.kind === "snapshot" ? existing : NO_KEYS);',
        replace: ": STALE;",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 100,
    title: "records expire by the leader's wall clock",
    edits: [
      {
        file: "server/kv/3-execution/transaction/executor.ts",
        find: "this.#deadlines.due(moment.time, ",
        replace: "this.#deadlines.due(moment.wallMs, ",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 101,
    title: "a lock goes to who came last",
    edits: [
      {
        file: "server/kv/3-execution/coordination/book.ts",
        find: "return first === undefined;",
        replace: "return true;",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 102,
    title: "what a snapshot still reads is let go",
    edits: [
      {
        file: "server/kv/1-store/memory/memory-store.ts",
        find: "Math.min(this.#compactedRevision, this.#holds.oldest)",
        replace: "this.#compactedRevision",
      },
    ],
    finders: [testFile("server/kv/1-store/memory/memory-store.heavy.test.ts")],
  },
  {
    number: 103,
    title: "a transaction that cannot be done is done in part",
    edits: [
      {
        file: "server/kv/3-execution/transaction/executor.ts",
        find: "if (refusal !== undefined) return refusal;",
        replace: "if (refusal !== undefined && refusal.at < 0) return refusal;",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 104,
    title: "a range counts as unchanged although a key of it was deleted",
    edits: [
      {
        file: "server/kv/1-store/memory/memory-store.ts",
        find: "if (this.#isChangedAfter(revision, newest)) answer = false;",
        replace:
          "if (!newest.isDeletion && this.#isChangedAfter(revision, newest)) answer = false;",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 105,
    title: "a value that grows lives forever",
    edits: [
      {
        file: "server/kv/3-execution/values/value-operations.ts",
        find: 'type, expiry: { kind: "keep" } }, revision, cost);',
        replace: 'type, expiry: { kind: "none" } }, revision, cost);',
      },
    ],
    finders: [simulation()],
  },
  {
    number: 106,
    title: "a lease ends, and leaves a key behind",
    edits: [
      {
        file: "server/kv/3-execution/coordination/lessor.ts",
        find: "for (const key of keys) this.#records.remove(",
        replace: "for (const key of keys.slice(1)) this.#records.remove(",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 107,
    title: "each operation of a transaction is a revision of its own",
    edits: [
      {
        file: "server/kv/3-execution/transaction/executor.ts",
        find: "operations.map((operation) => this.#operations.do(operation, revision)),",
        replace:
          "operations.map((operation) => this.#operations.do(operation, this.revision + 1)),",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 115,
    title: "an engine that was left half written is gone on with as it is",
    edits: [
      {
        file: "server/kv/1-store/engines/durable/durable-engines.ts",
        find: "file.absorbSync(changes.values())",
        replace: "file.absorbSync(changes.slice(0, -1).values())",
      },
    ],
    finders: [DURABLE, simulation()],
  },
  {
    number: 116,
    title: "the list beside an engine lacks what did not reach the engine before",
    edits: [
      {
        file: "server/kv/1-store/engines/durable/durable-engine.ts",
        find: "return closed;",
        replace: "return closed.slice(0, 1);",
      },
    ],
    finders: [DURABLE],
  },
  {
    number: 123,
    title: "keys can be chosen that stand in one place of a table, whatever its secret is",
    edits: [
      {
        file: "server/kv/1-store/hashes/keyed-hash.ts",
        find: "  const hash = v1 ^ v3;",
        replace: `  let hash = low ^ length;
  for (let at = from; at < to; at += 1) {
    hash ^= (bytes[at] ?? 0) << (8 * ((at - from) & 3));
    if (at + 1 < to && ((at - from) & 3) < 3) continue;
    hash = Math.imul(hash, 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  hash = Math.imul(hash, 0x9e3779b1);
  hash ^= hash >>> 16;`,
      },
    ],
    finders: [testFile("server/kv/1-store/memory/hash-index.slow.test.ts")],
  },
  {
    number: 124,
    title: "a range is read past every key that was deleted from it",
    edits: [
      {
        file: "server/kv/1-store/memory/memory-store.ts",
        find: "this.#keys.scan(range, PRESENT, (slot) => visit(this.#items.newestOf(slot)));",
        replace: `this.#keys.scan(range, 0, (slot) => {
      const newest = this.#items.newestOf(slot);
      return newest.isDeletion || visit(newest);
    });`,
      },
    ],
    finders: [testFile("server/kv/1-store/memory/memory-store.heavy.test.ts")],
  },
  {
    number: 125,
    title: "a key that comes back after its deletion is in no list",
    edits: [
      {
        file: "server/kv/1-store/memory/memory-store.ts",
        find: "if (newest.isDeletion !== item.isDeletion) this.#keys.turn(item);",
        replace: "if (item.isDeletion) this.#keys.turn(item);",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 126,
    title: "a read of the past misses what was deleted since",
    edits: [
      {
        file: "server/kv/1-store/engine-store/past-keys.ts",
        find: "while (goesOn && deleted?.next !== undefined) visitDeleted(deleted.next);",
        replace: "",
      },
    ],
    finders: [testFile("server/kv/1-store/engine-store/engine-store.heavy.test.ts")],
  },
  {
    number: 127,
    title: "a damaged block of an engine's file is answered from",
    edits: [
      {
        file: "server/kv/1-store/engines/durable/block.ts",
        find: "if (bytes.length < PLACES || bytes.readUInt32LE(0) !== checksumOf(start, bytes)) return",
        replace: "if (bytes.length < PLACES) return",
      },
    ],
    finders: [BLOCKS, simulation("engine-rot")],
  },
  {
    number: 128,
    title: "where a block of an engine's file is missing, there were no keys",
    edits: [
      {
        file: "server/kv/1-store/engines/durable/block-file.ts",
        find: 'if (!block.isBeforeEnd(key)) this.#rot("a block is missing");',
        replace: "",
      },
    ],
    finders: [BLOCKS, simulation("engine-rot")],
  },
  {
    number: 129,
    title: "an engine's file counts as whole before it was read",
    edits: [
      {
        file: "server/kv/1-store/engines/durable/durable-engines.ts",
        find: "if (file.isProvenWithin(blocksAtStart)) this.#markVerified();",
        replace: "this.#markVerified();",
      },
    ],
    finders: [DURABLE],
  },
];

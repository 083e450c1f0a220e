/**
 * The elements of collections in memory: a counted B+tree whose leaves are packed pages (leaf.ts).
 * Elements have no history, deadline or author, so a record takes about 12 bytes besides its value
 * and the end of its key.
 *
 * A hold keeps the root that the tree had when the hold began. A write copies the nodes on its path
 * that a hold shares.
 */
import { assert } from "../../../../raft/index.ts";
import { progressed, stepsFor } from "../../../platform/progress.ts";
import { type ByteRange, lengthOf } from "../bytes/byte-range.ts";
import type { Summing } from "../hashes/hash-sum.ts";
import type {
  HeldView,
  LoadedStore,
  RecordNumbers,
  StoredRecord,
  Written,
} from "../records/record-store.ts";
import { numbersOfWrite, recordBytes } from "../records/version.ts";
import { Branch, type TreeNode } from "./branch.ts";
import { type Cell, NewCell } from "./cell.ts";
import { Leaf } from "./leaf.ts";
import { Pages } from "./pages.ts";
import { SoughtKey } from "./sought-key.ts";
import { TreeView } from "./tree-view.ts";

const LEAF_RECORDS_MAX = 256;
/**
 * The overhead of a slot and a cell. Keys count in full, which makes up for the free space of
 * pages.
 */
const OVERHEAD_BYTES = 12;
/** Keys of elements are much shorter (3-execution/collections/element-key.ts). */
const KEY_BYTES_MAX = 4_096;

/** The path from a node up to the root. */
interface Path {
  readonly branch: Branch;
  readonly index: number;
  readonly above: Path | undefined;
}

/** A leaf that may be changed. */
interface OpenLeaf {
  readonly leaf: Leaf;
  readonly path: Path | undefined;
  readonly isLast: boolean;
}

export class PackedStore extends TreeView implements LoadedStore {
  size = 0;
  recordBytes = 0;
  readonly savedBytes = recordBytes(0, 0) - OVERHEAD_BYTES;
  readonly #sum: Summing;
  readonly #pages: Pages;
  readonly #countMax: number;

  /** `countMax` is the number of records in a full leaf. */
  constructor(sum: Summing, countMax = LEAF_RECORDS_MAX) {
    const pages = new Pages();
    super(new Leaf(pages), 0);
    this.#sum = sum;
    this.#pages = pages;
    this.#countMax = countMax;
  }

  get memoryBytes(): number {
    return this.#pages.byteCount + this.oldBytes;
  }

  get oldBytes(): number {
    return this.#pages.retainedBytes;
  }

  get historyBytes(): number {
    return this.oldBytes;
  }

  get compactedRevision(): number {
    return this.revision;
  }

  put(key: ByteRange, value: ByteRange, written: Written): StoredRecord {
    const { revision, lease, expiresAt, time, principal } = written;
    const isPlain = lease === 0 && expiresAt === 0 && time === 0 && principal === 0;
    assert(isPlain, "an element has no deadline and no author");
    this.advance(revision);
    const open = this.#open(key);
    const index = open.leaf.search(key);
    const current = index < 0 ? undefined : open.leaf.at(index);
    if (current !== undefined) this.#subtract(key, current);
    return this.#write(open, index, new NewCell(key, value, numbersOfWrite(current, written)));
  }

  load(key: ByteRange, value: ByteRange, numbers: RecordNumbers): StoredRecord {
    const open = this.#open(undefined);
    return this.#write(open, ~open.leaf.count, new NewCell(key, value, numbers));
  }

  remove(key: ByteRange, revision: number): void {
    this.advance(revision);
    const { leaf, path } = this.#open(key);
    const index = leaf.search(key);
    assert(index >= 0, "a key that is removed has a record");
    progressed();
    this.#subtract(key, leaf.at(index));
    leaf.remove(index);
    this.#balance(path, -1);
  }

  advance(revision: number): void {
    assert(revision >= this.revision, "revisions never fall");
    this.revision = revision;
  }

  begin(revision: number): void {
    this.revision = revision;
  }

  hold(revision: number): HeldView {
    assert(revision === this.revision, "only the present elements can be held");
    const release = this.#pages.hold();
    let held: TreeView | undefined = new TreeView(this.root, revision);
    const view = (): TreeView => {
      assert(held !== undefined, "a released view is not read");
      return held;
    };
    return {
      revision,
      find: (key) => view().find(key),
      scan: (range, visit) => view().scan(range, visit),
      count: (range) => view().count(range),
      changesBetween: unsupported,
      release: () => {
        // An abandoned reader may keep this object for long, but must not keep the pages.
        held = undefined;
        release();
      },
    };
  }

  batch(work: () => void): void {
    work();
  }

  compact(): void {}
  trim(): void {}
  close(): void {}

  readonly at = unsupported;
  readonly changesAfter = unsupported;
  readonly versionsOf = unsupported;
  readonly isUnchanged = unsupported;
  readonly revisionBefore = unsupported;
  readonly replay = unsupported;
  readonly beside = unsupported;

  /** Opens the leaf of a key; without a key, the last leaf. */
  #open(key: ByteRange | undefined): OpenLeaf {
    const sought = key && new SoughtKey(key);
    let node = this.#unshared(this.root);
    this.root = node;
    let path: Path | undefined;
    let isLast = true;
    while (node.kind === "branch") {
      const branch = node;
      const last = branch.children.length - 1;
      const index = sought === undefined ? last : branch.indexOf(sought);
      isLast &&= index === last;
      path = { branch, index, above: path };
      node = this.#unshared(branch.childAt(index));
      branch.children[index] = node;
    }
    return { leaf: node, path, isLast };
  }

  #unshared(node: TreeNode): TreeNode {
    return this.#pages.isShared(node.epoch) ? node.fork() : node;
  }

  /** `index` is a result of `Leaf.search`. */
  #write({ leaf, path, isLast }: OpenLeaf, index: number, cell: NewCell): Cell {
    assert(lengthOf(cell.key) <= KEY_BYTES_MAX, "the key of an element fits into a page");
    progressed(stepsFor(lengthOf(cell.value)));
    const isNew = index < 0;
    if (isNew) leaf.insert(~index, cell, isLast);
    else leaf.replace(index, cell);
    const record = leaf.at(isNew ? ~index : index);
    this.recordBytes += recordBytes(lengthOf(cell.key), lengthOf(cell.value));
    this.#sum.addHashed(cell.laneA, cell.laneB);
    this.#balance(path, isNew ? 1 : 0);
    return record;
  }

  #subtract(key: ByteRange, record: Cell): void {
    this.recordBytes -= recordBytes(lengthOf(key), lengthOf(record.valueBytes));
    record.subtractFrom(this.#sum, key);
  }

  /** Corrects the nodes above a leaf whose number of records has changed by `growth`. */
  #balance(path: Path | undefined, growth: number): void {
    this.size += growth;
    for (let step = path; step !== undefined; step = step.above) {
      const { branch, index } = step;
      branch.counts[index] = (branch.counts[index] ?? 0) + growth;
      branch.balance(index, this.#countMax);
    }
    const { root } = this;
    if (root.fullness(this.#countMax) > 1) {
      const [left, separator, right] = root.split();
      this.root = new Branch(this.#pages, [left, right], [separator]);
    } else if (root.kind === "branch" && root.children.length === 1) this.root = root.childAt(0);
  }
}

function unsupported(): never {
  throw new Error("a packed store has only its present records");
}

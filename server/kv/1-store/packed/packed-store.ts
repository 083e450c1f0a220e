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
import { type ByteRange, lengthOf, textOf } from "../bytes/byte-range.ts";
import { HashSum, type Lanes, type Summing } from "../hashes/hash-sum.ts";
import { addRecord } from "../hashes/state-hash.ts";
import { type ImageParts, type ImageReader, numbersPart } from "../image/image-parts.ts";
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
/** Keys of elements are much shorter (3-execution/formats/element-key.ts). */
const KEY_BYTES_MAX = 4_096;

/** Leaves room for later records, and for one more cell of the largest size. */
const LOADED_FULLNESS = 0.7;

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
  /** The sum over the hashes of the records. */
  #laneA = 0;
  #laneB = 0;
  readonly #pages: Pages;
  readonly #countMax: number;
  /** The records from `load` that are not in the tree yet. */
  #loaded: Leaf | undefined;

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

  /** The records can be read after `begin`. */
  load(key: ByteRange, value: ByteRange, numbers: RecordNumbers): StoredRecord {
    this.#loaded ??= Leaf.collector(this.#pages);
    const leaf = this.#loaded;
    if (leaf.fullness(this.#countMax) >= LOADED_FULLNESS) this.#append(leaf.takeAll());
    const cell = new NewCell(key, value, numbers);
    this.#add(cell);
    leaf.insert(leaf.count, cell);
    return leaf.at(leaf.count - 1);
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
    if (this.#loaded !== undefined) this.#append(this.#loaded.takeAll());
    this.#loaded = undefined;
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

  noteNumbers(): Lanes {
    return { a: this.#laneA, b: this.#laneB };
  }

  /** Adds a record's hash, or the negative of it. */
  addHashed(a: number, b: number): void {
    this.#laneA = (this.#laneA + a) | 0;
    this.#laneB = (this.#laneB + b) | 0;
    this.#sum.addHashed(a, b);
  }

  *image(): ImageParts {
    yield numbersPart([this.revision, this.recordBytes, this.#laneA, this.#laneB]);
    const sum = new HashSum();
    sum.addHashed(-this.#laneA, -this.#laneB);
    yield* leafImages(this.root, sum);
    assert(sum.isZero, "the elements in memory are what was written");
  }

  /** The store must be empty. */
  resume(image: ImageReader): void {
    const [revision = 0, recordBytes = 0, laneA = 0, laneB = 0] = image.numbers();
    this.revision = revision;
    this.recordBytes = recordBytes;
    this.addHashed(laneA, laneB);
    while (!image.isAtEnd) this.#append(Leaf.fromImage(this.#pages, image));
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
    this.#add(cell);
    const isNew = index < 0;
    if (isNew) leaf.insert(~index, cell, isLast);
    else leaf.replace(index, cell);
    const record = leaf.at(isNew ? ~index : index);
    this.#balance(path, isNew ? 1 : 0);
    return record;
  }

  /** Adds a leaf whose keys come after all others. */
  #append(leaf: Leaf): void {
    const separator = textOf(leaf.at(0).key);
    const { path } = this.#open(undefined);
    if (path !== undefined) path.branch.append(leaf, separator);
    else if (this.size === 0) this.root = leaf;
    else this.root = new Branch(this.#pages, [this.root, leaf], [separator]);
    this.#balance(path?.above, leaf.count);
  }

  #add(cell: NewCell): void {
    assert(lengthOf(cell.key) <= KEY_BYTES_MAX, "the key of an element fits into a page");
    progressed(stepsFor(lengthOf(cell.value)));
    this.recordBytes += recordBytes(lengthOf(cell.key), lengthOf(cell.value));
    this.addHashed(cell.laneA, cell.laneB);
  }

  #subtract(key: ByteRange, record: Cell): void {
    this.recordBytes -= recordBytes(lengthOf(key), lengthOf(record.valueBytes));
    record.subtractFrom(this, key);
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

/** Hashes all records again, and adds them to `sum`. */
function* leafImages(node: TreeNode, sum: HashSum): ImageParts {
  if (node.kind === "branch") for (const child of node.children) yield* leafImages(child, sum);
  else if (node.count > 0) {
    for (let index = 0; index < node.count; index += 1) addRecord(sum, node.at(index));
    yield* node.image();
  }
}

function unsupported(): never {
  throw new Error("a packed store has only its present records");
}

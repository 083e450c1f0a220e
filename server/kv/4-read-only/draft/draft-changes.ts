/**
 * The keys that a draft has changed, with their undo information. Changes are kept in a hash map,
 * and are only sorted when a range is read, which most commands never do. A read within one
 * collection leaves the elements of the other collections unsorted.
 */

import { progressed } from "../../../platform/progress.ts";
import { TextMap } from "../../../platform/text-map.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import { COLLECTION_PREFIX_BYTES } from "../../3-execution/formats/element-key.ts";
import { ChangeNode, type TextRange, withNode } from "./change-tree.ts";

const GROUPS = 1_024;

export class DraftChange extends ChangeNode {
  /** Whether the key has the same state as in the base store. */
  isUndone = true;
  /** Whether the tree and its sums are up to date for this change. */
  isSorted = true;
  /** The last period in which the key was changed. `keep` and `undo` each begin a new period. */
  period = -1;
}

interface Former extends Pick<DraftChange, "record" | "isHiding"> {
  readonly change: DraftChange;
}

export class DraftChanges {
  readonly #byKey = new TextMap<DraftChange>();
  #tree: ChangeNode | undefined;
  /** The changes that are not sorted into the tree yet, by the `groupOf` their key. */
  readonly #unsorted = new Map<number, DraftChange[]>();
  /** The keys that were first changed in this period. */
  #fresh: DraftChange[] = [];
  /** For each other key that was changed in this period, its state when the period began. */
  #former: Former[] = [];
  #period = 0;

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  /** The current root. Changes since the last call of `treeFor` may be missing from the tree. */
  get tree(): ChangeNode | undefined {
    return this.#tree;
  }

  /** Returns a tree that has at least the changes within a range. */
  treeFor({ start, end }: TextRange): ChangeNode | undefined {
    if (sharePrefix(start, end)) this.#sort(this.#unsorted.get(groupOf(start)) ?? []);
    else if (this.#unsorted.size > 0) {
      for (const group of this.#unsorted.values()) this.#sort(group);
      this.#unsorted.clear();
    }
    return this.#tree;
  }

  /** Moves the changes into the tree. */
  #sort(changes: DraftChange[]): void {
    for (let change = changes.pop(); change !== undefined; change = changes.pop()) {
      progressed();
      change.isSorted = true;
      this.#tree = withNode(this.#tree, change);
    }
  }

  find(key: ByteString): DraftChange | undefined {
    const change = this.#byKey.get(key);
    return change?.isUndone === false ? change : undefined;
  }

  /** Unlike `find`, also returns a change that is undone. */
  known(key: ByteString): DraftChange | undefined {
    return this.#byKey.get(key);
  }

  /** Adds a new key, and returns its change, which counts as undone until `set` is called. */
  add(key: ByteString): DraftChange {
    const change = new DraftChange(key);
    this.#byKey.set(key, change);
    return change;
  }

  set(change: DraftChange, record: StoredRecord | undefined, isHiding: boolean): void {
    if (change.period !== this.#period) {
      change.period = this.#period;
      if (change.isUndone) this.#fresh.push(change);
      else this.#former.push({ change, record: change.record, isHiding: change.isHiding });
    }
    change.isUndone = false;
    this.#assign(change, record, isHiding);
  }

  /** Makes all changes so far final: `undo` no longer reverts them. */
  keep(): void {
    this.#fresh = [];
    this.#former = [];
    this.#period += 1;
  }

  /** Undoes the changes since `keep`. */
  undo(): void {
    for (const change of this.#fresh) {
      change.isUndone = true;
      this.#assign(change, undefined, false);
    }
    for (const { change, record, isHiding } of this.#former) this.#assign(change, record, isHiding);
    this.keep();
  }

  #assign(change: DraftChange, record: StoredRecord | undefined, isHiding: boolean): void {
    const isCounted = (change.record === undefined) === (record === undefined);
    change.record = record;
    if (isCounted && change.isHiding === isHiding) return;
    change.isHiding = isHiding;
    if (!change.isSorted) return;
    change.isSorted = false;
    const group = groupOf(change.key);
    const unsorted = this.#unsorted.get(group);
    if (unsorted === undefined) this.#unsorted.set(group, [change]);
    else unsorted.push(change);
  }
}

/** Keys with the same prefix have the same group. A collision only sorts some changes early. */
function groupOf(key: ByteString): number {
  const length = Math.min(key.length, COLLECTION_PREFIX_BYTES);
  let hash = 0;
  for (let at = 0; at < length; at += 1) hash = (31 * hash + key.charCodeAt(at)) & (GROUPS - 1);
  return hash;
}

function sharePrefix(one: ByteString, other: ByteString): boolean {
  const length = Math.min(one.length, other.length, COLLECTION_PREFIX_BYTES);
  let at = 0;
  while (at < length && one.charCodeAt(at) === other.charCodeAt(at)) at += 1;
  return at === COLLECTION_PREFIX_BYTES;
}

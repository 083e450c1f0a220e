/**
 * The keys that a draft has changed, with what is needed to undo that. They are found by their
 * hash, and only sorted when somebody reads a range, which most commands never do. A range within
 * one collection leaves the elements of the others unsorted.
 */

import { progressed } from "../../../platform/progress.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import { COLLECTION_PREFIX_BYTES } from "../../3-execution/collections/element-key.ts";
import { ChangeNode, type TextRange, withNode } from "./change-tree.ts";

const GROUPS = 1_024;

export class DraftChange extends ChangeNode {
  /** Whether the key is as in the store behind the draft. */
  isUndone = true;
  /** Whether the tree counts the change as it is now. */
  isSorted = true;
  /** The number of the last period between two calls of `keep` or `undo` that changed it. */
  period = -1;
}

interface Former extends Pick<DraftChange, "record" | "isHiding"> {
  readonly change: DraftChange;
}

export class DraftChanges {
  readonly #byKey = new Map<ByteString, DraftChange>();
  #tree: ChangeNode | undefined;
  /** By `groupOf` their keys. */
  readonly #unsorted = new Map<number, DraftChange[]>();
  /** The keys that were first changed in this period. */
  #fresh: DraftChange[] = [];
  /** The state at the beginning of this period of each other key that was changed in it. */
  #former: Former[] = [];
  #period = 0;

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  /** The present root. The tree still has what `treeFor` has sorted since the last change. */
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

  /** Returns an undone change for a key that is not known, for `set`. */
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

  /** Makes all changes until now final. */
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

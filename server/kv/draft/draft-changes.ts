/**
 * The keys that a draft has changed, with what is needed to undo that. They are found by their
 * hash, and only sorted when somebody reads a range, which most commands never do.
 */
import { progressed } from "../../platform/progress.ts";
import type { ByteString } from "../store/record.ts";
import type { StoredRecord } from "../store/record-store.ts";
import { ChangeNode, withNode } from "./change-tree.ts";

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
  #unsorted: DraftChange[] = [];
  /** The keys that were first changed in this period. */
  #fresh: DraftChange[] = [];
  /** The state at the beginning of this period of each other key that was changed in it. */
  #former: Former[] = [];
  #period = 0;

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  /** Undefined without changes. */
  get tree(): ChangeNode | undefined {
    if (this.#unsorted.length === 0) return this.#tree;
    for (const change of this.#unsorted) {
      progressed();
      change.isSorted = true;
      this.#tree = withNode(this.#tree, change);
    }
    this.#unsorted = [];
    return this.#tree;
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
    if (change.isSorted) this.#unsorted.push(change);
    change.isSorted = false;
  }
}

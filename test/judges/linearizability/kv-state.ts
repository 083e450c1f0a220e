/**
 * What is known about the store at one point of an order: its records, with some values unknown. A
 * write whose answer was lost has a revision that no answer has named. It stays open, within
 * limits, until a later answer names it. So a state represents all stores that match the answers.
 *
 * - States are immutable, and a draft creates the next one.
 * - Versions are always known, since they follow from the order alone.
 */
import type { ObservedRecord } from "./history.ts";
import type { RevisionKnowledge } from "./revision-knowledge.ts";

export interface KeyState {
  readonly value: string;
  readonly version: number;
  /** Undefined if no answer has named it. */
  readonly createRevision: number | undefined;
  /** The exact revision, or the lowest possible one. */
  readonly revision: number;
  readonly isExact: boolean;
}

export interface KvState {
  /** The keys by slot; undefined if the key is absent. */
  readonly keys: readonly (KeyState | undefined)[];
  /** The lowest possible revision of the store. */
  readonly revisionMin: number;
}

/**
 * Returns the key with the additional information from this record, or undefined if they contradict
 * each other.
 */
function seenAs(key: KeyState, record: ObservedRecord): KeyState | undefined {
  if (record.value !== key.value) return undefined;
  if (record.version !== undefined && record.version !== key.version) return undefined;
  const { createRevision = record.createRevision } = key;
  if (record.createRevision !== undefined && record.createRevision !== createRevision) {
    return undefined;
  }
  const pinned = record.revision === undefined ? key : withRevision(key, record.revision);
  if (pinned === undefined || createRevision === key.createRevision) return pinned;
  return { ...pinned, createRevision };
}

export function withRevision(key: KeyState, revision: number): KeyState | undefined {
  if (key.isExact) return revision === key.revision ? key : undefined;
  return revision < key.revision ? undefined : { ...key, revision, isExact: true };
}

/** The effect of one operation on a state. All of its changes have the same revision. */
export class Draft {
  readonly #state: KvState;
  readonly #revisions: RevisionKnowledge;
  /** The store's revision after the operation, if an answer named it. */
  readonly #revision: number | undefined;
  /** The lowest possible revision of the store before the operation. */
  #revisionMin: number;
  #keys: (KeyState | undefined)[] | undefined;
  #hasChanged = false;

  constructor(state: KvState, revisions: RevisionKnowledge, revision: number | undefined) {
    this.#state = state;
    this.#revisions = revisions;
    this.#revision = revision;
    this.#revisionMin = state.revisionMin;
  }

  get(slot: number): KeyState | undefined {
    return (this.#keys ?? this.#state.keys)[slot];
  }

  put(slot: number, value: string): KeyState {
    const before = this.get(slot);
    const written = {
      value,
      version: before === undefined ? 1 : before.version + 1,
      createRevision: before === undefined ? this.#revision : before.createRevision,
      revision: this.#changeRevision(),
      isExact: this.#revision !== undefined,
    };
    this.#hasChanged = true;
    this.#set(slot, written);
    return written;
  }

  /** Deletes a key. Returns whether it existed. */
  delete(slot: number): boolean {
    if (this.get(slot) === undefined) return false;
    this.#hasChanged = true;
    this.#set(slot, undefined);
    return true;
  }

  /** Adds the information from a record. Returns false if it contradicts the state. */
  observe(slot: number, record: ObservedRecord | null): boolean {
    const key = this.get(slot);
    if (key === undefined || record === null) return key === undefined && record === null;
    return this.#learn(slot, key, seenAs(key, record));
  }

  observeRevision(slot: number, revision: number): boolean {
    const key = this.get(slot);
    return key !== undefined && this.#learn(slot, key, withRevision(key, revision));
  }

  /** Returns the next state, or undefined if the store's revision contradicts the operation. */
  finish(): KvState | undefined {
    const revisionMin = this.#hasChanged ? this.#changeRevision() : this.#revisionMin;
    if (revisionMin === Number.POSITIVE_INFINITY) return undefined;
    if (this.#revision !== undefined) {
      // A change increases the revision by one, so the store had the previous revision just before
      // it.
      const before = this.#hasChanged ? this.#revision - 1 : this.#revision;
      if (!this.#revisions.canBe(before, this.#revisionMin)) return undefined;
    }
    return this.#keys === undefined ? this.#state : { keys: this.#keys, revisionMin };
  }

  #changeRevision(): number {
    return this.#revision ?? this.#revisions.unnamedAfter(this.#revisionMin);
  }

  #learn(slot: number, before: KeyState, after: KeyState | undefined): boolean {
    if (after === undefined) return false;
    if (after === before) return true;
    this.#set(slot, after);
    // Existing records were written before now. The revision of the operation's own change is
    // checked later.
    if (!this.#hasChanged) this.#revisionMin = Math.max(this.#revisionMin, after.revision);
    return true;
  }

  #set(slot: number, key: KeyState | undefined): void {
    this.#keys ??= [...this.#state.keys];
    this.#keys[slot] = key;
  }
}

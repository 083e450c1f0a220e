/**
 * The changes after a revision, for a reader that is about to read them. They stay readable when
 * they are compacted, until there is too much history.
 */
import type { ChangeScope, HeldView, RecordStore, VisitChange } from "./record-store.ts";

export interface HeldChanges {
  /** False once a snapshot has replaced the state, or if there was too much history to hold. */
  readonly isReadable: boolean;
  /** See `KvReader`; `revision` must not be below the one at which the changes were held. */
  changesAfter(revision: number, visit: VisitChange, scope?: ChangeScope): void;
  release(): void;
}

/** Above all revisions. Engines cannot encode infinity. */
const LAST_REVISION = Number.MAX_SAFE_INTEGER;

export class ChangeHolder implements HeldChanges {
  readonly heldRevision: number;
  readonly #onRelease: () => void;
  #view: HeldView | undefined;

  /** `onRelease` is called once, when nothing is held any more. */
  constructor(records: Pick<RecordStore, "hold">, revision: number, onRelease: () => void) {
    this.heldRevision = revision;
    this.#onRelease = onRelease;
    this.#view = records.hold(revision);
  }

  get isReadable(): boolean {
    return this.#view !== undefined;
  }

  changesAfter(revision: number, visit: VisitChange, scope?: ChangeScope): void {
    this.#view?.changesBetween(revision, LAST_REVISION, visit, scope);
  }

  release(): void {
    if (this.#view === undefined) return;
    this.#view.release();
    this.#view = undefined;
    this.#onRelease();
  }
}

/**
 * Remembers when each write was sent and acknowledged, and judges what a node has after a cut at
 * any of those times. Each client writes to its own keys, one write after the other. So only its
 * last write can be in doubt, and that one must be there whole or not at all.
 */
import { isDeepStrictEqual } from "node:util";

/** A key without a value is deleted. */
export type Changes = ReadonlyMap<string, string | undefined>;

export interface State {
  readonly revision: number;
  readonly values: ReadonlyMap<string, unknown>;
}

interface Write {
  readonly client: number;
  readonly changes: Changes;
  readonly sentAt: number;
  outcome?: { readonly at: number; readonly isApplied: boolean; readonly revision?: number };
}

export class LostWritesError extends Error {
  override readonly name = "LostWritesError";
}

export class Ledger {
  readonly #writes: Write[] = [];
  readonly #now: () => number;

  /** `now` returns the time by which the ledger is kept, such as the disk's window. */
  constructor(now: () => number) {
    this.#now = now;
  }

  get acknowledged(): number {
    return this.#revisionsUntil(this.#now()).length;
  }

  /** The keys must begin with `CLIENT/`. Returns the function that records the acknowledgement. */
  send(client: number, changes: Changes): (revision: number) => void {
    const write: Write = { client, changes, sentAt: this.#now() };
    this.#writes.push(write);
    return (revision) => {
      write.outcome = { at: this.#now(), isApplied: true, revision };
    };
  }

  /** Throws unless a cut at that time may leave this state. */
  judge(state: State, at: number): void {
    const revisions = this.#revisionsUntil(at);
    const lost = revisions.filter((revision) => revision > state.revision).length;
    if (lost > 0) throw new LostWritesError(`${lost} of ${revisions.length} writes are lost`);
    for (const client of new Set(this.#writes.map((write) => write.client))) {
      if (this.#fits(state, client, at, false) || this.#fits(state, client, at, true)) continue;
      throw new Error(`the keys of client ${client} are not what it has written`);
    }
  }

  /** Judges the node that goes on. What it shows of the writes in doubt is binding from now on. */
  settle(state: State): void {
    const at = this.#now();
    this.judge(state, at);
    for (const write of this.#writes) {
      write.outcome ??= { at, isApplied: !this.#fits(state, write.client, at, false) };
    }
  }

  #revisionsUntil(at: number): readonly number[] {
    return this.#writes.flatMap(({ outcome }) =>
      outcome?.revision !== undefined && outcome.at <= at ? [outcome.revision] : [],
    );
  }

  #fits({ values }: State, client: number, at: number, withDoubtful: boolean): boolean {
    const changes = this.#writes
      .filter((write) => write.client === client && write.sentAt <= at)
      .filter(({ outcome }) => (outcome && outcome.at <= at ? outcome.isApplied : withDoubtful))
      .flatMap((write) => [...write.changes]);
    const expected = [...new Map(changes)].filter(([, value]) => value !== undefined);
    const found = [...values].filter(([key]) => key.startsWith(`${client}/`));
    return isDeepStrictEqual(new Map(found), new Map(expected));
  }
}

/**
 * Finds a second process that runs with a copy of a member's disk, as on a cloned machine. Both
 * prove the same id and incarnation, and would take each other's connections for ever.
 *
 * A new process alone is a restart. But a process that calls again after a newer one has called
 * runs beside it. Of the two, the member is the one that answers this node's calls.
 */

/** More copies of one disk than this are not told apart. */
const PROCESSES_MAX = 8;

interface Process {
  readonly id: string;
  isDuplicate: boolean;
}

/** The processes of one disk. */
export class Duplicates {
  /** In the order of their first calls. */
  #callers: readonly Process[] = [];
  #answering: string | undefined;
  readonly #found: () => void;

  constructor(found: () => void) {
    this.#found = found;
  }

  answered(id: string): void {
    this.#answering = id;
  }

  /** Notes a call, and returns whether its process is the member. */
  accepts(id: string): boolean {
    const at = this.#callers.findIndex((caller) => caller.id === id);
    const caller = this.#callers[at];
    if (caller === undefined) {
      this.#callers = [...this.#callers, { id, isDuplicate: false }].slice(-PROCESSES_MAX);
      return true;
    }
    const newer = this.#callers.slice(at + 1);
    if (id === this.#answering) {
      for (const other of newer) this.#mark(other);
      return true;
    }
    if (newer.some((other) => other.id === this.#answering)) this.#mark(caller);
    return !caller.isDuplicate;
  }

  #mark(process: Process): void {
    if (process.isDuplicate) return;
    process.isDuplicate = true;
    this.#found();
  }
}

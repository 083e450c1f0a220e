/**
 * The log of a traced node, with the term of each entry and the configurations. It applies every
 * change in the trace. The rules check whether the changes are allowed.
 */
import type { Configuration, Entry, IndexedConfiguration, NodeId } from "../../../raft/index.ts";
import type { LogChange, Start } from "./trace.ts";

export class TracedLog {
  #baseIndex: number;
  /** The terms from the base on; undefined if unknown. */
  #terms: (number | undefined)[];
  /** The configurations by increasing index. There is always at least one. */
  #configurations: IndexedConfiguration[];

  constructor({ base, entries, configuration }: Pick<Start, "base" | "entries" | "configuration">) {
    this.#baseIndex = base.index;
    this.#terms = [base.term];
    this.#configurations = [configuration];
    this.#append(entries);
  }

  get baseIndex(): number {
    return this.#baseIndex;
  }

  get lastIndex(): number {
    return this.#baseIndex + this.#terms.length - 1;
  }

  get lastTerm(): number {
    return this.#terms.at(-1) ?? 0;
  }

  /** A configuration is in force as soon as it is in the log (thesis 4.1). */
  get configuration(): IndexedConfiguration {
    const newest = this.#configurations.at(-1);
    if (newest === undefined) throw new Error("a log always has a configuration");
    return newest;
  }

  get voters(): readonly NodeId[] {
    return votersOf(this.configuration.configuration);
  }

  termAt(index: number): number | undefined {
    return this.#terms[index - this.#baseIndex];
  }

  copy(): TracedLog {
    const base = { index: this.#baseIndex, term: 0 };
    const copy = new TracedLog({ base, entries: [], configuration: this.configuration });
    copy.#terms = [...this.#terms];
    copy.#configurations = [...this.#configurations];
    return copy;
  }

  take(change: LogChange): void {
    if (change.kind === "snapshot") {
      const { index, term, configuration, configurationIndex } = change.metadata;
      this.#baseIndex = index;
      this.#terms = [term];
      this.#configurations = [{ index: configurationIndex, configuration }];
      return;
    }
    this.#terms.length = change.kept - this.#baseIndex + 1;
    while (this.#configurations.length > 1 && this.configuration.index > change.kept) {
      this.#configurations.pop();
    }
    this.#append(change.entries);
  }

  #append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#terms.push(entry.term);
      if (entry.type !== "conf-change" || entry.index <= this.configuration.index) continue;
      this.#configurations.push({ index: entry.index, configuration: entry.configuration });
    }
  }
}

export function votersOf({ members }: Configuration): readonly NodeId[] {
  return members.filter(({ role }) => role === "voter").map(({ id }) => id);
}

export function isMajority(some: readonly NodeId[], all: readonly NodeId[]): boolean {
  return some.length * 2 > all.length;
}

/**
 * Searches for one planted bug: runs its finders one by one on a copy of the sources with the bug,
 * and then the same run on the clean copy, which must find nothing. So the report is about the bug,
 * and not about a weakness of the finder or of the current sources.
 */
import { ask, type Verdict } from "./find.ts";
import type { FindableBug, Finder } from "./planted-bug.ts";
import type { SourceTrees } from "./source-tree.ts";

export interface Hunted {
  readonly verdict: Verdict;
  readonly seconds: number;
}

/** The simulator may need minutes to find a bug that the other finders find in seconds. */
function simulationsLast(finders: readonly Finder[]): readonly Finder[] {
  const rank = ({ kind }: Finder): number => (kind === "simulation" ? 1 : 0);
  return [...finders].sort((one, other) => rank(one) - rank(other));
}

export class Hunt {
  readonly #trees: SourceTrees;
  /** The results on the clean copy, since many bugs use the same file or seed. */
  readonly #cleanRuns = new Map<string, Promise<Verdict>>();

  constructor(trees: SourceTrees) {
    this.#trees = trees;
  }

  async one(bug: FindableBug): Promise<Hunted> {
    const startedMs = performance.now();
    const verdict = await this.#trees.withEdits(bug.edits, (root) =>
      this.#search(bug.finders, root),
    );
    return { verdict, seconds: (performance.now() - startedMs) / 1000 };
  }

  async #search(finders: readonly Finder[], root: string): Promise<Verdict> {
    const silent: string[] = [];
    for (const finder of simulationsLast(finders)) {
      const answer = await ask(finder, root);
      const verdict = answer.kind === "found" ? await this.#confirmed(finder, answer) : answer;
      if (verdict.kind === "found") return verdict;
      silent.push(`${verdict.by}: ${verdict.message}`);
    }
    return { kind: "silent", by: "nobody", message: silent.join("; ") };
  }

  async #confirmed(finder: Finder, found: Verdict & { kind: "found" }): Promise<Verdict> {
    const clean = await this.#askClean(finder, found.seed);
    if (clean.kind === "clean") return found;
    const at = found.seed === undefined ? "" : `, seed ${found.seed}`;
    const message = `not clean without the bug, either${at}: ${clean.message}`;
    return { kind: "silent", by: found.by, message };
  }

  #askClean(finder: Finder, seed: number | undefined): Promise<Verdict> {
    const key = JSON.stringify([finder, seed]);
    const known = this.#cleanRuns.get(key) ?? ask(finder, this.#trees.clean, seed, 1);
    this.#cleanRuns.set(key, known);
    return known;
  }
}

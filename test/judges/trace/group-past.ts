/** The history of one group, over all its nodes and all their starts. */
import type { NodeId } from "../../../raft/index.ts";
import type { TracedLog } from "./traced-log.ts";

interface Commit {
  readonly term: number;
  /** The term in which it was first known to be committed. */
  readonly knownIn: number;
}

export class GroupPast {
  readonly leaders = new Map<number, NodeId>();
  /** By term, the log of its leader, up to the end of that leadership. */
  readonly leaderLogs = new Map<number, TracedLog>();
  /**
   * The votes by voter and term, according to the messages that a node sent. They outlive its
   * process.
   */
  readonly #votes = new Map<NodeId, Map<number, NodeId>>();
  /** By node, the highest term in which it sent a promise. */
  readonly #promisedIn = new Map<NodeId, number>();
  readonly #commits: Commit[] = [{ term: 0, knownIn: 0 }];

  get committedIndex(): number {
    return this.#commits.length - 1;
  }

  committedTerm(index: number): number | undefined {
    return this.#commits[index]?.term;
  }

  committed(term: number, knownIn: number): void {
    this.#commits.push({ term, knownIn });
  }

  /** Returns the latest entry that was committed before `term`. */
  committedBefore(term: number): { readonly index: number; readonly term: number } {
    let index = this.committedIndex;
    while (index > 0 && (this.#commits[index]?.knownIn ?? 0) >= term) index -= 1;
    return { index, term: this.committedTerm(index) ?? 0 };
  }

  promisedIn(id: NodeId): number {
    return this.#promisedIn.get(id) ?? 0;
  }

  promised(id: NodeId, term: number): void {
    this.#promisedIn.set(id, Math.max(term, this.promisedIn(id)));
  }

  /** Forgets a node, because a new machine has its id. */
  forget(id: NodeId): void {
    this.#promisedIn.delete(id);
    this.#votes.delete(id);
  }

  /** Records a vote. Returns the earlier one in this term, if there is any. */
  voted(id: NodeId, term: number, candidate: NodeId): NodeId | undefined {
    const votes = this.#votes.get(id) ?? new Map<number, NodeId>();
    this.#votes.set(id, votes);
    const before = votes.get(term);
    if (before === undefined) votes.set(term, candidate);
    return before;
  }
}

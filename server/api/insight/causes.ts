/**
 * Gives each change of the leader a cause. A leader that steps down names its own. Any other node
 * sees only signs of it, which are in its earlier log messages.
 */
import type { LogFields } from "../../platform/logger.ts";

/** Older events are not considered a cause. */
const NEAR_MS = 5_000;

export class Causes {
  /** How often a leadership of this node has ended, by reason. */
  readonly stepDowns = new Map<string, number>();
  /** When this node lost the connection to other nodes, by their ids. */
  readonly #lostLinks = new Map<unknown, number>();
  #stoodStillMs = Number.NEGATIVE_INFINITY;
  #leader: unknown;
  #cause: string | undefined;

  /** Returns the cause of a message with these fields; undefined if it needs none. */
  of(fields: LogFields, nowMs: number): string | undefined {
    if (fields["stallMs"] !== undefined) this.#stoodStillMs = nowMs;
    if (fields["peer"] !== undefined) this.#lostLinks.set(fields["peer"], nowMs);
    const { role, leader, reason, cause: named } = fields;
    if (typeof role !== "string") return undefined;
    const last = this.#leader;
    if (last === undefined && leader === null) return undefined;
    if (typeof reason === "string")
      this.stepDowns.set(reason, (this.stepDowns.get(reason) ?? 0) + 1);
    if (typeof named === "string") this.#cause = named;
    // The cause is reported when the old leader is given up, and again when there is a new one.
    this.#cause ??= leader === last ? undefined : this.#lossOf(last, role, nowMs);
    const cause = this.#cause;
    if (leader !== null) {
      this.#leader = leader;
      this.#cause = undefined;
    }
    return cause;
  }

  #lossOf(last: unknown, role: string, nowMs: number): string {
    const isNear = (atMs = Number.NEGATIVE_INFINITY): boolean => nowMs - atMs < NEAR_MS;
    if (last === undefined) return "this is the first leader since the node started";
    if (isNear(this.#stoodStillMs)) return "this process was not scheduled";
    if (isNear(this.#lostLinks.get(last))) return `the connection to node ${last} was lost`;
    if (role === "pre-candidate") return `node ${last} sent nothing`;
    // Only the target of a transfer campaigns without asking for pre-votes.
    if (role === "candidate") return `node ${last} transferred leadership`;
    return "another node started an election";
  }
}

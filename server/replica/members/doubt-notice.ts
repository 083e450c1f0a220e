/** Tells the operator why a node does not serve yet: in the log, and in the node's status. */
import type { MonotonicMs } from "../../../raft/index.ts";
import type { ReplicaLog } from "../options.ts";
import { type Doubt, eventOfDoubt, explainDoubt, type StartDoubt } from "./start-doubt.ts";

/** Founders that start together connect within this time, and an election ends within it. */
export const NOTICE_AFTER_MS = 2_000;
const NOTICE_EVERY_MS = 60_000;

interface Deps {
  readonly log: ReplicaLog;
  readonly startedAtMs: MonotonicMs;
  /** The argument of `member replace` for this node. */
  readonly ownWords: () => string;
}

export class DoubtNotice {
  readonly #deps: Deps;
  #dueMs: MonotonicMs;
  #last: { readonly key: string; readonly doubt: StartDoubt } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#dueMs = deps.startedAtMs + NOTICE_AFTER_MS;
  }

  /** The doubt, once it has been logged. */
  get shown(): StartDoubt | undefined {
    return this.#last?.doubt;
  }

  /** Logs a doubt when it changes, and now and then while it lasts. */
  tick(doubt: Doubt | undefined, nowMs: MonotonicMs): void {
    if (doubt === undefined) {
      this.#last = undefined;
      this.#dueMs = Math.min(this.#dueMs, nowMs + NOTICE_AFTER_MS);
      return;
    }
    const { kind, members } = doubt;
    const key = `${kind} ${members.toSorted((one, other) => one - other).join()}`;
    const hasChanged = this.#last !== undefined && this.#last.key !== key;
    if (nowMs < this.#dueMs && !hasChanged) return;
    this.#dueMs = nowMs + NOTICE_EVERY_MS;
    this.#last = { key, doubt: explainDoubt(doubt, this.#deps.ownWords()) };
    const { text, advice } = this.#last.doubt;
    const level = kind === "following" ? "info" : "warn";
    this.#deps.log[level]({ event: eventOfDoubt(doubt), members }, `${text}. ${advice}`);
  }
}

/**
 * Checks a trace against the rules while it is recorded. So no trace is stored, and a run ends at
 * the step that breaks a rule. The only thing that this shares with `raft/` is its types.
 */
import type { Envelope, NodeId } from "../../../raft/index.ts";
import { COMMIT_RULES } from "./commit-rules.ts";
import type { GroupPast } from "./group-past.ts";
import { Knowledge } from "./knowledge.ts";
import { LOG_RULES } from "./log-rules.ts";
import { MESSAGE_RULES } from "./message-rules.ts";
import type { Rule, Scene } from "./scene.ts";
import { formatInput, type Start, type State, type Step } from "./trace.ts";
import { TracedLog } from "./traced-log.ts";
import { VOTE_RULES } from "./vote-rules.ts";

const STATE_RULES: readonly Rule[] = [...VOTE_RULES, ...COMMIT_RULES, ...MESSAGE_RULES];

const FRESH_READS = "a read sees all that was committed when it was asked for (thesis 6.4)";
const KNOWN_LOSS = "who has forgotten its term says so (Figure 2, persistent state)";
const ONE_VOTE = "a vote is given once in a term, over all restarts (5.2)";

export const RULE_NAMES: readonly string[] = [
  ...[...LOG_RULES, ...STATE_RULES].map(({ name }) => name),
  FRESH_READS,
  KNOWN_LOSS,
  ONE_VOTE,
];

export class BrokenRule extends Error {
  override readonly name = "BrokenRule";
}

/** The trace of one node from one start to the next. */
export class TraceJudge {
  readonly id: NodeId;
  readonly log: TracedLog;
  readonly #past: GroupPast;
  readonly #knowledge: Knowledge;
  #state: State;
  /**
   * Whether the node has lost an earlier promise. It must mark its messages as recovering until its
   * host trusts it again.
   */
  #hasForgotten: boolean;
  /** The requested reads, with the commit index at the time of the request. */
  readonly #reads = new Map<number, number>();
  #steps = 0;

  constructor(start: Start, past: GroupPast) {
    this.id = start.id;
    this.log = new TracedLog(start);
    this.#past = past;
    this.#knowledge = new Knowledge(start);
    this.#state = start.state;
    // A machine that knows no members is new, although it may have the id of a removed one.
    if (start.configuration.configuration.members.length === 0) past.forget(start.id);
    this.#hasForgotten = start.state.term < past.promisedIn(start.id);
    this.#commitsAreKnown(0);
  }

  take(step: Step): void {
    this.#steps += 1;
    const { input, state: after, change } = step;
    const before = this.#state;
    // Both take effect in the same step.
    this.#knowledge.hear(input, after.term);
    const leaving = input.kind === "flushed" ? this.#knowledge.flushed(input.sequence) : [];
    const { id, log } = this;
    const about = { knowledge: this.#knowledge, past: this.#past };
    const scene: Scene = { id, input, before, after, change, log, ...about };
    // The next leader may replace entries that followers of this one have yet to acknowledge.
    if (before.role === "leader" && after.role !== "leader") {
      this.#past.leaderLogs.set(before.term, log.copy());
    }
    if (change !== undefined) {
      this.#hold(scene, LOG_RULES);
      this.#knowledge.changed(change, before.commitIndex);
      log.take(change);
    }
    this.#hold(scene, STATE_RULES);
    this.#state = after;
    if (after.role === "leader" && before.role !== "leader") {
      this.#past.leaders.set(after.term, id);
      this.#past.leaderLogs.set(after.term, log);
    }
    if (after.commitIndex > before.commitIndex) this.#commitsAreKnown(before.commitIndex);
    this.#follow(scene);
    for (const envelope of leaving) this.#leaves(scene, envelope);
  }

  #hold(scene: Scene, rules: readonly Rule[]): void {
    for (const { name, broken } of rules) {
      const what = broken(scene);
      if (what !== undefined) this.#fail(scene, name, what);
    }
  }

  #fail({ input }: Pick<Scene, "input">, rule: string, what: string): never {
    const where = `node ${this.id}, step ${this.#steps} (${formatInput(input)})`;
    throw new BrokenRule(`${where}: ${what}; the rule: ${rule}`);
  }

  #commitsAreKnown(before: number): void {
    const { commitIndex, term } = this.#state;
    const from = Math.max(before, this.#past.committedIndex);
    for (let index = from + 1; index <= commitIndex; index += 1) {
      const entryTerm = this.log.termAt(index);
      if (entryTerm === undefined) return;
      this.#past.committed(entryTerm, term);
    }
  }

  /** Applies the effects of an input other than changes of the state. */
  #follow(scene: Scene): void {
    const { input, after } = scene;
    switch (input.kind) {
      case "read":
        if (input.index === undefined) this.#reads.set(input.context, this.#past.committedIndex);
        else this.#read(scene, input.index, this.#past.committedIndex);
        return;
      case "output":
        this.#knowledge.handedOver(input.output, after, this.log.lastIndex);
        for (const { context, index } of input.output.readStates) {
          this.#read(scene, index, this.#reads.get(context) ?? 0);
          this.#reads.delete(context);
        }
        return;
      case "trusted":
        this.#hasForgotten = false;
        return;
      default:
        return;
    }
  }

  #read(scene: Scene, index: number, committed: number): void {
    if (index >= committed) return;
    this.#fail(scene, FRESH_READS, `reads at ${index}, ${committed} was committed`);
  }

  /** Checks a message when it is sent, because its promise outlives the process. */
  #leaves(scene: Scene, { term, to, message, isRecovering }: Envelope): void {
    if (this.#hasForgotten && !isRecovering) {
      const promised = this.#past.promisedIn(this.id);
      this.#fail(
        scene,
        KNOWN_LOSS,
        `says ${message.kind} in term ${term}, once promised ${promised}`,
      );
    }
    const isPreVote = "phase" in message && message.phase === "pre-vote";
    if (isPreVote) return;
    // Other nodes do not rely on the term of a node that says that it may have forgotten promises.
    if (!isRecovering) this.#past.promised(this.id, term);
    const isGrant = message.kind === "request-vote-response" && message.granted;
    if (!isGrant && message.kind !== "request-vote") return;
    const candidate = isGrant ? to : this.id;
    const voted = this.#past.voted(this.id, term, candidate) ?? candidate;
    if (voted === candidate) return;
    this.#fail(
      scene,
      ONE_VOTE,
      `votes for ${candidate} in term ${term}, where it voted for ${voted}`,
    );
  }
}

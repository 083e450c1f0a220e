/**
 * What callers were answered and may ask for again, so that a call that is repeated after a lost
 * answer is carried out once. Part of the replicated state.
 *
 * - A caller says up to where it has its answers. Those are forgotten, and copies of those calls
 *   are refused.
 * - A call is carried out within `KEPT_MS` of when it was sent, and its caller is forgotten after
 *   twice that without any. So no copy comes to a place where nobody remembers.
 */
import type { MachineCall } from "./call.ts";

export const KEPT_MS = 600_000;

/** `loss` says what the JSON lacks of a result. It is apart, since all releases hash the JSON. */
export type Answer = readonly [json: string, loss?: string];

export interface SavedCaller {
  readonly caller: number;
  readonly usedAt: number;
  readonly lowestUnanswered: number;
  readonly answers: readonly (readonly [sequence: number, ...answer: Answer])[];
}

interface Caller {
  usedAt: number;
  lowestUnanswered: number;
  readonly answers: Map<number, Answer>;
}

export class Answers {
  /** In the order of their last use. */
  readonly #callers = new Map<number, Caller>();

  /** Calls `carryOut` unless the call was executed before, or may have been. */
  once(call: MachineCall, time: number, late: Answer, carryOut: () => Answer): Answer {
    this.#forget(time);
    const { caller: id, sequence, lowestUnanswered } = call;
    const caller = this.#callers.get(id) ?? newCaller();
    const known = caller.answers.get(sequence);
    if (known !== undefined) return known;
    if (sequence < caller.lowestUnanswered || call.sentAt + KEPT_MS < time) return late;
    this.#callers.delete(id);
    this.#callers.set(id, caller);
    caller.usedAt = time;
    caller.lowestUnanswered = Math.max(caller.lowestUnanswered, lowestUnanswered);
    for (const answered of caller.answers.keys()) {
      if (answered < caller.lowestUnanswered) caller.answers.delete(answered);
    }
    const answer = carryOut();
    caller.answers.set(sequence, answer);
    return answer;
  }

  save(): readonly SavedCaller[] {
    return [...this.#callers].map(([caller, { answers, ...numbers }]) => {
      const saved = [...answers].map(([sequence, answer]) => [sequence, ...answer] as const);
      return { caller, ...numbers, answers: saved };
    });
  }

  load(saved: readonly SavedCaller[]): void {
    this.#callers.clear();
    for (const { caller, answers, ...numbers } of saved) {
      const pairs = answers.map(([sequence, ...answer]) => [sequence, answer] as const);
      this.#callers.set(caller, { ...numbers, answers: new Map(pairs) });
    }
  }

  #forget(time: number): void {
    for (const [id, { usedAt }] of this.#callers) {
      if (usedAt + 2 * KEPT_MS >= time) return;
      this.#callers.delete(id);
    }
  }
}

function newCaller(): Caller {
  return { usedAt: 0, lowestUnanswered: 0, answers: new Map() };
}

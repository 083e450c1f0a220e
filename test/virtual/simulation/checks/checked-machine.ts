/** One state machine without a cluster, whose answers are checked against the specification. */

import assert from "node:assert/strict";
import { encodeCommands, type SeededRandom } from "../../../../raft/index.ts";
import { SESSION_LIMITS } from "../../../../server/kv/3-execution/sessions/sessions.ts";
import { type KvResult, KvStateMachine } from "../../../../server/kv/index.ts";
import { isSameResult } from "../specification/same.ts";
import { Specification } from "../specification/specification.ts";
import { type Intent, jsonOf } from "../workload/operation.ts";
import { encode } from "../workload/translation.ts";

/** The cluster time of the first entry. */
export const START_MS = 1_000;
const PLACE = { group: 0, term: 1 } as const;

export class CheckedMachine {
  readonly machine = new KvStateMachine({ sessionLimits: SESSION_LIMITS });
  readonly #specification = new Specification(SESSION_LIMITS);
  readonly #name: string;
  readonly #level: number;
  readonly #random: SeededRandom;
  #index = 1;

  /** A failure's message begins with `name`. */
  constructor(name: string, level: number, random: SeededRandom) {
    this.#name = name;
    this.#level = level;
    this.#random = random;
    const raise = { ...PLACE, type: "feature-level", index: 1, time: START_MS, level } as const;
    this.machine.apply([raise], () => {});
  }

  /** Applies the next entry. Throws if its answer or the revision is not the specified one. */
  apply(intent: Intent, time: number, wallMs: number): KvResult {
    const index = ++this.#index;
    const data = encodeCommands([encode(intent, index, this.#random)], wallMs);
    const answers: KvResult[] = [];
    const entry = { ...PLACE, type: "command", index, time, data } as const;
    this.machine.apply([entry], (_entry, _ordinal, result) => answers.push(result));
    const [answer] = answers;
    assert.ok(answer);
    const moment = { time, wallMs, level: this.#level };
    this.#specification.begin(moment);
    const expected = this.#specification.execute(intent, moment, answer);
    const said = `${this.#name}, ${index}: ${jsonOf(intent)} is answered ${jsonOf(answer)}`;
    assert.ok(isSameResult(expected, answer), `${said}, right is ${jsonOf(expected)}`);
    assert.equal(this.machine.revision, this.#specification.revision, said);
    return answer;
  }
}

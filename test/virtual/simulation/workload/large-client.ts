/**
 * A client whose commands are large for the tiny budget that it sets: they are deferred, staged in
 * parts, run as long scripts, or refused. The ledger checks what they do. This client checks that
 * exactly those beyond the budget are refused.
 */

import type { SeededRandom } from "../../../../raft/index.ts";
import type { Operation, Step } from "../../../../server/kv/2-commands/command/operation.ts";
import { BUDGET_RECORDS, type KvResult } from "../../../../server/kv/index.ts";
import type { WriteOutcome } from "../../../../server/replica/outcome.ts";
import { require } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick, pickAny } from "../environment/chance.ts";
import { asScript } from "../node/script-runner.ts";
import type { Client } from "./client.ts";
import type { Intent } from "./operation.ts";
import { encode } from "./translation.ts";
import { NO_CONDITION } from "./wishes.ts";

/** The other clients stay below it. */
const ELEMENTS_MAX = 60;
/** An ordinary entry does not execute a step with more elements than about 40. */
const COUNTS = [5, 35, 50, ELEMENTS_MAX, ELEMENTS_MAX + 1] as const;
const ITEMS_KEPT = 3;
const THINK_MS = 400;
const BUDGET: Intent = {
  kind: "system",
  write: {
    compares: [],
    changes: [{ name: BUDGET_RECORDS.elementsMax, value: `${ELEMENTS_MAX}`, ttlMs: 0 }],
  },
};

interface Wish {
  readonly intent: Intent;
  /** The number of keys or elements that its first step writes; undefined if that is not known. */
  readonly count?: number;
}

export class LargeClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  #hasBudget = false;
  #sent = 0;
  #underWay = 0;
  #isStopped = false;

  constructor(id: number, cluster: Cluster) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `large client ${id}`);
    this.#next();
  }

  get underWay(): number {
    return this.#underWay;
  }

  stop(): void {
    this.#isStopped = true;
  }

  burst(operations: number): void {
    if (!this.#hasBudget) return;
    for (let left = operations; left > 0; left -= 1) this.#write(() => {});
  }

  lastWord(done: (isApplied: boolean) => void): void {
    this.#cluster.scheduler.after(THINK_MS / 10, () => {
      this.#send(BUDGET, false, ({ kind }) => done(kind === "applied"));
    });
  }

  #next(): void {
    this.#cluster.scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      if (this.#hasBudget) this.#write(() => this.#next());
      else if (!this.#cluster.ledger.isServed) this.#next();
      else {
        this.#send(BUDGET, false, ({ kind }) => {
          this.#hasBudget = kind === "applied";
          this.#next();
        });
      }
    });
  }

  #write(done: () => void): void {
    const { intent, count } = this.#wish();
    const isScript = intent.kind === "run" && chance(this.#random, 0.25);
    this.#send(intent, isScript, (outcome) => {
      const why = outcome.kind === "applied" ? "" : `: ${outcome.reason}`;
      this.#cluster.tally.count(`large command ${outcome.kind}${why}`);
      if (outcome.kind === "applied") this.#judge(outcome.result, count);
      done();
    });
  }

  #judge(result: KvResult, count: number | undefined): void {
    const first = result.kind === "run" ? result.results[0] : result;
    const isOver = first?.kind === "refused" && first.reason === "over-budget";
    if (isOver) this.#cluster.tally.count("large command over budget");
    require(count === undefined || isOver === count > ELEMENTS_MAX, () =>
      `a step of ${count} elements is answered ${first?.kind}, the budget is ${ELEMENTS_MAX}`);
  }

  #send(intent: Intent, isScript: boolean, done: (outcome: WriteOutcome) => void): void {
    const { ledger, trace, endpoints } = this.#cluster;
    const node = pickAny(this.#random, endpoints);
    require(node !== undefined, () => "a cluster has a node");
    const attempt = ledger.begin(intent, ledger.seen);
    const command = encode(intent, attempt.id, this.#random);
    trace.line(
      `large client ${this.id} sends ${attempt.id} to ${node.id}: ${command.length} bytes`,
    );
    this.#underWay += 1;
    const forward = chance(this.#random, 0.9);
    this.#cluster.submit(node, isScript ? asScript(command) : command, forward, (outcome) => {
      this.#underWay -= 1;
      trace.line(`large client ${this.id} is told of ${attempt.id}: ${outcome.kind}`);
      ledger.told(attempt, outcome);
      done(outcome);
    });
  }

  #wish(): Wish {
    this.#sent += 1;
    const count = pick(this.#random, COUNTS);
    const prefix = `large ${this.id}/`;
    const range = { start: prefix, end: `${prefix}~` };
    const value = `${this.#sent}`.padEnd(pick(this.#random, [1, 1, 60]), ".");
    const values = Array<string>(count).fill(value);
    const puts = values.map((_, at) => putOf(`${prefix}${at}`, value));
    const key = `large list ${this.id}`;
    const push = stepOf({ kind: "push", key, end: "first", values, onlyExisting: false });
    const trim = stepOf({ kind: "trim", key, first: 0, last: ITEMS_KEPT - 1 });
    const clear = stepOf({ kind: "delete-range", ...range, limit: 2 * ELEMENTS_MAX });
    const whenMet = [{ kind: "delete", keys: range, wantPrevious: false }] as const;
    const block = { kind: "block", compares: [], steps: puts } as const;
    return pick<Wish>(this.#random, [
      { intent: { kind: "run", run: [block] }, count },
      { intent: { kind: "run", run: [block, push, trim] }, count },
      { intent: { kind: "run", run: [push, trim] }, count },
      { intent: { kind: "run", run: [...puts, trim] } },
      { intent: { kind: "run", run: [clear, trim] } },
      { intent: { kind: "nested", transaction: { compares: [], whenMet, otherwise: [] } } },
    ]);
  }
}

function stepOf(operation: Operation<string>): Step<string> {
  return { kind: "operation", operation };
}

function putOf(key: string, value: string): Step<string> {
  const rest = { condition: NO_CONDITION, expiry: { kind: "none" }, wantPrevious: false } as const;
  return stepOf({ kind: "put", key, value, type: "text", ...rest });
}

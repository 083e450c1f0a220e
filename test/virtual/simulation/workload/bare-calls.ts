/**
 * How a client without the client library executes a command. It sends the command to one node
 * after another, gives up after a while, and never reports an unknown outcome as a failure. The
 * ledger learns of each attempt before it is sent and when it is answered.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { type KvResult, withAuthor } from "../../../../server/kv/index.ts";
import type { WriteOutcome } from "../../../../server/replica/outcome.ts";
import type { Input, RecordedCall } from "../../../judges/linearizability/index.ts";
import type { Cluster } from "../cluster.ts";
import { between, chance } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import { type Attempt, type Intent, jsonOf } from "./operation.ts";
import type { Standing } from "./standing.ts";
import { encode, outputOf } from "./translation.ts";

export interface Operation {
  readonly intentOf: () => Intent;
  readonly isRepeatable: boolean;
  readonly floor: number;
  readonly deadlineMs: number;
  readonly finish: (result: KvResult | undefined) => void;
  /** The call in the history that is checked at the end. */
  readonly call: RecordedCall | undefined;
  tries: number;
  /** Whether an attempt may take effect although nobody was told its result. */
  isUnknown: boolean;
}

const PATIENCE_MS = 4_000;
/** Gives a node enough time to answer that it does not know the outcome. */
const ATTEMPT_MS_EXTRA = 400;
/** Results that the servers do not remember, so that the write may still be executed later. */
const FORGOTTEN: ReadonlySet<KvResult["kind"]> = new Set(["sessions-full", "refused"]);
const BACKOFF_MS = 40;
const BACKOFF_MS_MAX = 400;

export class BareCalls {
  readonly #cluster: Cluster;
  readonly #standing: Standing;
  readonly #random: SeededRandom;

  constructor(cluster: Cluster, standing: Standing, random: SeededRandom) {
    this.#cluster = cluster;
    this.#standing = standing;
    this.#random = random;
  }

  start(
    intentOf: () => Intent,
    input: Input | undefined,
    isRepeatable: boolean,
    finish: (result: KvResult | undefined) => void,
  ): Operation {
    const { scheduler, ledger, history } = this.#cluster;
    this.#standing.underWay += 1;
    const operation: Operation = {
      intentOf,
      isRepeatable,
      floor: ledger.seen,
      deadlineMs: scheduler.nowMs + PATIENCE_MS,
      finish,
      call: input === undefined ? undefined : history.call(`${this.#standing.client}`, input),
      tries: 0,
      isUnknown: false,
    };
    this.#try(operation);
    return operation;
  }

  #try(operation: Operation): void {
    const { scheduler, shape } = this.#cluster;
    operation.tries += 1;
    let isOver = false;
    const once = (outcome: WriteOutcome): void => {
      if (isOver) return;
      isOver = true;
      this.#concluded(operation, outcome);
    };
    this.send(
      operation.intentOf(),
      operation.floor,
      this.#standing.chooseNode(operation.tries),
      once,
    );
    scheduler.after(shape.timing.requestTimeoutMs + ATTEMPT_MS_EXTRA, () =>
      once({ kind: "unknown", reason: "timeout" }),
    );
  }

  #concluded(operation: Operation, outcome: WriteOutcome): void {
    const { scheduler, tally } = this.#cluster;
    if (outcome.kind === "applied") {
      this.#finish(operation, outcome.result);
      return;
    }
    if (outcome.kind === "unknown") operation.isUnknown = true;
    else tally.count(`refused: ${outcome.reason}`);
    const isLate = scheduler.nowMs >= operation.deadlineMs;
    const mayRepeat = operation.isRepeatable || outcome.kind === "not-applied";
    if (isLate || !mayRepeat) {
      this.#finish(operation, undefined);
      return;
    }
    const backoffMs = Math.min(BACKOFF_MS * 2 ** operation.tries, BACKOFF_MS_MAX);
    scheduler.after(between(this.#random, backoffMs / 2, backoffMs), () => this.#try(operation));
  }

  #finish(operation: Operation, result: KvResult | undefined): void {
    this.#standing.underWay -= 1;
    const { tally } = this.#cluster;
    if (result !== undefined) {
      tally.count("write answered");
      if (result.kind === "refused") tally.count(`write refused: ${result.reason}`);
      if ("revision" in result) this.#standing.saw(result.revision);
    } else tally.count(operation.isUnknown ? "write unknown" : "write failed");
    conclude(operation, result);
    operation.finish(result);
  }

  /** Makes one attempt. Any answer must be true, no matter when it comes. */
  send(
    intent: Intent,
    floor: number,
    node: SimulatedNode,
    done: (outcome: WriteOutcome) => void,
  ): void {
    const { ledger, trace } = this.#cluster;
    const isSigned = this.#cluster.usesTokens && ledger.isServed;
    const author = isSigned ? this.#standing.client : 0;
    const attempt = ledger.begin(intent, floor, author);
    const unsigned = encode(intent, attempt.id, this.#random);
    const command = author === 0 ? unsigned : withAuthor(unsigned, author);
    if (trace.keepsLines) {
      trace.line(
        `client ${this.#standing.client} sends ${attempt.id} to ${node.id}: ${jsonOf(intent)}`,
      );
    }
    const forward = chance(this.#random, 0.9);
    this.#cluster.submit(node, command, forward, (outcome) => {
      this.#answered(attempt, outcome);
      if (outcome.kind === "applied") this.#standing.lastNode = node;
      done(outcome);
    });
  }

  #answered(attempt: Attempt, outcome: WriteOutcome): void {
    const { ledger, trace } = this.#cluster;
    if (trace.keepsLines) {
      trace.line(`client ${this.#standing.client} is told of ${attempt.id}: ${jsonOf(outcome)}`);
    }
    ledger.told(attempt, outcome);
  }
}

/**
 * A refused write has no effect, unless one of its attempts may still take effect. Refusals for
 * lack of room or of a token are not remembered, so a copy of the write may be executed later.
 */
function conclude({ call, isUnknown }: Operation, result: KvResult | undefined): void {
  const output = result === undefined ? undefined : outputOf(result);
  if (output !== undefined) call?.ok(output);
  else if (isUnknown || (result !== undefined && FORGOTTEN.has(result.kind))) call?.unknown();
  else call?.fail();
}

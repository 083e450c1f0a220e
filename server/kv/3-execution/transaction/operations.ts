/**
 * Executes single operations by their rows (operations/row.ts), within the limits of one command.
 * All protocols and transactions use them. An operation that cannot be executed changes nothing and
 * returns the reason.
 */
import type { Operation } from "../../2-commands/command/operation.ts";
import type { OperationResult } from "../../2-commands/results/result.ts";
import { CollectionOperations } from "../collections/collection-operations.ts";
import { ListOperations } from "../collections/list-operations.ts";
import { measuredBy } from "../collections/trimming.ts";
import { Allowance } from "../limits/allowance.ts";
import type { Leases } from "../limits/coordination-limits.ts";
import type { CommandLimits } from "../limits/limits.ts";
import type { Moment } from "../limits/moment.ts";
import type { Execution } from "../operations/row.ts";
import { rowOf } from "../operations/table.ts";
import { StreamOperations } from "../streams/stream-operations.ts";
import { ValueOperations } from "../values/value-operations.ts";

export class Operations {
  readonly #keys: Execution["keys"];
  /** What the current command may still do. */
  readonly left = new Allowance();
  readonly #values: ValueOperations;
  readonly #elements: CollectionOperations;
  readonly #lists: ListOperations;
  readonly #streams: StreamOperations;
  #moment: Moment = { time: 0, wallMs: 0, index: 0, author: 0 };

  constructor(keys: Execution["keys"], leases: Leases) {
    this.#keys = keys;
    this.#values = new ValueOperations(keys, leases, this.left);
    this.#elements = new CollectionOperations(keys, this.left);
    this.#lists = new ListOperations(keys, this.left);
    this.#streams = new StreamOperations(keys, this.left);
  }

  /** Begins a command. */
  begin(moment: Moment, limits: CommandLimits): void {
    this.#moment = moment;
    this.#values.begin(moment);
    this.left.begin(limits);
  }

  /** Executes operations that were checked together, each of which does everything or nothing. */
  asWhole<Result>(work: () => Result): Result {
    const wasWhole = this.left.isWhole;
    this.left.isWhole = true;
    const result = work();
    this.left.isWhole = wasWhole;
    return result;
  }

  /** An operation without a change uses no revision; the caller must check `records.revision`. */
  do(operation: Operation, revision: number): OperationResult {
    const row = rowOf(operation);
    const { collections } = this.#keys;
    const hasKey = collections.size > 0 && "key" in operation;
    const head = hasKey ? collections.open(operation.key) : undefined;
    // The items are measured in order to decide on the refusal, so a refused trim costs as much.
    if (head !== undefined && operation.kind === "trim") {
      this.left.compared -= measuredBy(head, operation, this.left.limits);
    }
    const reason = row.refusal(this.#keys, operation, head, this.left.limits);
    // A transaction has checked that enough job ids remain, so an overflow is ignored here.
    const hasIds = reason === "overflow" && operation.kind === "add-job" && this.left.isWhole;
    if (reason !== undefined && !hasIds) return { kind: "refused", reason, at: 0 };
    const execution = {
      keys: this.#keys,
      values: this.#values,
      elements: this.#elements,
      lists: this.#lists,
      streams: this.#streams,
      allowance: this.left,
      revision,
      moment: this.#moment,
      head,
    };
    return row.execute(execution, operation);
  }
}

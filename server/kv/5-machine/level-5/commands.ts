/** Below feature level 6, the commands of Redis and etcd clients have the fixed limits, too. */

import type { NestedTransaction } from "../../2-commands/command/nested-transaction.ts";
import type { Run } from "../../2-commands/command/operation.ts";
import type { NestedDone } from "../../2-commands/results/nested-result.ts";
import type { Refused, RunDone } from "../../2-commands/results/result.ts";
import { runAtLevel5 } from "../../3-execution/level-5/runs.ts";
import type { RecordExecutor } from "../../3-execution/transaction/executor.ts";

export class Level5Commands {
  readonly #state: { readonly executor: RecordExecutor };

  constructor(state: { readonly executor: RecordExecutor }) {
    this.#state = state;
  }

  run({ run, author }: { readonly run: Run; readonly author: number }): RunDone {
    return runAtLevel5(this.#state.executor, run, author);
  }

  nested(transaction: NestedTransaction, author: number): NestedDone | Refused {
    const { executor } = this.#state;
    return executor.nested(transaction, author, executor.limits);
  }
}

/** Lets a transaction find the name and the options of a queue object, which keeps them private. */
import { isBytes, nameOf } from "../encoding/any-value.ts";
import type { Key } from "../encoding/key.ts";
import { InvalidArgumentError } from "../errors.ts";
import type { Name } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import type { QueueTarget } from "./jobs.ts";

/** What `kv.queue` returns. */
export interface QueueOf<Value> {
  add(value: Value): unknown;
}

const TARGETS = new WeakMap<object, QueueTarget>();

export function registerQueue(queue: object, target: QueueTarget): void {
  TARGETS.set(queue, target);
}

/** The same name means another queue in another database, and may do so for another client. */
export function queueFor(
  caller: ClusterCaller,
  queue: Key | Name | QueueOf<never>,
): Pick<QueueTarget, "serializer"> & { readonly name: Key } {
  if (typeof queue === "string" || isBytes(queue))
    return { name: queue, serializer: caller.serializer };
  if (typeof queue === "number" || typeof queue === "bigint")
    return queueFor(caller, nameOf("the name of a queue", queue));
  const target = TARGETS.get(queue);
  if (target?.caller === caller) return target;
  if (target === undefined)
    throw new InvalidArgumentError("txn().enqueue takes a name, or what kv.queue has returned");
  const { database } = target.caller;
  throw new InvalidArgumentError(
    database === caller.database
      ? "txn().enqueue got a queue of another client; use a queue of the transaction's client"
      : `txn().enqueue in database ${caller.database} got a queue of database ${database}; use kv.database(${database}).txn()`,
  );
}

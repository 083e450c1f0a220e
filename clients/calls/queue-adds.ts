/** The calls that add jobs. Those of one group are serialised, and the others run in parallel. */

import { listOf, object, optional, text } from "../contract/schema.ts";
import { jobAddedSchema, LIMITS, transactionResponseSchema } from "../contract.ts";
import { ADD, ADD_ONCE } from "../encoding/arguments.ts";
import { decode } from "../encoding/decode.ts";
import { withQuery } from "../encoding/key.ts";
import { keyMember } from "../encoding/request-json.ts";
import { decimal, inMs } from "../encoding/request-options.ts";
import { CONTENT_TYPES } from "../encoding/value-body.ts";
import { InvalidArgumentError } from "../errors.ts";
import type { AddOnceOptions, AddOptions, GuardedOptions } from "../options.ts";
import type { Write } from "../transport/caller.ts";
import { traced } from "../transport/tracing.ts";
import { AddBatches } from "./add-batches.ts";
import { BATCH_LENGTH_MAX, type Jobs } from "./add-order.ts";
import { type EncodedJob, encodeJob, jobMembers } from "./job-values.ts";
import type { AddedOnce, QueueTarget } from "./jobs.ts";
import { keyOfQueue } from "./queue-paths.ts";
import { Transaction, transactionWrite } from "./transaction.ts";

const resultsSchema = listOf(object({ id: optional(text) }));

interface Call {
  /** The request that the call sends if it is not batched. */
  readonly write: Write;
  /** Undefined if the call shares no request. */
  readonly steps: readonly string[] | undefined;
  /** Returns the results in the response to `write`. */
  readonly resultsIn: (body: unknown) => readonly unknown[];
}

export class QueueAdds {
  readonly #queue: QueueTarget;
  readonly #batches: AddBatches;

  constructor(queue: QueueTarget) {
    this.#queue = queue;
    this.#batches = new AddBatches(queue.caller);
  }

  async add(value: unknown, given: AddOptions): Promise<string | undefined> {
    const options = ADD.check(given, "queue.add");
    const job = encodeJob(value, this.#queue.serializer);
    // Both routes refuse an empty job, but the single-job route's error suggests a wrong path.
    if (job.body.length === 0) return (await this.#addAll([job], options))?.[0];
    const headers = { "content-type": CONTENT_TYPES[job.type] };
    const path = withQuery(this.#queue.path, [
      ["delayMs", decimal(inMs(options.delayMs, options.delay))],
      ["atMs", decimal(options.at?.valueOf())],
      ["group", options.group],
    ]);
    const write = { name: "queue.add", method: "POST", path, body: job.body, headers } as const;
    const isPlain = job.type !== "binary" && Object.keys(options).every((name) => name === "group");
    const shares = job.body.length <= BATCH_LENGTH_MAX && (isPlain || sharesInGroup(options));
    const steps = shares ? [this.#stepOf(job, options)] : undefined;
    const [result = {}] = await this.#send({ write, steps, resultsIn: (body) => [body] }, options);
    return decode(jobAddedSchema, result, "unknown").id;
  }

  async addMany(
    values: readonly unknown[],
    given: AddOptions,
  ): Promise<readonly string[] | undefined> {
    const options = ADD.check(given, "queue.addMany");
    const { transactionStepsMax } = LIMITS;
    if (!Array.isArray(values) || values.length > transactionStepsMax)
      throw new InvalidArgumentError(`addMany takes a list of at most ${transactionStepsMax} jobs`);
    const jobs = Array.from(values, (value) => encodeJob(value, this.#queue.serializer));
    return this.#addAll(jobs, options);
  }

  async addOnce(key: string, value: unknown, given: AddOnceOptions): Promise<AddedOnce> {
    const options = ADD_ONCE.check(given, "queue.addOnce");
    const { caller, name, serializer } = this.#queue;
    const marker = keyOfQueue(this.#queue, "once", key);
    const ttlMs = inMs(options.ttlMs, options.ttl);
    if (!ttlMs) throw new InvalidArgumentError('addOnce needs a ttl for its key, such as "1d"');
    let body: unknown;
    const txn = new Transaction(async (json) => {
      const write = transactionWrite(json, "queue.add");
      [body] = await this.#send({ write, steps: undefined, resultsIn: (all) => [all] }, options);
      return body;
    }, caller);
    const { delayMs, delay, at, group } = options;
    txn.enqueue(name, value, { delayMs, delay, at, group, serializer });
    txn.ifAbsent(marker).put(marker, "", { ttlMs });
    const { succeeded } = await txn.commit();
    return { added: succeeded, id: idsIn(resultsOfTransaction(body))[0] };
  }

  async #addAll(
    jobs: readonly EncodedJob[],
    options: AddOptions,
  ): Promise<readonly string[] | undefined> {
    const all = jobs.map((job) => this.#stepOf(job, options));
    const write = transactionWrite(`{"compare":[],"then":[${all}],"else":[]}`, "queue.add");
    const shares = jobs.length > 0 && sharesInGroup(options);
    const call = { write, steps: shares ? all : undefined, resultsIn: resultsOfTransaction };
    const ids = idsIn(await this.#send(call, options));
    return ids.length === jobs.length ? ids : undefined;
  }

  #stepOf(job: EncodedJob, options: AddOptions): string {
    const delayMs = inMs(options.delayMs, options.delay);
    const delay = delayMs === undefined ? "" : `,"delayMs":${delayMs}`;
    const date = options.at === undefined ? "" : `,"atMs":${Number(options.at)}`;
    const members = `${keyMember(this.#queue.name)},${jobMembers(job, options.group)}`;
    return `{"op":"enqueue",${members}${delay}${date}}`;
  }

  /** Each call has its own trace, also if it shares its request. */
  #send({ write, steps, resultsIn }: Call, options: AddOptions): Promise<readonly unknown[]> {
    const { caller, name } = this.#queue;
    return caller.keepOpen((send) =>
      traced(write, caller.database, async (onTry) => {
        const listeners = onTry === undefined ? [] : [onTry];
        const jobs = steps !== undefined && caller.isBatching ? { steps, listeners } : undefined;
        const sendAlone = async (own: GuardedOptions) =>
          resultsIn((await send({ ...write, onTry }, own)).body);
        if (options.group === undefined)
          return (jobs && (await this.#batches.join(jobs, send))) ?? sendAlone(options);
        // Calls that resume after the same response may have different tokens, or be dropped
        // individually.
        const sendShared = (all: Jobs, hasWaited: boolean) =>
          hasWaited ? this.#batches.send(all, send) : this.#batches.join(all, send);
        return caller.addOrder.run(name, options.group, { options, jobs, sendAlone, sendShared });
      }),
    );
  }
}

/** A signal, a time limit or a lock would apply to all jobs of the request. */
function sharesInGroup({ group, signal, timeoutMs, timeout, lock }: AddOptions): boolean {
  return group !== undefined && (signal ?? timeoutMs ?? timeout ?? lock) === undefined;
}

function resultsOfTransaction(body: unknown): readonly unknown[] {
  return decode(transactionResponseSchema, body, "unknown").results ?? [];
}

function idsIn(results: readonly unknown[]): readonly string[] {
  return decode(resultsSchema, results, "unknown").flatMap(({ id }) => id ?? []);
}

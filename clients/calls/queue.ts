/**
 * A durable queue. A job is added exactly once, and delivered until a worker acknowledges it:
 *
 *     const mails = kv.queue<Mail>("mails");
 *     await mails.add({ to: "ann" });
 *     const worker = await mails.work((job) => send(job.value), { concurrency: 10 });
 */
import { listOf, object, optional, text } from "../contract/schema.ts";
import { type JobState, jobAddedSchema, jobsCountedSchema, type QueueCounts } from "../contract.ts";
import { ADD, CLAIM, QUEUE } from "../encoding/arguments.ts";
import { decode } from "../encoding/decode.ts";
import { withQuery } from "../encoding/key.ts";
import { decimal, inMs } from "../encoding/request-options.ts";
import { bytesIn, CONTENT_TYPES, toJson } from "../encoding/value-body.ts";
import { InvalidArgumentError } from "../errors.ts";
import type {
  AddOptions,
  CallOptions,
  ClaimOptions,
  ListJobsOptions,
  QueueOptions,
  ReceiveOptions,
  RedriveOptions,
} from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { AddBatches } from "./add-batches.ts";
import { claimOrWait, queuePath } from "./claims.ts";
import type { ClaimedJob, Job, ListedJob, QueueTarget } from "./jobs.ts";
import type { QueueWorker, TransactionHandler, WorkOptions } from "./queue-worker.ts";
import { Transaction, transactionWrite } from "./transaction.ts";

const jobsAddedSchema = object({ results: optional(listOf(object({ id: text }))) });

/** `Value` is the type of the jobs, which are stored as bytes or as JSON. It is not checked. */
export class Queue<Value = unknown> {
  readonly #queue: QueueTarget;
  readonly #batches: AddBatches;

  constructor(caller: ClusterCaller, name: string, options: QueueOptions) {
    QUEUE.check(options);
    const visibilityMs = inMs(options.visibilityMs, options.visibility);
    this.#queue = { ...options, caller, name, path: queuePath(name), visibilityMs };
    this.#batches = new AddBatches(this.#queue);
  }

  /** Returns the id of the job; undefined if the call was repeated too late for its answer. */
  async add(value: Value, options: AddOptions = {}): Promise<string | undefined> {
    ADD.check(options);
    const bytes = bytesIn(value);
    const headers = { "content-type": CONTENT_TYPES[bytes === undefined ? "json" : "binary"] };
    const body = bytes ?? toJson(value);
    const path = withQuery(this.#queue.path, [
      ["delayMs", decimal(inMs(options.delayMs, options.delay))],
      ["atMs", decimal(options.at?.valueOf())],
    ]);
    const write = { method: "POST", path, body, headers } as const;
    const canJoin = typeof body === "string" && Object.keys(options).length === 0;
    const result = await this.#queue.caller.keepOpen(async (send) => {
      const joined = canJoin ? await this.#batches.add(body, send) : undefined;
      return joined ?? (await send(write, options)).body;
    });
    return decode(jobAddedSchema, result, "unknown").id;
  }

  /**
   * Adds all of up to 1,000 jobs, or none. Returns their ids; undefined if the call was repeated
   * too late for its answer.
   */
  async addMany(
    values: readonly Value[],
    options: AddOptions = {},
  ): Promise<readonly string[] | undefined> {
    ADD.check(options);
    if (!Array.isArray(values)) throw new InvalidArgumentError("addMany takes a list of jobs");
    const { caller, name } = this.#queue;
    const { delayMs, delay, at } = options;
    let body: unknown;
    const txn = new Transaction(async (json) => {
      body = (await caller.write(transactionWrite(json), options)).body;
      return body;
    });
    for (const value of values) txn.enqueue(name, value, { delayMs, delay, at });
    await txn.commit();
    return decode(jobsAddedSchema, body, "unknown").results?.map(({ id }) => id);
  }

  /** Starts a worker, which renews its claims, acknowledges jobs, and retries those that fail. */
  async work(
    handler: TransactionHandler<Value>,
    options: WorkOptions<Value> = {},
  ): Promise<QueueWorker> {
    return (await import("./queue-worker.ts")).work(this.#queue, handler, options);
  }

  /** Claims jobs with receipts; none if none comes within the waiting time. */
  async receive(options: ReceiveOptions = {}): Promise<readonly ClaimedJob<Value>[]> {
    return (await import("./queue-calls.ts")).receive(this.#queue, options);
  }

  async counts(options: CallOptions = {}): Promise<QueueCounts> {
    return (await import("./queue-admin.ts")).counts(this.#queue, options);
  }

  /** Returns the first jobs of a state, without claiming them. */
  async list(state: JobState, options: ListJobsOptions = {}): Promise<readonly ListedJob<Value>[]> {
    return (await import("./queue-admin.ts")).listJobs(this.#queue, state, options);
  }

  /** Moves the dead letters back as new jobs, and returns their number. */
  async redrive(options: RedriveOptions = {}): Promise<number> {
    return (await import("./queue-admin.ts")).redrive(this.#queue, options);
  }

  /** Returns the next job without a receipt, or undefined if none comes within the waiting time. */
  async claim(options: ClaimOptions = {}): Promise<Job<Value> | undefined> {
    CLAIM.check(options);
    return (await claimOrWait<Value>(this.#queue, { hasReceipts: false }, options))[0];
  }

  /** Deletes a job, whoever has it. It can be repeated. */
  async acknowledge(id: string, options: CallOptions = {}): Promise<void> {
    await this.#change("ack", id, options);
  }

  /** Starts the visibility timeout of a job from `claim` again. Returns false if it is gone. */
  async renew(id: string, options: CallOptions = {}): Promise<boolean> {
    return (await this.#change("renew", id, options)) > 0;
  }

  async #change(action: string, id: string, options: CallOptions): Promise<number> {
    const path = withQuery(`${this.#queue.path}/${action}`, [["id", id]]);
    const body = await this.#queue.caller.call({ method: "POST", path }, options);
    return decode(jobsCountedSchema, body, "unknown").count;
  }
}

/**
 * A durable queue. A job is added exactly once, and delivered until a worker acknowledges it:
 *
 *     const mails = kv.queue<Mail>("mails");
 *     await mails.add({ to: "ann" });
 *     const job = await mails.claim({ wait: "30s" });
 *     if (job !== undefined) await send(job.value).then(() => mails.acknowledge(job.id));
 */
import { API_PREFIX, jobAddedSchema, jobsCountedSchema, jobsSchema } from "../contract.ts";
import { CALL, CLAIM, QUEUE } from "../encoding/arguments.ts";
import { decode } from "../encoding/decode.ts";
import { wellFormed, withQuery } from "../encoding/key.ts";
import { decimal, inMs } from "../encoding/request-options.ts";
import { CONTENT_TYPES, isBuffer, toBody, toJson } from "../encoding/value-body.ts";
import { fromBase64 } from "../entry.ts";
import type { CallOptions, ClaimOptions, GuardedOptions, QueueOptions } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";

export interface Job<Value> {
  readonly id: string;
  /** Bytes are returned as a Uint8Array. Other programs can also add a string. */
  readonly value: Value;
  /** 1 for the first delivery. A job that fails again and again has a high number. */
  readonly deliveries: number;
}

/** `Value` is the type of the jobs, which are stored as bytes or as JSON. It is not checked. */
export class Queue<Value = unknown> {
  readonly #caller: ClusterCaller;
  readonly #path: string;
  readonly #visibilityMs: number | undefined;

  constructor(caller: ClusterCaller, name: string, options: QueueOptions) {
    QUEUE.check(options);
    this.#caller = caller;
    this.#path = `${API_PREFIX}/queues/${encodeURIComponent(wellFormed(name))}`;
    this.#visibilityMs = inMs(options.visibilityMs, options.visibility);
  }

  /** Returns the id of the job; undefined if the call was repeated too late for its answer. */
  async add(value: Value, options: GuardedOptions = {}): Promise<string | undefined> {
    CALL.check(options);
    const isBinary = ArrayBuffer.isView(value) || isBuffer(value);
    const headers = { "content-type": CONTENT_TYPES[isBinary ? "binary" : "json"] };
    const body = isBinary ? toBody(value) : toJson(value);
    const write = { method: "POST", path: this.#path, body, headers } as const;
    return decode(jobAddedSchema, (await this.#caller.write(write, options)).body, "unknown").id;
  }

  /** Returns the next job, or undefined if none comes within the waiting time. */
  async claim(options: ClaimOptions = {}): Promise<Job<Value> | undefined> {
    CLAIM.check(options);
    const waitMs = inMs(options.waitMs, options.wait) ?? 0;
    const path = withQuery(`${this.#path}/claim`, [
      ["waitMs", decimal(waitMs)],
      ["visibilityMs", decimal(this.#visibilityMs)],
    ]);
    const body = await this.#caller.call({ method: "POST", path, waitMs }, options);
    const [job] = decode(jobsSchema, body, "unknown").jobs;
    if (job === undefined) return undefined;
    const { id, value, type, deliveries } = job;
    return {
      id,
      value: (type === "binary" ? fromBase64(String(value)) : value) as Value,
      deliveries,
    };
  }

  /** Deletes a job that is done. It can be repeated. */
  async acknowledge(id: string, options: CallOptions = {}): Promise<void> {
    await this.#change("ack", id, options);
  }

  /** Starts the visibility timeout of a long job again. Returns false if the job is gone. */
  async renew(id: string, options: CallOptions = {}): Promise<boolean> {
    return (await this.#change("renew", id, options)) > 0;
  }

  async #change(action: string, id: string, options: CallOptions): Promise<number> {
    const path = withQuery(`${this.#path}/${action}`, [["id", id]]);
    const body = await this.#caller.call({ method: "POST", path }, options);
    return decode(jobsCountedSchema, body, "unknown").count;
  }
}

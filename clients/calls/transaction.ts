/**
 * Transactions, built call by call:
 *
 *     const sale = await kv
 *       .txn()
 *       .ifAbsent("seat/7")
 *       .put("seat/7", "ann")
 *       .add("sold", 1)
 *       .else()
 *       .get("seat/7")
 *       .commit();
 *     if (sale.succeeded) console.log("sold so far:", sale.results[1].value);
 *     else console.log("taken by", sale.results[0]?.value);
 *
 * Each call changes the transaction and returns it, with the type of all results so far. Keys and
 * values are copied at the call.
 */

import {
  listOf,
  nullable,
  object,
  oneOf,
  type Schema,
  text,
  whole,
  yes,
} from "../contract/schema.ts";
import {
  API_PREFIX,
  recordSchema,
  transactionResponseSchema,
  type Versions,
  versionsSchema,
} from "../contract.ts";
import { ENQUEUE } from "../encoding/arguments.ts";
import { decode, decodeEntry } from "../encoding/decode.ts";
import type { Key } from "../encoding/key.ts";
import { withoutAnswer } from "../encoding/passed-over.ts";
import { keyMember, rangeMembers, valueMembers } from "../encoding/request-json.ts";
import { inMs, leaseId } from "../encoding/request-options.ts";
import { CONTENT_TYPES, toJson } from "../encoding/value-body.ts";
import { warnOfIgnored, warnOfOption } from "../encoding/warnings.ts";
import type { Entry } from "../entry.ts";
import { UnexpectedResponseError } from "../errors.ts";
import type { EnqueueOptions, GuardedOptions, PutOptions, Range, Value } from "../options.ts";
import type { Write } from "../transport/caller.ts";
import { encodeJob, jobMembers } from "./job-values.ts";

export type Operator = "=" | "!=" | "<" | ">" | "<=" | ">=";

/** All conditions held. */
export interface Done<Results> {
  readonly succeeded: true;
  readonly revision: number;
  /**
   * One result for each operation. Throws if the answer has no results; the transaction was applied
   * nevertheless.
   */
  readonly results: Results;
}

/** A condition did not hold, so the operations after `else` were executed. */
export interface DoneElse<Results> {
  readonly succeeded: false;
  readonly revision: number;
  readonly results: Results;
}

/** Without a condition, only the first branch is possible. */
export type Committed<Then, Else> = [Else] extends [never]
  ? Done<Then>
  : Done<Then> | DoneElse<Else>;

type List = readonly unknown[];
type Branch = "then" | "else";
type Grown<Then extends List, Else extends List, At extends Branch, Result> = At extends "then"
  ? Transaction<[...Then, Result], Else, At>
  : Transaction<Then, [...Else, Result], At>;
type Conditional<Then extends List, Else extends List, At extends Branch> = Transaction<
  Then,
  [Else] extends [never] ? [] : Else,
  At
>;

type StepOptions = Pick<PutOptions, "type" | "ttlMs" | "ttl" | "lease">;

const OF_RANGE = ["prefix", "start", "end"];

/**
 * What a transaction has in place of the options of single calls. Plain JavaScript can pass these
 * even to an operation that declares no options.
 */
const INSTEAD = {
  ifAbsent: "txn().ifAbsent(key)",
  ifExists: "txn().ifExists(key)",
  ifRevision: "txn().ifRevision(key, revision)",
  keepExpiry: "kv.put, or give txn().put the ttl or the lease again",
  previous: "txn().get(key) before the write",
  lock: "commit({ lock })",
  signal: "commit({ signal })",
  timeout: "commit({ timeout })",
  timeoutMs: "commit({ timeoutMs })",
};

interface Step {
  readonly json: string;
  readonly read: (result: unknown) => unknown;
}

/** Sends the JSON of a transaction and returns the JSON of its answer. */
type Send = (json: string, options: GuardedOptions) => Promise<unknown>;

export function transactionWrite(body: string): Write {
  const headers = { "content-type": CONTENT_TYPES.json };
  return { method: "POST", path: `${API_PREFIX}/txn`, body, headers };
}

export class Transaction<
  Then extends List = [],
  Else extends List = never,
  At extends Branch = "then",
> {
  readonly #send: Send;
  readonly #conditions: string[] = [];
  readonly #then: Step[] = [];
  readonly #else: Step[] = [];
  #steps = this.#then;

  constructor(send: Send) {
    this.#send = send;
  }

  /**
   * For `queue.work`: acknowledges a job in both branches. Returns false, and adds nothing, if the
   * transaction has no operation.
   */
  static finishJob(txn: Transaction, queue: string, receipt: string): boolean {
    if (txn.#then.length + txn.#else.length === 0) return false;
    txn.#steps = txn.#then;
    txn.acknowledge(queue, receipt).else().acknowledge(queue, receipt);
    return true;
  }

  // ---- Conditions; all of them must hold --------------------------------------------------------

  ifAbsent(key: Key): Conditional<Then, Else, At> {
    return this.#require(`${keyMember(key)},"target":"exists","value":false`);
  }

  ifExists(key: Key): Conditional<Then, Else, At> {
    return this.#require(`${keyMember(key)},"target":"exists","value":true`);
  }

  /** The key's record must still have this revision. */
  ifRevision(key: Key, revision: number): Conditional<Then, Else, At> {
    return this.if(key, "revision", "=", revision);
  }

  /** Nothing in the range may have been written or deleted after this revision. */
  ifUnchanged(range: Range, revision: number): Conditional<Then, Else, At> {
    warnOfIgnored("txn().ifUnchanged", range, OF_RANGE);
    return this.#require(`${rangeMembers(range)},"target":"changed","value":${Number(revision)}`);
  }

  /** Compares a number of the record, which is 0 for an absent key, or the value, byte by byte. */
  if(
    key: Key,
    target: "revision" | "createRevision" | "version",
    operator: Operator,
    operand: number,
  ): Conditional<Then, Else, At>;
  if(key: Key, target: "value", operator: Operator, operand: Value): Conditional<Then, Else, At>;
  if(
    key: Key,
    target: string,
    operator: Operator,
    operand: number | Value,
  ): Conditional<Then, Else, At> {
    const value = typeof operand === "number" ? `"value":${operand}` : valueMembers(operand);
    return this.#require(`${keyMember(key)},"target":"${target}","op":"${operator}",${value}`);
  }

  // ---- Operations; each sees the effects of the previous ones -----------------------------------

  /** The operations after this call are executed if a condition does not hold. */
  else(): Transaction<Then, Else, "else">;
  else(): unknown {
    this.#steps = this.#else;
    return this;
  }

  /** Replaces the value and its expiry. Conditions belong to the transaction, as in `ifAbsent`. */
  put(key: Key, value: Value, options: StepOptions = {}): Grown<Then, Else, At, Versions> {
    warnOfIgnored("txn().put", withoutAnswer(options), ["type", "ttlMs", "ttl", "lease"], INSTEAD);
    const { type } = options;
    if (type && !Object.hasOwn(CONTENT_TYPES, type)) {
      warnOfOption("txn().put", "type", 'use "text", "json" or "binary"');
    }
    const members = `${keyMember(key)},${valueMembers(value, type)}${expiryMember(options)}`;
    return this.#add("put", members, readVersions);
  }

  /** Returns the record, or undefined if the key does not exist. */
  get(key: Key): Grown<Then, Else, At, Entry | undefined>;
  get(key: Key, options?: unknown): unknown {
    warnOfIgnored("txn().get", options, [], INSTEAD);
    return this.#add("get", keyMember(key), readRecord);
  }

  /** Returns how many keys were deleted, 0 or 1. */
  delete(key: Key): Grown<Then, Else, At, number>;
  delete(key: Key, options?: unknown): unknown {
    warnOfIgnored("txn().delete", options, [], INSTEAD);
    return this.#add("delete", keyMember(key), readDeleted);
  }

  /**
   * Returns how many keys were deleted. All ranges of a transaction may have 2,000 keys together.
   */
  deleteRange(range: Range): Grown<Then, Else, At, number>;
  deleteRange(range: Range, options?: unknown): unknown {
    warnOfIgnored("txn().deleteRange", options, [], INSTEAD);
    warnOfIgnored("txn().deleteRange", range, OF_RANGE);
    return this.#add("delete", rangeMembers(range), readDeleted);
  }

  /** Returns the records of a range, up to the limit if there is one. */
  range(range: Range, limit?: number): Grown<Then, Else, At, readonly Entry[]> {
    warnOfIgnored("txn().range", range, OF_RANGE, { limit: "range(range, limit)" });
    const limited = limit === undefined ? "" : `,"limit":${Number(limit)}`;
    return this.#add("range", rangeMembers(range) + limited, readItems);
  }

  /**
   * Adds to a 64-bit integer in decimal digits, 0 if the key does not exist. Returns the record.
   */
  add(key: Key, by: number | bigint): Grown<Then, Else, At, Entry>;
  add(key: Key, by: number | bigint, options?: unknown): unknown {
    warnOfIgnored("txn().add", options, [], INSTEAD);
    return this.#add("add", `${keyMember(key)},"by":${BigInt(by)}`, readWritten);
  }

  /** Appends to a value. Returns the whole record. */
  append(key: Key, value: Value): Grown<Then, Else, At, Entry>;
  append(key: Key, value: Value, options?: unknown): unknown {
    warnOfIgnored("txn().append", options, [], INSTEAD);
    return this.#add("append", `${keyMember(key)},${valueMembers(value)}`, readWritten);
  }

  /** Adds a job to the queue with this name, like `queue.add`. Returns the job's id. */
  enqueue<Job>(queue: string, job: Job, due: EnqueueOptions = {}): Grown<Then, Else, At, string> {
    ENQUEUE.check(due, "txn.enqueue");
    const value = jobMembers(encodeJob(job, due.serializer));
    const delayMs = inMs(due.delayMs, due.delay);
    const delay = delayMs === undefined ? "" : `,"delayMs":${delayMs}`;
    const date = due.at === undefined ? "" : `,"atMs":${Number(due.at)}`;
    return this.#add("enqueue", `${keyMember(queue)},${value}${delay}${date}`, readId);
  }

  /** Deletes a claimed job. If the receipt is lost, `commit` rejects with CLAIM_LOST. */
  acknowledge(queue: string, receipt: string): Grown<Then, Else, At, true> {
    return this.#add("ack", `${keyMember(queue)},"receipt":${toJson(receipt)}`, readAcknowledged);
  }

  /** Executes all operations atomically as one revision, exactly once, however often it is sent. */
  async commit(options: GuardedOptions = {}): Promise<Committed<Then, Else>> {
    const [done, others] = [this.#then, this.#else].map((steps) => steps.map(({ json }) => json));
    const json = `{"compare":[${this.#conditions}],"then":[${done}],"else":[${others}]}`;
    return this.#read(await this.#send(json, options));
  }

  // ---- Helpers; the first signature of each has the types of the calls above --------------------

  #require(condition: string): Conditional<Then, Else, At>;
  #require(condition: string): unknown {
    this.#conditions.push(`{${condition}}`);
    return this;
  }

  #add<Result>(
    name: string,
    members: string,
    read: (result: unknown) => Result,
  ): Grown<Then, Else, At, Result>;
  #add(name: string, members: string, read: Step["read"]): unknown {
    this.#steps.push({ json: `{"op":"${name}",${members}}`, read });
    return this;
  }

  #read(body: unknown): Committed<Then, Else>;
  #read(body: unknown): unknown {
    const answer = decode(transactionResponseSchema, body, "unknown");
    const { succeeded, revision, results = [] } = answer;
    const steps = succeeded ? this.#then : this.#else;
    const isWhole = results.length === steps.length && !results.some(isOmitted);
    const read = isWhole ? steps.map(({ read }, at) => read(results[at])) : undefined;
    return {
      succeeded,
      revision,
      get results() {
        if (read !== undefined) return read;
        throw new UnexpectedResponseError(
          "it was executed, but some results are missing from the answer",
          {
            outcome: "applied",
          },
        );
      },
    };
  }
}

/** A node would refuse a ttl beside a lease, but releases of the client have accepted both. */
function expiryMember({ ttlMs, ttl, lease }: StepOptions): string {
  const leftMs = inMs(ttlMs, ttl);
  const id = leaseId("txn().put", lease);
  if (leftMs === undefined) return id === undefined ? "" : `,"lease":${Number(id)}`;
  if (id !== undefined) warnOfOption("txn().put", "lease beside a ttl", "use only one of them");
  return `,"ttlMs":${Number(leftMs)}`;
}

function isOmitted(result: unknown): boolean {
  return omittedSchema.accepts(result);
}

/** An invalid answer does not say whether the transaction was applied. */
function reader<Json, Result>(schema: Schema<Json>, show: (json: Json) => Result) {
  return (result: unknown) => show(decode(schema, result, "unknown"));
}

/** After 4 MiB of values, records are omitted. */
const omittedSchema = object({ omitted: oneOf("record") });
const readVersions = reader(versionsSchema, (versions) => versions);
const readRecord = reader(nullable(recordSchema), (record) =>
  record === null ? undefined : decodeEntry(record),
);
const readWritten = reader(recordSchema, decodeEntry);
const readDeleted = reader(object({ deleted: whole }), ({ deleted }) => deleted);
const readId = reader(object({ id: text }), ({ id }) => id);
const readAcknowledged = reader(object({ acknowledged: yes }), ({ acknowledged }) => acknowledged);
const readItems = reader(object({ items: listOf(recordSchema) }), ({ items }) =>
  items.map(decodeEntry),
);

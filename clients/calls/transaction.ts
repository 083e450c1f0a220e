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
 * values are copied at the call, except for an item whose schema is asynchronous.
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
import * as Check from "../encoding/arguments.ts";
import { decode, decodeEntry } from "../encoding/decode.ts";
import type { Key } from "../encoding/key.ts";
import { type ClientDefaults, ignoreOption } from "../encoding/option-check.ts";
import { keyMember, rangeMembers, valueMembers } from "../encoding/request-json.ts";
import { inMs, leaseId, withType } from "../encoding/request-options.ts";
import { CONTENT_TYPES, toJson } from "../encoding/value-body.ts";
import type { Entry } from "../entry.ts";
import { InvalidArgumentError, UnexpectedResponseError } from "../errors.ts";
import type { EnqueueOptions, GuardedOptions, PutOptions, Range, Value } from "../options.ts";
import type { ClusterCaller, Write } from "../transport/caller.ts";
import { releaseOf } from "./claims.ts";
import { Collection } from "./collection.ts";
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

type ExpiryOptions = Omit<StepOptions, "type">;

/** Keeps an argument from widening `Type`, like `NoInfer`, which older compilers lack. */
type Given<Type> = [Type][Type extends unknown ? 0 : never];

type TransactionClient = ClientDefaults & Partial<Pick<ClusterCaller, "holdings">>;

interface Step {
  /** A promise for an item, since a schema may be asynchronous. */
  readonly json: string | Promise<string>;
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
  readonly #client: TransactionClient;
  readonly #conditions: string[] = [];
  readonly #then: Step[] = [];
  readonly #else: Step[] = [];
  #steps = this.#then;

  constructor(send: Send, client: TransactionClient = {}) {
    this.#client = client;
    this.#send = send;
  }

  /**
   * For `queue.work`: acknowledges a job in both branches, and commits with `send`. Returns false,
   * and sends nothing, if the transaction has no operation.
   */
  static async finishJob(
    txn: Transaction,
    queue: string,
    receipt: string,
    send: Send,
  ): Promise<boolean> {
    if (txn.#then.length + txn.#else.length === 0) return false;
    txn.#steps = txn.#then;
    txn.acknowledge(queue, receipt).else().acknowledge(queue, receipt);
    await txn.#commit(send, {});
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

  /** The item must be as `collection.get` has returned it: unchanged, or absent if undefined. */
  ifItem<Output, Input>(
    collection: Collection<Output, Input>,
    id: string,
    item: { readonly revision: number } | undefined,
  ): Conditional<Then, Else, At> {
    const key = Collection.valuesOf(collection).prefix + id;
    if (item === undefined) return this.ifAbsent(key);
    if (typeof item?.revision === "number") return this.ifRevision(key, item.revision);
    throw new InvalidArgumentError("ifItem takes what collection.get has returned");
  }

  /** Nothing in the range may have been written or deleted after this revision. */
  ifUnchanged(range: Range, revision: number): Conditional<Then, Else, At> {
    Check.STEP_RANGE.check(range, "txn().ifUnchanged", this.#client);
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
    Check.STEP_PUT.check(options, "txn().put", this.#client);
    const { type } = options;
    if (type && !Object.hasOwn(CONTENT_TYPES, type)) {
      ignoreOption(this.#client, "txn().put", "type", 'use "text", "json" or "binary"');
    }
    const expiry = expiryMember(this.#client, options);
    const members = `${keyMember(key)},${valueMembers(value, type)}${expiry}`;
    return this.#add("put", members, readVersions);
  }

  /** Writes a value as JSON, and replaces its expiry. */
  putJson(key: Key, value: unknown, options: ExpiryOptions = {}): Grown<Then, Else, At, Versions> {
    const start = putMembers(this.#client, "txn().putJson", key, "json", options);
    return this.#add("put", `${start},${encodedMembers("json", toJson(value))}`, readVersions);
  }

  /** Writes like `collection.put`. If the collection refuses the value, `commit` rejects. */
  putItem<Output, Input>(
    collection: Collection<Output, Input>,
    id: string,
    value: Given<Input>,
    options: ExpiryOptions = {},
  ): Grown<Then, Else, At, Versions> {
    const values = Collection.valuesOf(collection);
    const start = putMembers(
      this.#client,
      "txn().putItem",
      values.prefix + id,
      values.type,
      options,
    );
    const members = values
      .encode(value, "put")
      .then((text) => `${start},${encodedMembers(values.type, text)}`);
    return this.#add("put", members, readVersions);
  }

  /** Returns how many items were deleted, 0 or 1. */
  deleteItem<Output, Input>(
    collection: Collection<Output, Input>,
    id: string,
  ): Grown<Then, Else, At, number>;
  deleteItem(collection: Collection<unknown>, id: string, options?: unknown): unknown {
    Check.STEP.check(options, "txn().deleteItem", this.#client);
    return this.delete(Collection.valuesOf(collection).prefix + id);
  }

  /** Returns the record, or undefined if the key does not exist. */
  get(key: Key): Grown<Then, Else, At, Entry | undefined>;
  get(key: Key, options?: unknown): unknown {
    Check.STEP.check(options, "txn().get", this.#client);
    return this.#add("get", keyMember(key), readRecord);
  }

  /** Returns how many keys were deleted, 0 or 1. */
  delete(key: Key): Grown<Then, Else, At, number>;
  delete(key: Key, options?: unknown): unknown {
    Check.STEP.check(options, "txn().delete", this.#client);
    return this.#add("delete", keyMember(key), readDeleted);
  }

  /**
   * Returns how many keys were deleted. All ranges of a transaction may have 2,000 keys together.
   */
  deleteRange(range: Range): Grown<Then, Else, At, number>;
  deleteRange(range: Range, options?: unknown): unknown {
    Check.STEP.check(options, "txn().deleteRange", this.#client);
    Check.STEP_RANGE.check(range, "txn().deleteRange", this.#client);
    return this.#add("delete", rangeMembers(range), readDeleted);
  }

  /** Returns the records of a range, up to the limit if there is one. */
  range(range: Range, limit?: number): Grown<Then, Else, At, readonly Entry[]> {
    Check.STEP_READ.check(range, "txn().range", this.#client);
    const limited = limit === undefined ? "" : `,"limit":${Number(limit)}`;
    return this.#add("range", rangeMembers(range) + limited, readItems);
  }

  /**
   * Adds to a 64-bit integer in decimal digits, 0 if the key does not exist. Returns the record.
   */
  add(key: Key, by: number | bigint): Grown<Then, Else, At, Entry>;
  add(key: Key, by: number | bigint, options?: unknown): unknown {
    Check.STEP.check(options, "txn().add", this.#client);
    return this.#add("add", `${keyMember(key)},"by":${BigInt(by)}`, readWritten);
  }

  /** Appends to a value. Returns the whole record. */
  append(key: Key, value: Value): Grown<Then, Else, At, Entry>;
  append(key: Key, value: Value, options?: unknown): unknown {
    Check.STEP.check(options, "txn().append", this.#client);
    return this.#add("append", `${keyMember(key)},${valueMembers(value)}`, readWritten);
  }

  /** Adds a job to the queue with this name, like `queue.add`. Returns the job's id. */
  enqueue<Job>(queue: string, job: Job, due: EnqueueOptions = {}): Grown<Then, Else, At, string> {
    Check.ENQUEUE.check(due, "txn.enqueue", this.#client);
    const value = jobMembers(encodeJob(job, due.serializer ?? this.#client.serializer));
    const delayMs = inMs(due.delayMs, due.delay);
    const delay = delayMs === undefined ? "" : `,"delayMs":${delayMs}`;
    const date = due.at === undefined ? "" : `,"atMs":${Number(due.at)}`;
    return this.#add("enqueue", `${keyMember(queue)},${value}${delay}${date}`, readId);
  }

  /** Deletes a claimed job. If the receipt is lost, `commit` rejects with CLAIM_LOST. */
  acknowledge(queue: string, receipt: string): Grown<Then, Else, At, true> {
    return this.#add("ack", `${keyMember(queue)},"receipt":${toJson(receipt)}`, (result) => {
      this.#client.holdings?.forget(releaseOf(queue, receipt));
      return readAcknowledged(result);
    });
  }

  /** Executes all operations atomically as one revision, exactly once, however often it is sent. */
  commit(options: GuardedOptions = {}): Promise<Committed<Then, Else>> {
    return this.#commit(this.#send, options);
  }

  // ---- Helpers; the first signature of each has the types of the calls above --------------------

  async #commit(send: Send, options: GuardedOptions): Promise<Committed<Then, Else>> {
    const compare = this.#conditions.join();
    const thenCount = this.#then.length;
    const given = [...this.#then, ...this.#else].map(({ json }) => json);
    // Without items, the write begins at once, so a `close` that follows waits for it.
    const steps = given.every((json) => typeof json === "string")
      ? given
      : await Promise.all(given);
    const branches = `"then":[${steps.slice(0, thenCount)}],"else":[${steps.slice(thenCount)}]`;
    return this.#read(await send(`{"compare":[${compare}],${branches}}`, options));
  }

  #require(condition: string): Conditional<Then, Else, At>;
  #require(condition: string): unknown {
    this.#conditions.push(`{${condition}}`);
    return this;
  }

  #add<Result>(
    name: string,
    members: Step["json"],
    read: (result: unknown) => Result,
  ): Grown<Then, Else, At, Result>;
  #add(name: string, members: Step["json"], read: Step["read"]): unknown {
    const enclose = (text: string) => `{"op":"${name}",${text}}`;
    const json = typeof members === "string" ? enclose(members) : members.then(enclose);
    // `commit` rejects with this error, but may be called much later, or never.
    if (typeof json !== "string") json.catch(() => undefined);
    this.#steps.push({ json, read });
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

function putMembers(
  client: ClientDefaults,
  method: string,
  key: Key,
  type: "json" | "text",
  options: ExpiryOptions,
): string {
  Check.STEP_PUT.check(withType(client, method, options, type), method, client);
  return keyMember(key) + expiryMember(client, options);
}

/** JSON that the client has written itself needs no check. */
function encodedMembers(type: "json" | "text", text: string): string {
  return type === "json" ? `"value":${text},"type":"json"` : valueMembers(text);
}

/** A node would refuse a ttl beside a lease, but releases of the client have accepted both. */
function expiryMember(client: ClientDefaults, { ttlMs, ttl, lease }: StepOptions): string {
  const leftMs = inMs(ttlMs, ttl);
  const id = leaseId(client, "txn().put", lease);
  if (leftMs === undefined) return id === undefined ? "" : `,"lease":${Number(id)}`;
  if (id !== undefined)
    ignoreOption(client, "txn().put", "lease beside a ttl", "use only one of them");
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

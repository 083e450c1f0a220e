/**
 * Declares, lists, drops and queries indexes by the names that they have in the cluster.
 *
 * Invariant: a query selects what its caller has named. JSON would drop an undefined bound, and
 * turn NaN into null, so such values are refused.
 */
import { INDEX_LIMITS, indexInfoSchema } from "../contract/index-contract.ts";
import { listOf, object, optional, text } from "../contract/schema.ts";
import {
  API_PREFIX,
  countResponseSchema,
  type IndexDefinition,
  type IndexInfo,
  recordSchema,
} from "../contract.ts";
import { shown } from "../encoding/any-value.ts";
import { INDEX, INDEX_COUNT, INDEX_PAGE, UNGUARDED } from "../encoding/arguments.ts";
import { decode, decodeEntry, decodeKey } from "../encoding/decode.ts";
import { wellFormed } from "../encoding/key.ts";
import type { Entry } from "../entry.ts";
import {
  InvalidArgumentError,
  OutcomeUnknownError,
  RefusedError,
  refusalIn,
  TimeoutError,
} from "../errors.ts";
import type { CallOptions } from "../options.ts";
import type { ClusterCaller, Read } from "../transport/caller.ts";
import type { Bounds, IndexWanted, ItemPage, PageOptions } from "./index-types.ts";

export const INDEXES = `${API_PREFIX}/indexes`;
const POLL_MS_MIN = 20;
const POLL_MS_MAX = 500;

const NOT_IN_FORCE: readonly string[] = ["NO_SUCH_INDEX", "INDEX_FAILED", "INDEX_CONFLICT"];

const TO_REPAIR = "Until then, write through a collection without this index.";

const listSchema = object({ indexes: listOf(indexInfoSchema) });
const pageSchema = object({ items: listOf(recordSchema), cursor: optional(text) });

export interface NamedIndex extends IndexDefinition {
  readonly name: string;
}

export function namedIndex(name: string, wanted: IndexWanted): NamedIndex {
  pathOf(name);
  const subject = `the index ${name}`;
  const { prefix, on = [], unique = false, optional = false } = INDEX.check(wanted, subject);
  const { fieldsMax } = INDEX_LIMITS;
  if (!prefix) throw new InvalidArgumentError(`${subject} needs a prefix`);
  if (on.length === 0 || on.length > fieldsMax || new Set(on).size < on.length)
    throw new InvalidArgumentError(`${subject} must be on 1 to ${fieldsMax} different fields`);
  return { name, prefix, on, unique, optional };
}

/** A URL would lose a name of one or two dots. */
function pathOf(name: unknown): string {
  if (typeof name === "string" && !/^\.{0,2}$/u.test(name))
    return `${INDEXES}/${encodeURIComponent(wellFormed(name))}`;
  throw new InvalidArgumentError(`${shown(name)} is no name of an index`);
}

export function indexesIn(body: unknown): readonly IndexInfo[] {
  return decode(listSchema, body).indexes;
}

export async function listIndexes(
  caller: ClusterCaller,
  name: string,
  options: CallOptions,
): Promise<readonly IndexInfo[]> {
  const answer = await caller.read({ name, path: INDEXES }, UNGUARDED.check(options, name));
  return indexesIn(answer?.body);
}

function definitionJson({ prefix, on, unique, optional }: IndexDefinition): string {
  return JSON.stringify({ prefix, on, unique, optional });
}

/** Returns why the cluster does not keep this index, if it does not. */
export function faultOf(wanted: NamedIndex, all: readonly IndexInfo[]): RefusedError | undefined {
  const { name } = wanted;
  const fault = (code: string, problem: string, keys = found?.failure?.keys.map(decodeKey)) =>
    new RefusedError(code, `the index ${name} ${problem}`, {
      outcome: "not_applied",
      index: name,
      keys,
    });
  const found = all.find((each) => each.name === name);
  if (found === undefined) {
    const cure = "call createIndexes() of its collection with the token of an admin";
    return fault("NO_SUCH_INDEX", `does not exist, or the token may use none of its keys; ${cure}`);
  }
  if (definitionJson(found) !== definitionJson(wanted)) {
    const cure = "give the new one another name, or drop the old one with kv.admin.dropIndex";
    const both = `${definitionJson(found)} in the cluster, not ${definitionJson(wanted)}`;
    return fault("INDEX_CONFLICT", `is ${both}; ${cure}`);
  }
  if (found.state !== "failed") return undefined;
  const why = found.failure?.message ?? "With an admin's token, createIndexes() says why.";
  return fault("INDEX_FAILED", `is not in force. ${why} ${TO_REPAIR}`);
}

/** Only what is missing or failed is declared, so that the usual call needs no admin. */
export async function createIndexes(
  caller: ClusterCaller,
  name: string,
  wanted: readonly NamedIndex[],
  given: CallOptions,
): Promise<void> {
  const { signal, timeoutMs, timeout } = UNGUARDED.check(given, name);
  // A build takes as long as its data needs, so by default only each request has a time limit.
  const isLimited = (timeoutMs ?? timeout) !== undefined;
  const whole = caller.begin({ signal, timeout, timeoutMs: isLimited ? timeoutMs : Infinity });
  const rest = () => ({
    signal,
    timeoutMs: isLimited ? Math.max(0, whole.remainingMs()) : undefined,
  });
  let all = await listIndexes(caller, name, rest());
  const faults = wanted.map((index) => ({ index, fault: faultOf(index, all) }));
  for (const { fault } of faults) if (fault?.code === "INDEX_CONFLICT") throw fault;
  for (const { index, fault } of faults) {
    if (fault === undefined) continue;
    const body = definitionJson(index);
    await caller
      .call({ name, method: "PUT", path: pathOf(index.name), body }, rest())
      .catch((error) => {
        throw error instanceof RefusedError && error.code === "FORBIDDEN" ? fault : error;
      });
  }
  if (faults.some(({ fault }) => fault !== undefined))
    all = await listIndexes(caller, name, rest());
  for (let pauseMs = POLL_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX)) {
    const fault = wanted.map((index) => faultOf(index, all)).find(Boolean);
    if (fault !== undefined) throw fault;
    const building = buildingOf(wanted, all);
    if (building === undefined) return;
    const message = `the index ${building.name} is still being built, which goes on`;
    whole.lastFailure = new RefusedError("INDEX_BUILDING", message, { outcome: "not_applied" });
    await whole.pause(pauseMs);
    // The timeout should name the build, even if it comes during a request.
    all = await listIndexes(caller, name, rest()).catch((error: unknown) => {
      const isOver = error instanceof TimeoutError && whole.remainingMs() < 1;
      throw isOver ? whole.timeoutError() : error;
    });
  }
}

export function buildingOf(
  wanted: readonly NamedIndex[],
  all: readonly IndexInfo[],
): IndexInfo | undefined {
  return all.find(
    ({ name, state }) => state === "building" && wanted.some((one) => one.name === name),
  );
}

export async function dropIndex(
  caller: ClusterCaller,
  index: string,
  options: CallOptions,
): Promise<void> {
  const call = {
    name: "admin.dropIndex",
    method: "DELETE",
    path: pathOf(index),
    body: "{}",
  } as const;
  try {
    await caller.call(call, UNGUARDED.check(options, call.name));
  } catch (error) {
    // An earlier attempt, whose answer was lost, has dropped it.
    const isDone = error instanceof OutcomeUnknownError && refusalIn(error) === "NO_SUCH_INDEX";
    if (!isDone) throw error;
  } finally {
    caller.prerequisites.forget();
  }
}

export interface Query extends Pick<Read, "name" | "isList"> {
  readonly index: string;
  readonly equal: unknown;
  /** The name may have got another definition since the client has verified it. */
  readonly definition?: IndexDefinition;
}

export async function queryPage(
  caller: ClusterCaller,
  query: Query,
  options: Bounds<unknown> & PageOptions,
): Promise<ItemPage<Entry>> {
  const { items, cursor } = decode(
    pageSchema,
    await ask(caller, query, INDEX_PAGE.check(options, query.name)),
  );
  return { items: items.map(decodeEntry), cursor };
}

export async function queryCount(
  caller: ClusterCaller,
  query: Query,
  options: Bounds<unknown>,
): Promise<number> {
  const wanted = { ...INDEX_COUNT.check(options, query.name), count: true };
  return decode(countResponseSchema, await ask(caller, query, wanted)).count;
}

async function ask(
  caller: ClusterCaller,
  { index, equal, definition, ...read }: Query,
  { signal, timeoutMs, timeout, ...fields }: Bounds<unknown>,
): Promise<unknown> {
  if (!Array.isArray(equal))
    throw new InvalidArgumentError(
      `${read.name} takes a list of values, or [], not ${shown(equal)}`,
    );
  for (const value of equal) if (value !== null) requireValue(`a value for ${index}`, value);
  for (const bound of ["start", "end"] as const) {
    if (bound in fields) requireValue(`${bound}, unless it is left out,`, fields[bound]);
  }
  const path = `${pathOf(index)}/query`;
  const body = JSON.stringify({ equal, definition, ...fields });
  try {
    return (await caller.read({ ...read, path, body }, { signal, timeoutMs, timeout }))?.body;
  } catch (error) {
    // Writes must not go on as if the index were in force.
    if (error instanceof RefusedError && NOT_IN_FORCE.includes(error.code))
      caller.prerequisites.forget();
    throw error;
  }
}

function requireValue(what: string, value: unknown): void {
  if (typeof value === "string") wellFormed(value);
  else if (typeof value !== "boolean" && !Number.isFinite(value)) {
    const given = typeof value === "bigint" ? "a bigint" : shown(value);
    throw new InvalidArgumentError(
      `${what} must be a string, a finite number or a boolean, as in the stored JSON, not ${given}`,
    );
  }
}

/** Returns which operation of a write an index has refused, from 0, and why. */
export function refusedByIndex(
  error: unknown,
): { readonly at: number; readonly why: string } | undefined {
  if (!(error instanceof RefusedError) || error.index === undefined) return undefined;
  const [, number = 1, why] = REFUSAL.exec(error.message) ?? [];
  return why === undefined ? undefined : { at: Number(number) - 1, why };
}

const REFUSAL = /^(?:The write|Operation (\d+)) is refused: (.*)\. Nothing changed\.$/su;

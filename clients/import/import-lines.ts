/**
 * Writes the records of a file, in atomic batches, one after the other. If a record cannot be
 * written, the error names it and its whole batch is not written; the import can continue after the
 * last batch.
 *
 * To avoid delaying other clients, batches are small, and after each one the import pauses for as
 * long as the batch took.
 */

import { afterKey, type Key, keyBytes } from "../encoding/key.ts";
import { RefusedError } from "../errors.ts";
import type {
  AnyCondition,
  CallOptions,
  ConditionFailed,
  GuardedOptions,
  ImportOptions,
  ListOptions,
  Page,
  PutOptions,
  Value,
  Written,
} from "../options.ts";
import { readImport } from "./read-import.ts";
import { badPlace, type ImportedRecord, inOrder, KeyExistsError } from "./record.ts";

/** Reported after each batch. */
export interface ImportProgress {
  /** All lines up to this one are done; in an array, all records. */
  readonly line: number;
  readonly unit: "line" | "record";
  /** The recognized format, as a text. */
  readonly form: string;
  readonly written: number;
  /** The number of keys that existed before. */
  readonly skipped: number;
  /** The number of skipped records with a lease, which end with the client that has it. */
  readonly leased: number;
  /** With `stringsOnly`: the number of skipped values of other types. */
  readonly others?: number;
  /** The number of skipped records whose time has ended since the export, if there are any. */
  readonly expired?: number;
}

/** The functions of the client that an import needs. */
export interface ImportPorts {
  now(): number;
  pause(delayMs: number, options: CallOptions): Promise<void>;
  transact(json: string, options: GuardedOptions): Promise<{ readonly succeeded: boolean }>;
  put(
    key: Key,
    value: Value,
    options: PutOptions & AnyCondition,
  ): Promise<Written | ConditionFailed>;
  listKeys(options: ListOptions): Promise<Page<Key>>;
  countCollections(range: ListOptions): Promise<number>;
}

/** A small batch, so that others do not wait long. */
const BATCH_LINES = 100;
/** The page size for existing keys. */
const PAGE_KEYS = 200;
const BATCH_CHARACTERS = 256 * 1024;
/** A longer record is written by a separate call, because it may not fit into a transaction. */
const ALONE_CHARACTERS = 1024 * 1024;

/** The progress of an import that begins at this line. */
export function noProgress(fromLine: number): ImportProgress {
  return { line: fromLine - 1, unit: "line", form: "", written: 0, skipped: 0, leased: 0 };
}

export async function* importLines(
  ports: ImportPorts,
  source: AsyncIterable<Uint8Array | string>,
  options: ImportOptions,
): AsyncGenerator<ImportProgress, void, undefined> {
  const {
    existing = "refuse",
    fromLine = 1,
    fast = false,
    stringsOnly,
    database,
    ...call
  } = options;
  const done: { -readonly [Name in keyof ImportProgress]: ImportProgress[Name] } = {
    ...noProgress(fromLine),
    ...(stringsOnly ? { others: 0 } : {}),
  };
  let batch = new Batch();
  let tookMs = 0;
  const flush = async (line: number): Promise<ImportProgress> => {
    const lines = batch.lines;
    batch = new Batch();
    if (!fast && tookMs > 0) await ports.pause(tookMs, call);
    const beginMs = ports.now();
    const written = await writeBatch(ports, lines, existing, call);
    tookMs = ports.now() - beginMs;
    done.written += written;
    done.skipped += lines.length - written;
    done.line = line;
    return { ...done };
  };
  let number = done.line;
  const items = readImport(source, fromLine, { stringsOnly, database });
  for await (const { place, form, record } of items) {
    done.form = form;
    done.unit = place.unit;
    if (record === "leased") done.leased += 1;
    else if (record === "other") done.others = (done.others ?? 0) + 1;
    else if (record === "expired") done.expired = (done.expired ?? 0) + 1;
    else if (record !== undefined) {
      if (!batch.hasRoomFor(record)) yield await flush(place.number - 1);
      batch.add(record);
    }
    ({ number } = place);
  }
  yield await flush(number);
}

class Batch {
  readonly lines: ImportedRecord[] = [];
  readonly #keys = new Set<string>();
  #characters = 0;

  /** A transaction can write each key only once. */
  hasRoomFor({ order, members }: ImportedRecord): boolean {
    if (this.lines.length === 0) return true;
    const isFull =
      this.lines.length === BATCH_LINES || this.#characters + members.length > BATCH_CHARACTERS;
    return !isFull && !this.#keys.has(order);
  }

  add(line: ImportedRecord): void {
    this.lines.push(line);
    this.#keys.add(line.order);
    this.#characters += line.members.length;
  }
}

/** Returns how many records were written; the others existed before. */
async function writeBatch(
  ports: ImportPorts,
  lines: readonly ImportedRecord[],
  existing: NonNullable<ImportOptions["existing"]>,
  options: GuardedOptions,
): Promise<number> {
  // If other clients write the same keys meanwhile, the existing keys are read again.
  for (let left = lines; left.length > 0; ) {
    if (await wasWritten(ports, left, existing === "overwrite", options)) return left.length;
    const there = await keysThere(ports, left, options);
    const [first] = left.filter(({ order }) => there.has(order));
    if (existing === "refuse" && first !== undefined) {
      const key = typeof first.key === "string" ? first.key : first.order;
      throw new KeyExistsError(`${first.place.name}: its key exists already: ${key}`);
    }
    left = left.filter(({ order }) => !there.has(order));
  }
  return 0;
}

/** Returns false if one of the keys exists and none may. */
async function wasWritten(
  ports: ImportPorts,
  lines: readonly ImportedRecord[],
  mayExist: boolean,
  options: GuardedOptions,
): Promise<boolean> {
  const [first] = lines;
  try {
    if (first !== undefined && lines.length === 1 && first.members.length > ALONE_CHARACTERS) {
      const { key, value, type, ttlMs } = first;
      const condition = mayExist ? {} : ({ ifAbsent: true } as const);
      return (await ports.put(key, value, { ...options, type, ttlMs, ...condition })).ok;
    }
    const operations = lines.map(({ members }) => `{"op":"put",${members}}`).join();
    const compares = mayExist ? "" : lines.map(absence).join();
    const json = `{"compare":[${compares}],"then":[${operations}]}`;
    return (await ports.transact(json, options)).succeeded;
  } catch (error) {
    throw named(error, lines);
  }
}

function absence({ keyJson }: ImportedRecord): string {
  return `{${keyJson},"target":"exists","value":false}`;
}

/** A node numbers operations; the error must contain the number of the line. */
function named(error: unknown, lines: readonly ImportedRecord[]): unknown {
  if (!(error instanceof RefusedError)) return error;
  const [, place = "", why = ""] = /^then\[(\d+)\]: (.*)$/su.exec(error.message) ?? [];
  const line = lines[Number(place)];
  if (line === undefined) return error;
  if (place !== "") return badPlace(line.place, why);
  return lines.length === 1 && ABOUT_VALUE.has(error.code)
    ? badPlace(line.place, error.message)
    : error;
}

const ABOUT_VALUE: ReadonlySet<string> = new Set(["BODY_TOO_LARGE", "BAD_JSON", "BAD_REQUEST"]);

/**
 * Returns the existing ones among the keys. If many are close together, as in an export, a page of
 * the list covers all of them; otherwise each page begins at the next key.
 */
async function keysThere(
  { listKeys, countCollections }: ImportPorts,
  lines: readonly ImportedRecord[],
  options: GuardedOptions,
): Promise<ReadonlySet<string>> {
  const { signal, timeoutMs, timeout } = options;
  const there = new Set<string>();
  const wanted = [...lines].sort((one, other) => (one.order < other.order ? -1 : 1));
  const last = wanted.at(-1);
  let next = wanted[0];
  while (next !== undefined && last !== undefined) {
    const range = { start: keyBytes(next.key), end: afterKey(last.key) };
    const page = await listKeys({ ...range, limit: PAGE_KEYS, signal, timeoutMs, timeout });
    const listed = page.items.map((key) => inOrder(keyBytes(key)));
    for (const order of listed) there.add(order);
    const seen = listed.at(-1);
    if (page.cursor === undefined || seen === undefined) break;
    next = wanted.find(({ order }) => order > seen);
  }
  // A list lacks the keys that have a hash or a list, and they cannot be created, either.
  const has = (first: Key, last: Key): Promise<number> =>
    countCollections({ start: first, end: afterKey(last), signal, timeoutMs, timeout });
  const [first] = wanted;
  if (first === undefined || last === undefined || (await has(first.key, last.key)) === 0) {
    return there;
  }
  for (const { key, order } of wanted) if ((await has(key, key)) > 0) there.add(order);
  return there;
}

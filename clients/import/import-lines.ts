/**
 * Writes the records of a file, in atomic batches, one after the other. If a record cannot be
 * written, the error names it and its whole batch is not written; the import can continue after the
 * last batch. Each collection is atomic by itself (collection-writer.ts).
 *
 * To avoid delaying other clients, batches are small, and after each one the import pauses for as
 * long as the batch took.
 */

import type { KeyCalls } from "../calls/update.ts";
import { anything, listOf, object } from "../contract/schema.ts";
import { LIMITS, transactionResponseSchema } from "../contract.ts";
import { decode } from "../encoding/decode.ts";
import { afterKey } from "../encoding/key.ts";
import { rangeMembers } from "../encoding/request-json.ts";
import { RefusedError } from "../errors.ts";
import type { CallOptions, GuardedOptions, ImportOptions } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { type CollectionPorts, CollectionWriter } from "./collection-writer.ts";
import { readImport } from "./read-import.ts";
import { badPlace, type ImportedPiece, type ImportedRecord, KeyExistsError } from "./record.ts";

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
  /** With `skipUnsupported`: the number of skipped keys, if there are any. */
  readonly unsupported?: number;
  /** Reported once for each such key: its name, and why it cannot be stored. */
  readonly leftOut?: string | undefined;
  /** Reported before an error if some keys after `line` may have been written. */
  readonly isAhead?: true;
}

/** The functions of the client that an import needs. */
export interface ImportPorts extends CollectionPorts, Pick<KeyCalls, "put"> {
  now(): number;
  database(db: number): ImportPorts;
  pause(delayMs: number, options: CallOptions): Promise<void>;
  transact(
    json: string,
    options: GuardedOptions,
  ): Promise<ReturnType<typeof transactionResponseSchema.parse>>;
}

interface Client extends Pick<ImportPorts, "changeElements" | "delete" | "put"> {
  txnJson(json: string, options: GuardedOptions): Promise<string>;
  database(db: number): Client;
}

export function portsOf(kv: Client, caller: ClusterCaller, random: () => number): ImportPorts {
  return {
    random,
    database: (db) => portsOf(kv.database(db), caller, random),
    now: () => caller.clock.now(),
    pause: caller.pause.bind(caller),
    transact: async (json, options) =>
      decode(transactionResponseSchema, JSON.parse(await kv.txnJson(json, options)), "unknown"),
    put: kv.put.bind(kv),
    delete: kv.delete.bind(kv),
    changeElements: kv.changeElements.bind(kv),
  };
}

type Existing = NonNullable<ImportOptions["existing"]>;
type Line = ImportedRecord | ImportedPiece;
type Progress = AsyncGenerator<ImportProgress, void, undefined>;

/** A small batch, so that others do not wait long. */
const BATCH_LINES = 100;
/** As many as a transaction takes. The collections of a batch share their flushes of the log. */
const FAST_BATCH_LINES = 1_000;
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
): Progress {
  const {
    existing = "refuse",
    fromLine = 1,
    fast = false,
    stringsOnly,
    database,
    skipUnsupported,
    checked,
    ...call
  } = options;
  const selection = { stringsOnly, database, skipUnsupported, checked };
  const run = new Import(ports, existing, fast, call, {
    ...noProgress(fromLine),
    ...(stringsOnly ? { others: 0 } : {}),
  });
  const { done } = run;
  let number = done.line;
  try {
    for await (const { place, form, record, unsupported } of readImport(
      source,
      fromLine,
      selection,
    )) {
      done.form = form;
      done.unit = place.unit;
      if (record === "leased") done.leased += 1;
      else if (record === "other") done.others = (done.others ?? 0) + 1;
      else if (record === "expired") done.expired = (done.expired ?? 0) + 1;
      else if (record === "unsupported") {
        await run.end();
        done.unsupported = (done.unsupported ?? 0) + 1;
        yield { ...done, leftOut: unsupported };
      } else if (stringsOnly && record !== undefined && "elements" in record) {
        if (record.more !== true) done.others = (done.others ?? 0) + 1;
      } else if (record !== undefined) yield* run.add(record);
      ({ number } = place);
    }
    yield* run.flush(number);
  } finally {
    await run.end();
  }
}

class Import {
  readonly done: { -readonly [Name in keyof ImportProgress]: ImportProgress[Name] };
  readonly #ownPorts: ImportPorts;
  /** The database that the lines of the batch name, and its ports. */
  #db: number | undefined;
  #ports: ImportPorts;
  readonly #existing: Existing;
  readonly #isFast: boolean;
  readonly #call: GuardedOptions;
  #batch = new Batch();
  /** The collection of several pieces that is being written, or skipped. */
  #large: CollectionWriter | "skipped" | undefined;
  #tookMs = 0;

  constructor(
    ports: ImportPorts,
    existing: Existing,
    isFast: boolean,
    call: GuardedOptions,
    done: ImportProgress,
  ) {
    this.#ownPorts = ports;
    this.#ports = ports;
    this.#existing = existing;
    this.#isFast = isFast;
    this.#call = call;
    this.done = done;
  }

  async *add(line: Line): Progress {
    const { number } = line.place;
    if (line.db !== this.#db) {
      if (this.#batch.lines.length > 0) yield* this.flush(number - 1);
      this.#db = line.db;
      this.#ports = line.db === undefined ? this.#ownPorts : this.#ownPorts.database(line.db);
    }
    if ("members" in line || (line.more !== true && this.#large === undefined)) {
      const linesMax = this.#isFast ? FAST_BATCH_LINES : BATCH_LINES;
      if (!this.#batch.hasRoomFor(line, linesMax)) yield* this.flush(number - 1);
      this.#batch.add(line);
      return;
    }
    if (this.#batch.lines.length > 0) yield* this.flush(number - 1);
    this.#large ??= (await this.#wanted([line])).length > 0 ? this.#newWriter() : "skipped";
    const writer = this.#large;
    const isWritten =
      writer !== "skipped" && (await this.#paced(() => this.#writePiece(writer, line)));
    if (line.more === true) return;
    this.#large = undefined;
    yield this.#count(number, 1, Number(isWritten));
  }

  /** The values of a batch are one transaction. Its collections follow, all at once. */
  async *flush(line: number): Progress {
    const { lines } = this.#batch;
    this.#batch = new Batch();
    const { written, ends } = await this.#paced(async () => {
      const left = lines.some((one) => "elements" in one) ? await this.#wanted(lines) : lines;
      const [values, pieces] = [
        left.filter((one) => "members" in one),
        left.filter((one) => "elements" in one),
      ];
      return {
        written: await writeBatch(this.#ports, values, this.#existing, this.#call),
        ends: await Promise.allSettled(
          pieces.map((piece) => this.#writePiece(this.#newWriter(), piece)),
        ),
      };
    });
    const all = written + ends.filter((end) => end.status === "fulfilled" && end.value).length;
    const failed = ends.find((end) => end.status === "rejected");
    if (failed === undefined) return yield this.#count(line, lines.length, all);
    if (all > 0) yield { ...this.done, isAhead: true };
    throw failed.reason;
  }

  /** Removes the beginning of a collection whose end has not come. */
  async end(): Promise<void> {
    if (typeof this.#large === "object") await this.#large.discard();
    this.#large = undefined;
  }

  async #wanted(lines: readonly Line[]): Promise<readonly Line[]> {
    if (this.#existing === "overwrite") return lines;
    return absentOf(this.#ports, lines, this.#existing, this.#call);
  }

  #newWriter(): CollectionWriter {
    return new CollectionWriter(this.#ports, this.#existing === "overwrite", this.#call);
  }

  async #writePiece(writer: CollectionWriter, piece: ImportedPiece): Promise<boolean> {
    let isWritten = false;
    try {
      isWritten = await writer.write(piece);
    } finally {
      if (!isWritten) await writer.discard();
    }
    if (!isWritten && this.#existing === "refuse") throw keyExists(piece);
    return isWritten;
  }

  async #paced<Result>(work: () => Promise<Result>): Promise<Result> {
    if (!this.#isFast && this.#tookMs > 0) await this.#ports.pause(this.#tookMs, this.#call);
    const beginMs = this.#ports.now();
    const result = await work();
    this.#tookMs = this.#ports.now() - beginMs;
    return result;
  }

  #count(line: number, keys: number, written: number): ImportProgress {
    this.done.line = line;
    this.done.written += written;
    this.done.skipped += keys - written;
    return { ...this.done };
  }
}

class Batch {
  readonly lines: Line[] = [];
  readonly #keys = new Set<string>();
  #characters = 0;

  /** A transaction can write each key only once. */
  hasRoomFor(line: Line, linesMax: number): boolean {
    if (this.lines.length === 0) return true;
    const isFull =
      this.lines.length === linesMax || this.#characters + sizeOf(line) > BATCH_CHARACTERS;
    return !isFull && !this.#keys.has(line.order);
  }

  add(line: Line): void {
    this.lines.push(line);
    this.#keys.add(line.order);
    this.#characters += sizeOf(line);
  }
}

/** An element takes about as long to write as a value of so many characters. */
const ELEMENT_CHARACTERS = 256;

function sizeOf(line: Line): number {
  return "elements" in line ? line.elements.length * ELEMENT_CHARACTERS : line.members.length;
}

/** Returns the lines whose keys do not exist, or refuses the first other one. */
async function absentOf<One extends Line>(
  ports: ImportPorts,
  lines: readonly One[],
  existing: Existing,
  options: GuardedOptions,
): Promise<readonly One[]> {
  const there = await existingOf(ports, lines, options);
  const first = lines.find((line) => there.has(line));
  if (existing === "refuse" && first !== undefined) throw keyExists(first);
  return lines.filter((line) => !there.has(line));
}

function keyExists({ key, order, place }: Line): KeyExistsError {
  return new KeyExistsError(
    `${place.name}: its key exists already: ${typeof key === "string" ? key : order}`,
  );
}

/** Returns how many records were written; the others existed before. */
async function writeBatch(
  ports: ImportPorts,
  lines: readonly ImportedRecord[],
  existing: Existing,
  options: GuardedOptions,
): Promise<number> {
  // If other clients write the same keys meanwhile, the existing keys are read again.
  for (let left = lines; left.length > 0; ) {
    if (await wasWritten(ports, left, existing === "overwrite", options)) return left.length;
    left = await absentOf(ports, left, existing, options);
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

function absence({ keyJson }: Line): string {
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

const RANGE_RESULT = object({ items: listOf(anything) });

/**
 * Returns the lines whose keys exist. It names each key, because the keys of a snapshot have no
 * order, so a range from the first to the last would contain nearly all keys of the store.
 */
async function existingOf<One extends Line>(
  ports: ImportPorts,
  lines: readonly One[],
  { signal, timeoutMs, timeout }: GuardedOptions,
): Promise<ReadonlySet<One>> {
  const options = { signal, timeoutMs, timeout };
  const areAbsent = (some: readonly One[], reads = "") =>
    ports.transact(`{"compare":[${some.map(absence).join()}],"else":[${reads}]}`, options);
  if ((await areAbsent(lines)).succeeded) return new Set();
  // A `get` would be refused if its key has a collection.
  const reads = lines.map(({ key, order }) => {
    // No key is longer than the longest, and neither may the end of a range be.
    const isLongest = order.length === LIMITS.keyBytesMax;
    const range = isLongest ? { prefix: key } : { start: key, end: afterKey(key) };
    return `{"op":"range",${rangeMembers(range)}}`;
  });
  const { results = [] } = await areAbsent(lines, reads.join());
  const hasValue = (result: unknown) =>
    decode(RANGE_RESULT, result, "not_applied").items.length > 0;
  const found = new Set(lines.filter((_, at) => at < results.length && hasValue(results[at])));
  // Only a condition sees a key with a collection, and the answer does not say which one failed.
  const others = lines.filter((line) => !found.has(line));
  if (others.length > 0 && !(await areAbsent(others)).succeeded) {
    const ask = async (line: One) => (await areAbsent([line])).succeeded || found.add(line);
    await Promise.all(others.map(ask));
  }
  return found;
}

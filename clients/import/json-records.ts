/**
 * Reads JSON records, from lines or an array. The first record determines the form for the whole
 * file, so that base64 is never mistaken for text.
 */
import { shown } from "../encoding/any-value.ts";
import { InvalidArgumentError } from "../errors.ts";
import { requireHarmless } from "./dropped-fields.ts";
import { ArrayReader, type Element, linesIn } from "./json-array.ts";
import { CHOSEN, formOf, isOfCollection } from "./json-forms.ts";
import { repeatedName } from "./json-members.ts";
import {
  badPlace,
  type Fields,
  FORMS,
  invalid,
  nameOfPlace,
  type Place,
  type ReadItem,
  type ReadItems,
  type ReadOptions,
  toPiece,
  toRecord,
} from "./record.ts";
import { type Bytes, inText, linesOf, textOf } from "./text.ts";

/** Other fields may follow the records, such as the header if a program has sorted them. */
const END_OF_ANSWER = /^[^{}]*(?:\{[^{}]*\}[^{}]*)*\}\s*$/u;
const NO_VALUES =
  "no key has a value: etcdctl was run with --keys-only; if all values are empty, import the " +
  "output of jq -c '.kvs[]'";
/** The fields of the first line of GET /v1/export. */
const HEADING = /^revision(?:,databases)?$/u;
const COMMENT = /^(?:#|\/[/*])/u;
/** A file may have other fields in every record. */
const IGNORED_FIELDS_MAX = 20;

class JsonRecords {
  readonly #options: ReadOptions;
  #ignoredFields: readonly string[] | undefined;
  #form: string | undefined;
  #last: Fields | undefined;
  /** The last piece of a collection that is not complete yet. */
  #open: { readonly key: unknown; readonly piece: number; readonly place: Place } | undefined;

  constructor(options: ReadOptions) {
    this.#options = options;
  }

  read(place: Place, json: string): ReadItem {
    try {
      const record = parseRecord(json);
      if (HEADING.test(Object.keys(record).join())) return this.skip(place);
      this.#follow(record, place);
      this.#refuseHistory(record);
      const { format } = this.#options;
      const form = format === undefined ? formOf(record) : CHOSEN[format];
      if (this.#form === undefined && !("key" in record || "Key" in record)) {
        invalid(`it has no key; ${FORMS}`);
      }
      this.#form ??= form.name;
      if (form.name !== this.#form) {
        invalid(
          `its format (${form.name}) differs from that of the records before (${this.#form})`,
        );
      }
      const given = form.read(record, json);
      const dropped = Object.keys(record).filter(
        (field) => !form.covers(field, record) && record[field] !== null,
      );
      for (const field of dropped) requireHarmless(field, record[field], format === undefined);
      if (typeof given !== "object") return { place, form: form.name, record: given };
      const checked = "elements" in given ? toPiece(place, given) : toRecord(place, given);
      this.#noteIgnored(dropped);
      const untyped = form.untyped?.(record);
      const ignoredFields = this.#ignoredFields;
      return {
        place,
        form: form.name,
        record: checked,
        untyped,
        isDecoded: form.decodes,
        ignoredFields,
      };
    } catch (error) {
      throw error instanceof InvalidArgumentError ? badPlace(place, error.message) : error;
    }
  }

  #noteIgnored(fields: readonly string[]): void {
    for (const field of fields) {
      const known = this.#ignoredFields ?? [];
      if (known.length < IGNORED_FIELDS_MAX && !known.includes(field)) {
        this.#ignoredFields = [...known, field];
      }
    }
  }

  /** `get --history` prints the newest version first, which the others would overwrite. */
  #refuseHistory({ key, database, revision }: Fields): void {
    const last = this.#last;
    this.#last = { key, database, revision };
    if (last === undefined || key !== last["key"] || database !== last["database"]) return;
    if (Number(revision) < Number(last["revision"]))
      invalid("it is an older version of the record before; keep one of them");
  }

  /** Checks that no line of a collection is missing. */
  #follow({ key, piece = 1, more }: Fields, place: Place): void {
    const open = this.#open;
    const expected = (open?.piece ?? 0) + 1;
    if (open !== undefined && (key !== open.key || piece !== expected)) {
      invalid(`the rest of the collection of ${nameOfPlace(open.place)} is missing`);
    }
    if (piece !== expected)
      invalid("it continues a collection; begin at the line with its first piece");
    this.#open = more === true ? { key, piece: expected, place } : undefined;
  }

  end(): void {
    if (this.#open === undefined) return;
    throw badPlace(
      this.#open.place,
      "the rest of its collection is missing: the file is incomplete",
    );
  }

  /** Skips a place without a record. */
  skip(place: Place): ReadItem {
    return { place, form: this.#form ?? "nothing", record: undefined };
  }
}

function parseRecord(json: string): Fields {
  let record: unknown;
  try {
    record = JSON.parse(json);
  } catch {
    return invalid(whyNotJson(json));
  }
  const isObject = typeof record === "object" && record !== null && !Array.isArray(record);
  if (!isObject) invalid("it is not a record");
  const repeated = repeatedName(json, isOfCollection);
  if (repeated !== undefined) invalid(`it has the field ${shown(repeated)} twice; remove one`);
  return Object(record);
}

function whyNotJson(text: string): string {
  const trimmed = text.trim();
  if (COMMENT.test(trimmed)) return "JSON has no comments; remove it";
  if (trimmed.endsWith(",")) {
    return "it ends with a comma; remove it, or put [ and ] around all records";
  }
  const isHalf = trimmed.startsWith("{") && !trimmed.endsWith("}");
  return isHalf ? "it is not JSON; each record must be on one line (jq -c)" : "it is not JSON";
}

export async function* lineItems(bytes: Bytes, from: number, options: ReadOptions): ReadItems {
  const records = new JsonRecords(options);
  let number = 0;
  function* itemsIn(lines: readonly Uint8Array[]): Generator<ReadItem> {
    for (const line of lines) {
      number += 1;
      if (number < from) continue;
      const place = { unit: "line", number } as const;
      const text = inText(line, place);
      yield text.trim() === "" ? records.skip(place) : records.read(place, text);
    }
  }
  for await (const lines of linesOf(bytes)) yield itemsIn(lines);
  records.end();
}

/** `opening` is the text before the first record. */
export async function* arrayItems(
  bytes: Bytes,
  opening: string,
  from: number,
  options: ReadOptions,
): ReadItems {
  const isAnswer = opening.includes('"kvs"');
  const { format = isAnswer ? "etcd" : undefined } = options;
  const records = new JsonRecords({ ...options, format });
  const array = new ArrayReader(linesIn(opening) + 1);
  let number = 0;
  let left = opening.length;
  let hasValues = false;
  function* itemsIn(text: string): Generator<ReadItem> {
    const chunk = text.slice(left);
    left = Math.max(0, left - text.length);
    for (const element of array.take(chunk)) {
      number += 1;
      hasValues ||= element.json.includes('"value"');
      if (number >= from) yield records.read(placeOf(number, element), element.json);
    }
  }
  for await (const text of textOf(bytes)) yield itemsIn(text);
  if (array.rest === undefined) invalid("the array is not closed: the file is incomplete");
  checkEnd(opening, array.rest, isAnswer);
  records.end();
  // etcd omits empty values, so nothing else tells such a file from one of empty values.
  if (isAnswer && number > 0 && !hasValues) invalid(NO_VALUES);
}

function placeOf(number: number, { line }: Element): Place {
  return { unit: "record", number, line };
}

function checkEnd(opening: string, rest: string, isAnswer: boolean): void {
  if (isAnswer && /"more"\s*:\s*true/u.test(opening + rest)) {
    invalid("the file does not contain all keys: etcdctl was run with --limit");
  }
  const isWhole = isAnswer
    ? END_OF_ANSWER.test(rest) && !rest.includes('"kvs"')
    : rest.trim() === "";
  if (!isWhole) invalid("there is other text after the last record; import one file at a time");
}

/** The formats of results about collections. */

import { choice, FLAG, type PortableFormat, type Reader } from "../../1-store/bytes/format.ts";
import type { KvRecord } from "../../1-store/records/record.ts";
import type { Element, ElementsResult } from "./result.ts";
import { RECORD } from "./result-items.ts";

const HAS_NAMES = 1;
const HAS_VALUES = 2;
const HAS_SCORES = 4;
const SCORE_BYTES = 8;

/** All items have the same fields, which a bit mask before the items lists. */
export const ELEMENTS: PortableFormat<ElementsResult> = {
  write(writer, { length, count, items, isMore }) {
    writer.uint(length);
    writer.uint(count);
    FLAG.write(writer, isMore);
    const fields = fieldsOf(items);
    writer.uint(fields);
    writer.uint(items.length);
    for (const item of items) {
      FLAG.write(writer, item !== undefined);
      if (item === undefined) continue;
      if ((fields & HAS_NAMES) !== 0) writer.latin1(item.name);
      if ((fields & HAS_VALUES) !== 0) writer.latin1(item.value);
      if ((fields & HAS_SCORES) !== 0) writer.latin1(scoreToBytes(item.score));
    }
  },
  read(reader) {
    const length = reader.uint();
    const count = reader.uint();
    const isMore = FLAG.read(reader);
    const fields = reader.uint();
    const items: (Element | undefined)[] = [];
    for (let left = reader.uint(); left > 0; left -= 1) {
      items.push(FLAG.read(reader) ? readElement(reader, fields) : undefined);
    }
    return { kind: "elements", length, count, items, isMore };
  },
};

/** `none` is for a key with a plain value. */
const KIND = choice("none", "hash", "set", "sorted-set", "list", "stream");

/** The kind and the length of the key's collection, then the record. */
export const DESCRIPTION: PortableFormat<KvRecord> = {
  write(writer, record) {
    const { collection } = record;
    KIND.write(writer, collection?.kind ?? "none");
    if (collection !== undefined) writer.uint(collection.length);
    RECORD.write(writer, record);
  },
  read(reader) {
    const kind = KIND.read(reader);
    const collection = kind === "none" ? undefined : { kind, length: reader.uint() };
    const record = RECORD.read(reader);
    return collection === undefined ? record : { ...record, collection };
  },
};

function fieldsOf(items: ElementsResult["items"]): number {
  let fields = 0;
  for (const item of items) {
    if (item === undefined) continue;
    if (item.name !== "") fields |= HAS_NAMES;
    if (item.value !== "") fields |= HAS_VALUES;
    if (item.score !== 0) fields |= HAS_SCORES;
  }
  return fields;
}

function readElement(reader: Reader, fields: number): Element {
  const name = (fields & HAS_NAMES) === 0 ? "" : reader.latin1();
  const value = (fields & HAS_VALUES) === 0 ? "" : reader.latin1();
  const score = (fields & HAS_SCORES) === 0 ? 0 : scoreFromBytes(reader.latin1());
  return { name, value, score };
}

function scoreToBytes(score: number): string {
  const bytes = Buffer.allocUnsafe(SCORE_BYTES);
  bytes.writeDoubleLE(score, 0);
  return bytes.toString("latin1");
}

function scoreFromBytes(text: string): number {
  const bytes = Buffer.alloc(SCORE_BYTES);
  bytes.write(text, "latin1");
  return bytes.readDoubleLE(0);
}

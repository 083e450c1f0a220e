/** Reads the records of a Redis snapshot. */
import { InvalidArgumentError } from "../errors.ts";
import { type RedisString, stringsIn } from "./rdb.ts";
import {
  badPlace,
  type LeftOut,
  type ReadItem,
  type ReadItems,
  type SnapshotSelection,
  textOrBytes,
  toRecord,
  typedValue,
} from "./record.ts";
import type { Bytes } from "./text.ts";

const FORM = "a snapshot of Redis";

/** The whole snapshot is in memory, as it was in the server that wrote it. */
export async function* snapshotItems(
  bytes: Bytes,
  from: number,
  selection: SnapshotSelection,
): ReadItems {
  const chunks: Uint8Array[] = [];
  for await (const chunk of bytes) chunks.push(chunk);
  const file = new Uint8Array(chunks.reduce((length, chunk) => length + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    file.set(chunk, at);
    at += chunk.length;
  }
  // Damage may show only at the end, and must be found before the first record is written.
  for (const _record of stringsIn(file, selection));
  let number = 0;
  for (const record of stringsIn(file, selection)) {
    number += 1;
    if (number >= from) yield read(number, record);
  }
}

function read(number: number, found: RedisString | LeftOut): ReadItem {
  const place = { unit: "record", number, name: `record ${number}` } as const;
  if (typeof found === "string") return { place, form: FORM, record: found };
  const { key, value, ttlMs } = found;
  try {
    const record = toRecord(place, { key: textOrBytes(key), ...typedValue(value), ttlMs });
    return { place, form: FORM, record };
  } catch (error) {
    throw error instanceof InvalidArgumentError ? badPlace(place, error.message) : error;
  }
}

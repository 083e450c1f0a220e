/** Reads the bytes of a backup from a file or from `s3://BUCKET/NAME`. */
import { createReadStream } from "node:fs";
import { dirname } from "node:path";
import { LocalPlace } from "./local-place.ts";
import { isObjectAddress, ObjectStore } from "./object-store.ts";
import type { Place } from "./place.ts";

/** The amount that is restored in one step. */
const PIECE_BYTES = 64 * 1024;

export async function* readBackup(address: string): AsyncGenerator<Uint8Array, void, undefined> {
  const bytes = isObjectAddress(address)
    ? readObject(address)
    : createReadStream(address, { highWaterMark: PIECE_BYTES });
  yield* bytes;
}

export function placeAt(address: string): Place {
  return isObjectAddress(address) ? new ObjectStore(address) : new LocalPlace(address);
}

/** The place of a backup whose name a person has chosen. */
export function placeOfFile(path: string): Place {
  if (isObjectAddress(path) && path.endsWith("/"))
    throw new Error(`${path} is a folder; add the name of the backup`);
  const directory = dirname(path);
  return isObjectAddress(path)
    ? new ObjectStore(directory)
    : new LocalPlace(directory, { keepsPrevious: true });
}

/** Whether a read failed because the backup does not exist. */
export function isMissing(error: unknown): boolean {
  return Object(error).code === "ENOENT";
}

function readObject(address: string): AsyncIterable<Uint8Array> {
  const end = address.lastIndexOf("/");
  return new ObjectStore(address.slice(0, end)).read(address.slice(end + 1));
}

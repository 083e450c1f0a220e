/** Reads the bytes of a backup from a file or from `s3://BUCKET/NAME`. */
import { createReadStream } from "node:fs";
import { dirname } from "node:path";
import { LocalPlace } from "./local-place.ts";
import { isObjectAddress, ObjectStore } from "./object-store.ts";
import type { Place, Sink } from "./place.ts";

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
    ? new SparingStore(directory)
    : new LocalPlace(directory, { keepsPrevious: true });
}

/**
 * A directory keeps a replaced file, but S3 would destroy the object. Only a `.rewound` is no
 * original, and the Job of the Helm chart must be able to write it again.
 */
class SparingStore extends ObjectStore {
  override async create(name: string, stateBytes?: number): Promise<Sink> {
    if (name.endsWith(".rewound") || !(await this.list()).includes(name))
      return await super.create(name, stateBytes);
    const advice = "choose another name, or let backup --to name it by its time";
    throw new Error(`${this.addressOf(name)} exists, and would be lost; ${advice}`);
  }
}

/** Whether a read failed because the backup does not exist. */
export function isMissing(error: unknown): boolean {
  return Object(error).code === "ENOENT";
}

function readObject(address: string): AsyncIterable<Uint8Array> {
  const end = address.lastIndexOf("/");
  return new ObjectStore(address.slice(0, end)).read(address.slice(end + 1));
}

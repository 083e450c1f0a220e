/**
 * The files of the cache of compiled code. V8 runs whatever such a file contains, and compares
 * little more than the length of the source. So the key names the source and the runtime, and each
 * file begins with a SHA-256 of its key and its code.
 */
import { createHash, randomUUID } from "node:crypto";
import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { cachedDataVersionTag } from "node:v8";
import { isPrivate } from "./cache-directory.ts";

const CHECKSUM_BYTES = 32;
/** Many times the size of the server's compiled code. */
const ENTRY_BYTES_MAX = 32 * 1024 * 1024;
/** Enough for several versions or sets of flags side by side. */
export const ENTRIES_MAX = 8;
/** An entry, or the temporary file of one. */
const ENTRY_NAME = /^[0-9a-f]{64}-/u;
/** Without `O_NONBLOCK`, opening a named pipe would hold the start. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** The tag covers the version of V8, its flags, and the features of the processor. */
export function keyOf(source: Uint8Array): string {
  const hash = createHash("sha256").update(source).digest("hex");
  return [hash, process.version, process.arch, cachedDataVersionTag()].join("-");
}

/** Returns undefined if the entry is missing, damaged, or not this user's own regular file. */
export function readEntry(directory: string, key: string, user: number): Buffer | undefined {
  const path = join(directory, key);
  if (lstatSync(path, { throwIfNoEntry: false })?.isFile() !== true) return undefined;
  const file = openSync(path, READ_FLAGS);
  try {
    const stats = fstatSync(file);
    if (!isPrivate(stats, user) || stats.size > ENTRY_BYTES_MAX) return undefined;
    const bytes = readFileSync(file);
    const code = bytes.subarray(CHECKSUM_BYTES);
    return checksumOf(key, code).equals(bytes.subarray(0, CHECKSUM_BYTES)) ? code : undefined;
  } finally {
    closeSync(file);
  }
}

/** Other processes see the whole entry or none. The checksum makes an fsync unnecessary. */
export function writeEntry(directory: string, key: string, code: Uint8Array): void {
  removeOldest(directory);
  const temporary = join(directory, `${key}.${randomUUID()}`);
  try {
    const bytes = Buffer.concat([checksumOf(key, code), code]);
    writeFileSync(temporary, bytes, { flag: "wx", mode: 0o600 });
    renameSync(temporary, join(directory, key));
  } finally {
    rmSync(temporary, { force: true });
  }
}

/** Makes room for one entry. Another process may be removing the same files. */
function removeOldest(directory: string): void {
  const entries = readdirSync(directory)
    .filter((name) => ENTRY_NAME.test(name))
    .map((name) => join(directory, name))
    .map((path) => ({ path, writtenMs: lstatSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((a, b) => b.writtenMs - a.writtenMs);
  for (const { path } of entries.slice(ENTRIES_MAX - 1)) rmSync(path, { force: true });
}

function checksumOf(key: string, code: Uint8Array): Buffer {
  return createHash("sha256").update(key).update(code).digest();
}

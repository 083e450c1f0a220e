/** Reads the standard input of the command line, and reads it again if it is a file. */
import { createReadStream, fstatSync, ReadStream } from "node:fs";

/** Node takes a directory for an empty file: `raft-kv put KEY - < DIRECTORY` would empty a key. */
export async function* standardInput(): AsyncGenerator<Uint8Array | string> {
  if (fstatSync(0).isDirectory()) throw new Error("it is a directory");
  yield* process.stdin;
}

/** Returns the bytes that `standardInput` reads; undefined for a pipe or a terminal. */
export function standardInputAgain(): AsyncIterable<Uint8Array> | undefined {
  const before = fstatSync(0);
  const stdin: unknown = process.stdin;
  if (!before.isFile() || !(stdin instanceof ReadStream)) return undefined;
  return (async function* () {
    if (fstatSync(0).size !== before.size) throw new Error("the input changed while it was read");
    // The input need not begin where the file does: a shell may have read a line of it.
    const start = Math.max(0, before.size - stdin.bytesRead);
    yield* createReadStream("", { fd: 0, start, autoClose: false });
  })();
}

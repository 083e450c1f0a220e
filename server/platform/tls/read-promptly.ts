/** Reads a file that may be a pipe, as some secret stores offer, while the node serves. */
import { closeSync, constants, fstatSync, openSync, readFileSync, readSync } from "node:fs";

/** Well below an election timeout, because the event loop waits meanwhile. */
const WAIT_MS_MAX = 100;
const PIPED_BYTES_MAX = 1024 * 1024;

/** A pipe without a writer is empty. Throws if a writer takes too long. */
export function readPromptly(path: string, waitMsMax = WAIT_MS_MAX): string {
  const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    return fstatSync(file).isFile() ? readFileSync(file, "utf8") : readPipe(file, waitMsMax);
  } finally {
    closeSync(file);
  }
}

function readPipe(file: number, waitMsMax: number): string {
  const bytes = Buffer.allocUnsafe(PIPED_BYTES_MAX);
  const never = new Int32Array(new SharedArrayBuffer(4));
  let length = 0;
  let waitedMs = 0;
  while (length < bytes.length && waitedMs < waitMsMax) {
    try {
      const count = readSync(file, bytes, length, bytes.length - length, null);
      if (count === 0) return bytes.toString("utf8", 0, length);
      length += count;
    } catch (error) {
      if (Object(error).code !== "EAGAIN") throw error;
      Atomics.wait(never, 0, 0, 1);
      waitedMs += 1;
    }
  }
  throw new Error(`the pipe did not end within ${waitMsMax} ms and ${PIPED_BYTES_MAX} bytes`);
}

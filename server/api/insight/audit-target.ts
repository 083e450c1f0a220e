/**
 * Where the audit log goes. No write waits in a thread for the reader of a pipe, because a process
 * cannot exit while one of its threads waits.
 */
import { appendFileSync, constants, fstatSync, lstatSync, statSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { whileAlive } from "../../platform/clock.ts";
import { LineOutput, STANDARD_OUTPUT, standardOutput } from "../../platform/standard-output.ts";

/** Resolves when the lines are written, and rejects if any may be lost. */
export type Append = (lines: string) => Promise<void>;

/** The file contains keys. */
const OWNER_ONLY = 0o600;
const FLAGS = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NONBLOCK;
const READER_POLL_MS = 20;

/** Throws if the path cannot be written. */
export function appenderFor(path: string): Append {
  // A socket cannot be opened by its name, and a second writer would break the lines of the log.
  if (leadsToStandardOutput(path)) return standardOutput().deliver;
  appendFileSync(path, "", { mode: OWNER_ONLY });
  return async (lines) => {
    // The file is opened for each batch, so that it can be rotated by renaming it.
    const file = await openWithReader(path);
    try {
      await new LineOutput(file.fd).deliver(lines);
    } finally {
      await file.close();
    }
  };
}

/** The path of a plain file does not count, because another file has that path after a rotation. */
function leadsToStandardOutput(path: string): boolean {
  const target = statSync(path, { throwIfNoEntry: false });
  if (target === undefined || lstatSync(path).isFile()) return false;
  const output = fstatSync(STANDARD_OUTPUT);
  return target.dev === output.dev && target.ino === output.ino;
}

/** The reader of a named pipe may be away for a moment, since each batch ends the pipe's input. */
async function openWithReader(path: string): Promise<FileHandle> {
  for (;;) {
    try {
      return await open(path, FLAGS, OWNER_ONLY);
    } catch (error) {
      if (Object(error).code !== "ENXIO") throw error;
      await new Promise<void>((resolve) => whileAlive(READER_POLL_MS, resolve));
    }
  }
}

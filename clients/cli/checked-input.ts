/**
 * Lets an import check all of its input before it writes a key, without holding the input in
 * memory. A file is read twice. A snapshot of Redis from a pipe is copied to a temporary file,
 * because its checksum comes last. Other input from a pipe is checked record by record.
 */
import type { FileHandle } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { latin1Of } from "../encoding/bytes.ts";
import { invalid } from "../import/record.ts";
import { type Bytes, withBeginning } from "../import/text.ts";
import { HEADER_BYTES, isSnapshot } from "../rdb/file.ts";
import type { ClientIo } from "./context.ts";

type Input = ClientIo["stdin"];

/** `check` reads its input to the end, or rejects. */
export async function* checkedInput(io: ClientIo, check: (input: Input) => Promise<void>): Input {
  const again = io.stdinAgain?.();
  if (again !== undefined) {
    await check(io.stdin);
    return yield* again;
  }
  const { start, all } = await withBeginning(io.stdin, HEADER_BYTES);
  if (!isSnapshot(latin1Of(start))) return yield* all;
  // Loading this module would slow the start of every command.
  const { open, unlink } = await import("node:fs/promises");
  const path = join(io.env["TMPDIR"] || tmpdir(), `raft-kv-import-${crypto.randomUUID()}`);
  const file = await open(path, "wx+", 0o600).catch(cannotCopy);
  try {
    // Without a name, the copy ends with this process, even if that is killed.
    await unlink(path);
    await check(copied(all, file));
    yield* file.createReadStream({ start: 0, autoClose: false });
  } finally {
    await file.close();
  }
}

async function* copied(bytes: Bytes, file: FileHandle): Bytes {
  for await (const chunk of bytes) {
    await file.appendFile(chunk).catch(cannotCopy);
    yield chunk;
  }
}

function cannotCopy({ message }: Error): never {
  const advice = "set TMPDIR to a directory with room for it, or use import < FILE";
  return invalid(`a snapshot from a pipe needs a temporary file (${message}); ${advice}`);
}

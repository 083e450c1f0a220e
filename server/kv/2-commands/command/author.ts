/**
 * Adds the number of a token to a complete command, so that all protocols set the author in the
 * same place.
 */
import { assert } from "../../../../raft/index.ts";
import {
  AUTHOR_BYTES,
  COMMAND_VERSION,
  HEADER_BYTES,
  SESSION_NUMBERS_BYTES,
} from "./command-layout.ts";
import { authorAt, HAS_PRINCIPAL, WIDE_VERSION } from "./wide-command.ts";

const FLAGS_AT = 2;
const SESSION_BYTES_AT = 3;
const PRINCIPAL_BYTES_AT = 4;

/** Returns a copy. The command must not have an author yet. */
export function withAuthor(command: Uint8Array, author: number): Buffer {
  const isWide = command[0] === WIDE_VERSION;
  assert(isWide || command[0] === COMMAND_VERSION, "a command has one of two versions");
  const at = isWide ? authorAt(command) : plainAuthorAt(command);
  const signed = Buffer.allocUnsafe(command.length + AUTHOR_BYTES);
  signed.set(command.subarray(0, at));
  signed.writeUInt32LE(author, at);
  signed.set(command.subarray(at), at + AUTHOR_BYTES);
  if (isWide) signed[FLAGS_AT] = (signed[FLAGS_AT] ?? 0) | HAS_PRINCIPAL;
  else signed[PRINCIPAL_BYTES_AT] = AUTHOR_BYTES;
  return signed;
}

function plainAuthorAt(command: Uint8Array): number {
  assert(command[PRINCIPAL_BYTES_AT] === 0, "a command has one author");
  const idBytes = command[SESSION_BYTES_AT] ?? 0;
  return HEADER_BYTES + (idBytes === 0 ? 0 : idBytes + SESSION_NUMBERS_BYTES);
}

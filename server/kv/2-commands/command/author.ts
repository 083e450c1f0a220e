/**
 * Adds the number of a token to a complete command, so that all protocols set the author in the
 * same place.
 */

import { assert } from "../../../../raft/index.ts";
import { allocateCommand } from "../../../../storage/index.ts";
import {
  AUTHOR_BYTES,
  COMMAND_VERSION,
  HEADER_BYTES,
  SESSION_NUMBERS_BYTES,
} from "./command-layout.ts";
import { contentOf } from "./envelope.ts";
import { authorAt, HAS_PRINCIPAL, WIDE_VERSION } from "./wide-command.ts";

const FLAGS_AT = 2;
const SESSION_BYTES_AT = 3;
const PRINCIPAL_BYTES_AT = 4;

/** Returns a copy. The command must not have an author yet. */
export function withAuthor(command: Uint8Array, author: number): Buffer {
  const content = contentOf(command);
  const from = command.length - content.length;
  const isWide = content[0] === WIDE_VERSION;
  assert(isWide || content[0] === COMMAND_VERSION, "a command has one of two versions");
  const at = from + (isWide ? authorAt(content) : plainAuthorAt(content));
  const signed = allocateCommand(command.length + AUTHOR_BYTES);
  signed.set(command.subarray(0, at));
  signed.writeUInt32LE(author, at);
  signed.set(command.subarray(at), at + AUTHOR_BYTES);
  if (isWide) signed[from + FLAGS_AT] = (content[FLAGS_AT] ?? 0) | HAS_PRINCIPAL;
  else signed[from + PRINCIPAL_BYTES_AT] = AUTHOR_BYTES;
  return signed;
}

function plainAuthorAt(command: Uint8Array): number {
  assert(command[PRINCIPAL_BYTES_AT] === 0, "a command has one author");
  const idBytes = command[SESSION_BYTES_AT] ?? 0;
  return HEADER_BYTES + (idBytes === 0 ? 0 : idBytes + SESSION_NUMBERS_BYTES);
}

/**
 * From feature level 8 on, a write with a session or an Idempotency-Key can end with the
 * fingerprint of the client's request: 8 bytes that `apply` only stores and compares. A retry is
 * then recognised even if another release compiles the request to another command.
 */

import { allocateCommand } from "../../../../storage/index.ts";
import { writeUint64 } from "../../1-store/bytes/bytes.ts";
import { FLAG_HAS_REQUEST_FINGERPRINT, REQUEST_FINGERPRINT_BYTES } from "./command-layout.ts";
import { contentOf } from "./envelope.ts";
import { HAS_REQUEST_FINGERPRINT, WIDE_VERSION } from "./wide-command.ts";

const KIND_AT = 1;
const FLAGS_AT = 2;

/** Returns a copy. `fingerprint` is a safe whole number; 0 matches no request. */
export function withRequestFingerprint(command: Uint8Array, fingerprint: number): Buffer {
  const marked = allocateCommand(command.length + REQUEST_FINGERPRINT_BYTES);
  marked.set(command);
  writeUint64(marked, fingerprint, command.length);
  const content = contentOf(marked);
  if (content[0] === WIDE_VERSION) {
    content[KIND_AT] = (content[KIND_AT] ?? 0) | (HAS_REQUEST_FINGERPRINT >> 8);
  } else {
    content[FLAGS_AT] = (content[FLAGS_AT] ?? 0) | FLAG_HAS_REQUEST_FINGERPRINT;
  }
  return marked;
}

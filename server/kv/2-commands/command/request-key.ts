/** The Idempotency-Key in the header of a command (wide-command.ts). */
import type { FieldReader } from "../../1-store/bytes/bytes.ts";
import { SnapshotFormatError } from "../../1-store/errors.ts";
import type { ByteString } from "../../1-store/records/record.ts";

/**
 * The Idempotency-Key of a write, which makes retries safe without a session; see
 * 3-execution/sessions/keyed-answers.ts.
 */
export interface RequestKey {
  /** 1 to 255 bytes. */
  readonly name: ByteString;
  /** Identifies the address of the client; 0 if unknown. */
  readonly source: number;
  /** How long the answer is remembered. */
  readonly keepMs: number;
}

export function readRequestKey(reader: FieldReader): RequestKey {
  const name = reader.rawLatin1(reader.u8());
  const source = reader.u32();
  const keepMs = reader.u32();
  if (name.length > 0 && keepMs > 0) return { name, source, keepMs };
  throw new SnapshotFormatError("a request has a key, and is remembered");
}

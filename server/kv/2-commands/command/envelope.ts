/**
 * From feature level 9 on, a command that needs such a level is wrapped in an envelope, which names
 * the level as a number. Little-endian:
 *
 *     0  version 4 (1)     1  feature level (1)     2  length of the fields (4)
 *     6  fields, each of which begins with its code (1); none is defined yet
 *        the content: a command of version 1 (command-layout.ts) or 3 (wide-command.ts)
 *
 * The content has the same bytes as without an envelope, and fingerprints cover only the content.
 * So a retry is recognised with or without an envelope, and whatever its fields say. A command that
 * needs no level above 8 and no field has no envelope.
 */
import { featuresAt } from "../../../platform/features.ts";
import { asBuffer, type FieldWriter } from "../../1-store/bytes/bytes.ts";

export const ENVELOPE_VERSION = 4;

const LEVEL_AT = 1;
const FIELDS_LENGTH_AT = 2;
const FIELDS_AT = 6;
const NOTHING = new Uint8Array(0);

export interface Envelope {
  /** The first feature level at which the log may contain the command. */
  readonly level: number;
  readonly fields: Uint8Array;
  readonly content: Uint8Array;
}

/** Writes the bytes that precede the content. */
export function writeEnvelope(writer: FieldWriter, level: number): void {
  writer.u8(ENVELOPE_VERSION);
  writer.u8(level);
  writer.u32(0);
}

/** The command must have the version of envelopes. Returns undefined if it is malformed. */
export function openEnvelope(command: Uint8Array): Envelope | undefined {
  if (command.length < FIELDS_AT) return undefined;
  const level = command[LEVEL_AT] ?? 0;
  const contentAt = FIELDS_AT + asBuffer(command).readUInt32LE(FIELDS_LENGTH_AT);
  if (!featuresAt(level).hasEnvelopes) return undefined;
  if (contentAt >= command.length || command[contentAt] === ENVELOPE_VERSION) return undefined;
  const fields = command.subarray(FIELDS_AT, contentAt);
  return { level, fields, content: command.subarray(contentAt) };
}

/** Returns a view of the command without its envelope, which is empty if that is malformed. */
export function contentOf(command: Uint8Array): Uint8Array {
  if (command[0] !== ENVELOPE_VERSION) return command;
  return openEnvelope(command)?.content ?? NOTHING;
}

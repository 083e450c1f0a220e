/**
 * A session as an item of a snapshot: id length 1 and id, principal length 1 and principal, source
 * 8, birth 8, last use 8, lowest unanswered 8, number of answers 2, then ANSWER_NUMBERS of 8 bytes
 * for each answer (session.ts), of which versions below 4 omit the last.
 *
 * From version 3 of the section on: number of answers that are kept whole 2, then sequence 8,
 * length 4 and bytes for each (whole-answer.ts).
 */
import type { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import {
  ANSWER_NUMBERS,
  NONE_WHOLE,
  REQUEST_FINGERPRINT_AT,
  type SessionState,
} from "./session.ts";

/** The first version of the section with answers that are kept whole. */
const WHOLE_FROM = 3;
/** The first version with the fingerprints of requests. */
const REQUESTS_FROM = 4;

/** Whether this version has the number at this position of a session's answers. */
function isStored(at: number, version: number): boolean {
  return version >= REQUESTS_FROM || at % ANSWER_NUMBERS !== REQUEST_FINGERPRINT_AT;
}

export function writeSessionItem(
  writer: FieldWriter,
  session: SessionState,
  version: number,
): void {
  const { id, principal, answers } = session;
  writer.u8(id.length);
  writer.rawLatin1(id);
  writer.u8(principal.length);
  writer.rawLatin1(principal);
  writer.uint(session.source);
  writer.uint(session.birth);
  writer.uint(session.lastUse);
  writer.uint(session.lowestUnanswered);
  writer.u16(answers.length / ANSWER_NUMBERS);
  for (let at = 0; at < answers.length; at += 1) {
    if (isStored(at, version)) writer.uint(answers[at] ?? 0);
  }
  if (version < WHOLE_FROM) return;
  writer.u16(session.whole.size);
  for (const [sequence, bytes] of session.whole) {
    writer.uint(sequence);
    writer.latin1(bytes);
  }
}

export function readSessionItem(reader: FieldReader, version: number): SessionState {
  const id = reader.rawLatin1(reader.u8());
  const principal = reader.rawLatin1(reader.u8());
  const source = reader.uint();
  const birth = reader.uint();
  const lastUse = reader.uint();
  const lowestUnanswered = reader.uint();
  const count = reader.u16() * ANSWER_NUMBERS;
  const answers = Array.from({ length: count }, (_, at) =>
    isStored(at, version) ? reader.uint() : 0,
  );
  const whole = version < WHOLE_FROM ? NONE_WHOLE : readWhole(reader);
  return { id, principal, source, birth, lastUse, lowestUnanswered, answers, whole };
}

function readWhole(reader: FieldReader): ReadonlyMap<number, ByteString> {
  const whole = new Map<number, ByteString>();
  for (let left = reader.u16(); left > 0; left -= 1) whole.set(reader.uint(), reader.latin1());
  return whole;
}

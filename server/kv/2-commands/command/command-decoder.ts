/**
 * Decodes commands. Every input decodes to a command or to "malformed", the same on every replica.
 * Only an unknown version, kind, flag or field throws, which stops the node.
 *
 * Keys and values are views of the entry; code that keeps them must copy them, or it keeps the
 * whole entry alive.
 */

import type { Int64 } from "../../../../storage/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import { asBuffer, readUint64 } from "../../1-store/bytes/bytes.ts";
import { unsupportedCommand } from "../../1-store/errors.ts";
import { SHORT_KEY_BYTES_MAX } from "../../1-store/records/key-length.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { valueTypeOf } from "../../1-store/records/record-codec.ts";
import type { PlainCondition, SessionStamp } from "./command.ts";
import {
  AUTHOR_BYTES,
  areKnownFlags,
  COMMAND_VERSION,
  CONDITION_CODES,
  DELETE_FIXED_BYTES,
  FLAG_HAS_REQUEST_FINGERPRINT,
  FLAG_HAS_SOURCE,
  FLAG_WANT_PREVIOUS,
  fingerprintOf,
  HEADER_BYTES,
  isKnownKind,
  KIND_CLOSE_SESSION,
  KIND_DELETE,
  KIND_OPEN_SESSION,
  KIND_PUT,
  PUT_FIXED_BYTES,
  REQUEST_FINGERPRINT_BYTES,
  SESSION_NUMBERS_BYTES,
  SESSION_RANDOM_BYTES,
  SOURCE_BYTES,
} from "./command-layout.ts";
import { ENVELOPE_VERSION, openEnvelope } from "./envelope.ts";
import type { DeleteOperation, Expiry, PutOperation } from "./operation.ts";
import { decodeWideCommand, isKnownWide, WIDE_VERSION, type WideCommand } from "./wide-command.ts";

/** The author of the command: a session belongs to one principal, and a token has a number. */
interface Caller {
  readonly principal: ByteString;
  /** 0 if there is no author. */
  readonly author: number;
}

interface PlainHeader extends Caller {
  /** The feature level that the command's envelope names, if it has one. */
  readonly level?: number;
}

interface DecodedWrite extends PlainHeader {
  readonly session: SessionStamp | undefined;
  /** Distinguishes different commands with the same sequence number; 0 without a session. */
  readonly fingerprint: number;
  /** See request-fingerprint.ts. */
  requestFingerprint?: number;
}

export interface PutCommand extends DecodedWrite, PutOperation<ByteRange> {
  readonly condition: PlainCondition;
}

export interface DeleteCommand extends DecodedWrite, DeleteOperation<ByteRange> {
  readonly condition: PlainCondition;
}

export type Command =
  | PutCommand
  | DeleteCommand
  | WideCommand
  | (PlainHeader & {
      readonly kind: "open-session";
      readonly random: string;
      /** Identifies the address that opens the session; 0 if unknown. */
      readonly source: number;
    })
  | (PlainHeader & { readonly kind: "close-session"; readonly id: string })
  | { readonly kind: "malformed" };

/**
 * Whether every member can apply the command at this feature level. This must be checked before it
 * is appended: an unknown command in the log stops a member.
 */
export function isSupportedCommand(command: Uint8Array, featureLevel: number): boolean {
  if (command[0] === ENVELOPE_VERSION) {
    const envelope = openEnvelope(command);
    if (envelope === undefined || envelope.fields.length > 0) return false;
    return envelope.level <= featureLevel && isSupportedCommand(envelope.content, featureLevel);
  }
  const kind = command[1];
  const flags = command[2];
  if (kind === undefined || flags === undefined) return false;
  if (command[0] === WIDE_VERSION) return isKnownWide(kind, flags, featureLevel);
  if (
    (flags & FLAG_HAS_REQUEST_FINGERPRINT) !== 0 &&
    !featuresAt(featureLevel).hasRequestFingerprints
  )
    return false;
  return command[0] === COMMAND_VERSION && isKnownKind(kind) && areKnownFlags(kind, flags);
}

/** Whether a command in the log has a form that its feature level does not have yet. */
export function isTooEarly(command: Command, featureLevel: number): boolean {
  if ("level" in command) return command.level > featureLevel;
  return "requestFingerprint" in command && !featuresAt(featureLevel).hasRequestFingerprints;
}

export function leaseEndedBy(command: Command): Int64 | undefined {
  const isRequest = command.kind === "coordination" || command.kind === "lease";
  if (!isRequest) return undefined;
  const { request } = command;
  const isEnd = request.kind === "lease-revoke" || request.kind === "revoke";
  return isEnd ? request.lease : undefined;
}

const MALFORMED: Command = { kind: "malformed" };
const NO_EXPIRY: Expiry = { kind: "none" };
const NO_CONDITION: PlainCondition = { kind: "none" };
const CONDITION_EXISTS: PlainCondition = { kind: "exists" };
const CONDITION_ABSENT: PlainCondition = { kind: "absent" };

export type ExecutableCommand =
  | PutCommand
  | DeleteCommand
  | Exclude<
      WideCommand,
      {
        readonly kind:
          | "compact"
          | "compact-before"
          | "coordination"
          | "drop-values"
          | "evict"
          | "expire"
          | "lease"
          | "nested"
          | "part"
          | "run"
          | "settle"
          | "system";
      }
    >;

export function decodeCommand(data: Uint8Array): Command {
  const version = data[0];
  const kind = data[1];
  const flags = data[2];
  if (version === undefined) return MALFORMED;
  if (version === WIDE_VERSION) return decodeWideCommand(data) ?? MALFORMED;
  if (version === ENVELOPE_VERSION) return decodeEnveloped(data);
  if (version !== COMMAND_VERSION) throw unsupportedCommand("version", version);
  if (kind === undefined || flags === undefined) return MALFORMED;
  if (!isKnownKind(kind)) throw unsupportedCommand("kind", kind);
  if (!areKnownFlags(kind, flags)) throw unsupportedCommand("flags", flags);
  const command = asBuffer(data);
  if ((flags & FLAG_HAS_REQUEST_FINGERPRINT) === 0) return decodePlain(command, kind);
  const end = Math.max(0, command.length - REQUEST_FINGERPRINT_BYTES);
  const write = decodePlain(command.subarray(0, end), kind);
  if (write.kind !== "put" && write.kind !== "delete") return MALFORMED;
  write.requestFingerprint = readUint64(command, end);
  return Number.isSafeInteger(write.requestFingerprint) ? write : MALFORMED;
}

function decodeEnveloped(data: Uint8Array): Command {
  const envelope = openEnvelope(data);
  if (envelope === undefined) return MALFORMED;
  const [code] = envelope.fields;
  if (code !== undefined) throw unsupportedCommand("field", code);
  const command = decodeCommand(envelope.content);
  return command.kind === "malformed" ? command : { ...command, level: envelope.level };
}

function decodePlain(command: Buffer, kind: number): Command {
  if (command.length < HEADER_BYTES) return MALFORMED;
  const sessionIdBytes = command.readUInt8(3);
  const sessionBytes = sessionIdBytes === 0 ? 0 : sessionIdBytes + SESSION_NUMBERS_BYTES;
  const principalAt = HEADER_BYTES + sessionBytes;
  const bodyAt = principalAt + command.readUInt8(4);
  if (bodyAt > command.length) return MALFORMED;

  const caller = callerIn(command, principalAt, bodyAt);
  switch (kind) {
    case KIND_OPEN_SESSION:
      return decodeOpenSession(command, bodyAt, caller);
    case KIND_CLOSE_SESSION:
      return decodeCloseSession(command, bodyAt, caller);
    default: {
      const session = decodeSession(command, sessionIdBytes);
      if (session === null) return MALFORMED;
      if (kind === KIND_PUT) return decodePut(command, bodyAt, session, caller);
      return decodeDelete(command, bodyAt, session, caller);
    }
  }
}

export interface ValuePlace {
  readonly from: number;
  readonly to: number;
  /** The put with an empty value. A put in a session has none: its fingerprint needs the value. */
  readonly without: Buffer | undefined;
}

/** Returns where a plain put has its value, given the start of the command. It checks nothing. */
export function valuePlaceOfPut(start: Buffer): ValuePlace | undefined {
  if (start[0] !== COMMAND_VERSION || start[1] !== KIND_PUT) return undefined;
  const [, , , sessionIdBytes = 0, principalBytes = 0] = start;
  const sessionBytes = sessionIdBytes === 0 ? 0 : sessionIdBytes + SESSION_NUMBERS_BYTES;
  const bodyAt = HEADER_BYTES + sessionBytes + principalBytes;
  if (bodyAt + PUT_FIXED_BYTES > start.length) return undefined;
  const from = bodyAt + PUT_FIXED_BYTES + start.readUInt16LE(bodyAt + 10);
  const isApart = sessionBytes === 0 && from <= start.length;
  const without = isApart ? Buffer.from(start.subarray(0, from)) : undefined;
  without?.writeUInt32LE(0, bodyAt + 12);
  return { from, to: from + start.readUInt32LE(bodyAt + 12), without };
}

function decodePut(
  command: Buffer,
  bodyAt: number,
  session: SessionStamp | undefined,
  caller: Caller,
): Command {
  const keyAt = bodyAt + PUT_FIXED_BYTES;
  if (keyAt > command.length) return MALFORMED;
  const type = valueTypeOf(command.readUInt8(bodyAt));
  const condition = decodeCondition(command, bodyAt + 1);
  const valueAt = keyAt + command.readUInt16LE(bodyAt + 10);
  const end = valueAt + command.readUInt32LE(bodyAt + 12);
  if (type === undefined || condition === undefined) return MALFORMED;
  if (end !== command.length || !isKeyLength(valueAt - keyAt)) return MALFORMED;
  return {
    kind: "put",
    key: { bytes: command, from: keyAt, to: valueAt },
    value: { bytes: command, from: valueAt, to: end },
    type,
    expiry: NO_EXPIRY,
    condition,
    wantPrevious: (command.readUInt8(2) & FLAG_WANT_PREVIOUS) !== 0,
    session,
    principal: caller.principal,
    author: caller.author,
    fingerprint: session === undefined ? 0 : fingerprintOf(command.subarray(bodyAt), KIND_PUT),
  };
}

function decodeDelete(
  command: Buffer,
  bodyAt: number,
  session: SessionStamp | undefined,
  caller: Caller,
): Command {
  const keyAt = bodyAt + DELETE_FIXED_BYTES;
  if (keyAt > command.length) return MALFORMED;
  const condition = decodeCondition(command, bodyAt);
  const end = keyAt + command.readUInt16LE(bodyAt + 9);
  if (condition === undefined) return MALFORMED;
  if (end !== command.length || !isKeyLength(end - keyAt)) return MALFORMED;
  return {
    kind: "delete",
    key: { bytes: command, from: keyAt, to: end },
    condition,
    wantPrevious: (command.readUInt8(2) & FLAG_WANT_PREVIOUS) !== 0,
    session,
    principal: caller.principal,
    author: caller.author,
    fingerprint: session === undefined ? 0 : fingerprintOf(command.subarray(bodyAt), KIND_DELETE),
  };
}

function decodeOpenSession(command: Buffer, bodyAt: number, caller: Caller): Command {
  const sourceAt = bodyAt + SESSION_RANDOM_BYTES;
  const hasSource = (command.readUInt8(2) & FLAG_HAS_SOURCE) !== 0;
  if (command.length !== sourceAt + (hasSource ? SOURCE_BYTES : 0)) return MALFORMED;
  const source = hasSource ? readUint64(command, sourceAt) : 0;
  if (!Number.isSafeInteger(source)) return MALFORMED;
  const random = command.toString("hex", bodyAt, sourceAt);
  return { kind: "open-session", random, ...caller, source };
}

function decodeCloseSession(command: Buffer, bodyAt: number, caller: Caller): Command {
  if (bodyAt >= command.length) return MALFORMED;
  if (bodyAt + 1 + command.readUInt8(bodyAt) !== command.length) return MALFORMED;
  return { kind: "close-session", id: command.toString("latin1", bodyAt + 1), ...caller };
}

const NOBODY: Caller = { principal: "", author: 0 };

/**
 * A principal of four bytes is the number of a token (author.ts). Such a command has no principal,
 * so its session is open to every author.
 */
function callerIn(command: Buffer, from: number, to: number): Caller {
  if (from === to) return NOBODY;
  return to - from === AUTHOR_BYTES
    ? { principal: "", author: command.readUInt32LE(from) }
    : { principal: command.toString("latin1", from, to), author: 0 };
}

/** Returns undefined if the command has no session, and null for a malformed one. */
function decodeSession(command: Buffer, idBytes: number): SessionStamp | undefined | null {
  if (idBytes === 0) return undefined;
  const numbersAt = HEADER_BYTES + idBytes;
  const sequence = readUint64(command, numbersAt);
  const lowestUnanswered = readUint64(command, numbersAt + 8);
  if (!isCount(sequence) || !isCount(lowestUnanswered)) return null;
  return { id: command.toString("latin1", HEADER_BYTES, numbersAt), sequence, lowestUnanswered };
}

function decodeCondition(command: Buffer, offset: number): PlainCondition | undefined {
  switch (command.readUInt8(offset)) {
    case CONDITION_CODES.none:
      return NO_CONDITION;
    case CONDITION_CODES.exists:
      return CONDITION_EXISTS;
    case CONDITION_CODES.absent:
      return CONDITION_ABSENT;
    case CONDITION_CODES.revision: {
      const revision = readUint64(command, offset + 1);
      return Number.isSafeInteger(revision) ? { kind: "revision", revision } : undefined;
    }
    default:
      return undefined;
  }
}

function isKeyLength(length: number): boolean {
  return length >= 1 && length <= SHORT_KEY_BYTES_MAX;
}

/** Whether the value is a positive safe integer. */
function isCount(value: number): boolean {
  return value >= 1 && Number.isSafeInteger(value);
}

/**
 * Encodes commands, with one allocation for each; the layout is in command-layout.ts. Protocols
 * must check limits and value types first.
 */

import { assert } from "../../../../raft/index.ts";
import { allocateCommand } from "../../../../storage/index.ts";
import { writeBytes, writeUint64 } from "../../1-store/bytes/bytes.ts";
import { databaseOf } from "../../1-store/records/database.ts";
import { SHORT_KEY_BYTES_MAX } from "../../1-store/records/key-length.ts";
import type { ByteString, ValueType } from "../../1-store/records/record.ts";
import { valueTypeCode } from "../../1-store/records/record-codec.ts";
import {
  COMMAND_VERSION,
  CONDITION_CODES,
  DELETE_FIXED_BYTES,
  FLAG_HAS_SOURCE,
  FLAG_WANT_PREVIOUS,
  HEADER_BYTES,
  KIND_CLOSE_SESSION,
  KIND_DELETE,
  KIND_OPEN_SESSION,
  KIND_PUT,
  OFFSET_ORIGIN_INCARNATION,
  OFFSET_ORIGIN_NODE,
  OFFSET_REQUEST_ID,
  type Origin,
  PUT_FIXED_BYTES,
  SESSION_NUMBERS_BYTES,
  SESSION_RANDOM_BYTES,
  SOURCE_BYTES,
} from "./command-layout.ts";
import type { Condition } from "./operation.ts";
import { encodeOperation } from "./wide-command.ts";

/** The conditions that a plain write can have. */
export type PlainCondition = Exclude<Condition, { kind: "value" }>;

/** Makes the retries of a command safe (thesis 6.3); see 3-execution/sessions/sessions.ts. */
export interface SessionStamp {
  readonly id: string;
  /** Numbers the session's commands from 1. */
  readonly sequence: number;
  /** The client has the answers to all sequence numbers below this one. */
  readonly lowestUnanswered: number;
}

const NO_CONDITION: PlainCondition = { kind: "none" };

/** The length is stored in one byte. */
const BYTE_MAX = 255;

/** Optional header fields. */
export interface CommandContext {
  readonly origin?: Origin | undefined;
  readonly requestId?: number | undefined;
  readonly principal?: ByteString | undefined;
  readonly session?: SessionStamp | undefined;
}

export interface PutRequest extends CommandContext {
  readonly key: ByteString | Uint8Array;
  readonly value: ByteString | Uint8Array;
  readonly type: ValueType;
  readonly condition?: PlainCondition | undefined;
  readonly wantPrevious?: boolean | undefined;
}

export interface DeleteRequest extends CommandContext {
  readonly key: ByteString | Uint8Array;
  readonly condition?: PlainCondition | undefined;
  readonly wantPrevious?: boolean | undefined;
}

export interface OpenSessionRequest extends CommandContext {
  /**
   * SESSION_RANDOM_BYTES from the proposer's cryptographic source, since `apply` must not use
   * random numbers.
   */
  readonly random: Uint8Array;
  /** A safe integer for the client's address. Each address has a share of the sessions. */
  readonly source?: number | undefined;
}

export interface CloseSessionRequest extends CommandContext {
  readonly id: string;
}

export function encodePut(request: PutRequest): Buffer {
  const { key, value, condition = NO_CONDITION } = request;
  if (isBeyondPlain(key)) {
    const { type, wantPrevious = false, requestId, session } = request;
    const put = { key, value, type, condition, expiry: { kind: "none" }, wantPrevious } as const;
    return encodeOperation({ kind: "put", ...put }, { requestId, session });
  }
  const bodyBytes = PUT_FIXED_BYTES + key.length + value.length;
  const flags = request.wantPrevious === true ? FLAG_WANT_PREVIOUS : 0;
  const command = allocate(KIND_PUT, flags, bodyBytes, request);
  const at = command.length - bodyBytes;
  command[at] = valueTypeCode(request.type);
  writeCondition(command, condition, at + 1);
  command.writeUInt16LE(key.length, at + 10);
  command.writeUInt32LE(value.length, at + 12);
  writeBytes(command, key, at + PUT_FIXED_BYTES);
  writeBytes(command, value, command.length - value.length);
  return command;
}

export function encodeDelete(request: DeleteRequest): Buffer {
  const { key, condition = NO_CONDITION } = request;
  if (isBeyondPlain(key)) {
    const { wantPrevious = false, requestId, session } = request;
    return encodeOperation(
      { kind: "delete", key, condition, wantPrevious },
      { requestId, session },
    );
  }
  const bodyBytes = DELETE_FIXED_BYTES + key.length;
  const flags = request.wantPrevious === true ? FLAG_WANT_PREVIOUS : 0;
  const command = allocate(KIND_DELETE, flags, bodyBytes, request);
  const at = command.length - bodyBytes;
  writeCondition(command, condition, at);
  command.writeUInt16LE(key.length, at + 9);
  writeBytes(command, key, at + DELETE_FIXED_BYTES);
  return command;
}

/** The layout of plain writes has no database, and only short keys. */
function isBeyondPlain(key: ByteString | Uint8Array): boolean {
  if (key.length > SHORT_KEY_BYTES_MAX) return true;
  return typeof key === "string" && databaseOf(key) !== 0;
}

export function encodeOpenSession(request: OpenSessionRequest): Buffer {
  assert(request.random.length === SESSION_RANDOM_BYTES, "a session id has 64 random bits");
  const { random, source = 0 } = request;
  const sourceBytes = source === 0 ? 0 : SOURCE_BYTES;
  const flags = source === 0 ? 0 : FLAG_HAS_SOURCE;
  const command = allocate(KIND_OPEN_SESSION, flags, random.length + sourceBytes, request);
  const sourceAt = command.length - sourceBytes;
  command.set(random, sourceAt - random.length);
  if (source !== 0) writeUint64(command, source, sourceAt);
  return command;
}

export function encodeCloseSession(request: CloseSessionRequest): Buffer {
  const bodyBytes = 1 + request.id.length;
  const command = allocate(KIND_CLOSE_SESSION, 0, bodyBytes, request);
  const at = command.length - bodyBytes;
  command.writeUInt8(request.id.length, at);
  writeBytes(command, request.id, at + 1);
  return command;
}

function allocate(kind: number, flags: number, bodyBytes: number, context: CommandContext): Buffer {
  const { origin, session, principal = "" } = context;
  const sessionIdBytes = session === undefined ? 0 : session.id.length;
  const sessionBytes = session === undefined ? 0 : sessionIdBytes + SESSION_NUMBERS_BYTES;
  assert(sessionIdBytes <= BYTE_MAX, "a session id has at most 255 bytes");
  assert(principal.length <= BYTE_MAX, "a principal has at most 255 bytes");
  const headerBytes = HEADER_BYTES + sessionBytes + principal.length;
  const command = allocateCommand(headerBytes + bodyBytes);
  command[0] = COMMAND_VERSION;
  command[1] = kind;
  command[2] = flags;
  command[3] = sessionIdBytes;
  command[4] = principal.length;
  writeUint64(command, origin === undefined ? 0 : origin.nodeId, OFFSET_ORIGIN_NODE);
  writeUint64(command, origin === undefined ? 0 : origin.incarnation, OFFSET_ORIGIN_INCARNATION);
  writeUint64(command, context.requestId ?? 0, OFFSET_REQUEST_ID);
  if (session !== undefined) {
    assert(sessionIdBytes > 0, "a session id is not empty");
    writeBytes(command, session.id, HEADER_BYTES);
    writeUint64(command, session.sequence, HEADER_BYTES + sessionIdBytes);
    writeUint64(command, session.lowestUnanswered, HEADER_BYTES + sessionIdBytes + 8);
  }
  if (principal.length > 0) writeBytes(command, principal, HEADER_BYTES + sessionBytes);
  return command;
}

function writeCondition(buffer: Buffer, condition: PlainCondition, offset: number): void {
  buffer[offset] = CONDITION_CODES[condition.kind];
  writeUint64(buffer, condition.kind === "revision" ? condition.revision : 0, offset + 1);
}

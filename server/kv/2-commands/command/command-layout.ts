/**
 * The layout of a command: the bytes that a protocol hands to the replica, that the log stores, and
 * that `apply` executes. This file has the offsets and codes, but not the meaning of commands.
 *
 * Header, little-endian, the same for every kind:
 *
 *     0   version 1         1   kind 1            2   flags 1
 *     3   session id length 1                     4   principal length 1
 *     5   origin node 8     13  origin incarnation 8          21  request id 8
 *     29  session id, then sequence 8 and lowest unanswered sequence 8 (absent without a session)
 *         principal: nobody, a text, or from feature level 3 on the number of a token 4
 *         body
 *         when flagged, from feature level 8 on: the fingerprint of the request 8
 *
 * Bodies:
 *
 *     put            value type 1, condition 1, condition revision 8, key length 2,
 *                    value length 4, key, value
 *     delete         condition 1, condition revision 8, key length 2, key
 *     open-session   8 random bytes, then, when flagged, the number of the source 8
 *     close-session  session id length 1, session id
 *
 * A layout never changes under its version, and a new kind, flag or code comes with a new feature
 * level: a build that ignored what it does not know would diverge from a newer build.
 */
import { crc32 } from "node:zlib";

/**
 * Must not be 2, because an entry that begins with 2 is a list of commands (raft/command-list.ts).
 */
export const COMMAND_VERSION = 1;

export const KIND_PUT = 1;
export const KIND_DELETE = 2;
export const KIND_OPEN_SESSION = 3;
export const KIND_CLOSE_SESSION = 4;

/** For a put or a delete. */
export const FLAG_WANT_PREVIOUS = 1;
/** An open-session contains its source. */
export const FLAG_HAS_SOURCE = 2;
/** A put or a delete ends with the fingerprint of its request (request-fingerprint.ts). */
export const FLAG_HAS_REQUEST_FINGERPRINT = 4;

export const CONDITION_CODES = { none: 0, revision: 1, exists: 2, absent: 3 } as const;

export const HEADER_BYTES = 29;
export const SESSION_NUMBERS_BYTES = 16;
export const PUT_FIXED_BYTES = 16;
export const DELETE_FIXED_BYTES = 11;
/** Enough random bytes to make a session id impossible to guess. */
export const SESSION_RANDOM_BYTES = 8;
export const SOURCE_BYTES = 8;
/** The size of a token's number, which replaces the principal. */
export const AUTHOR_BYTES = 4;
export const REQUEST_FINGERPRINT_BYTES = 8;

export const OFFSET_ORIGIN_NODE = 5;
export const OFFSET_ORIGIN_INCARNATION = 13;
export const OFFSET_REQUEST_ID = 21;

const FINGERPRINT_LENGTHS = 2 ** 20;

/**
 * Distinguishes different commands with the same sequence number: the CRC-32 of kind and body,
 * together with the length, as one number below 2^52.
 */
export function fingerprintOf(body: Uint8Array, kind: number): number {
  return (body.length % FINGERPRINT_LENGTHS) * 4294967296 + crc32(body, kind);
}

/** The process that is waiting for the command's answer. */
export interface Origin {
  readonly nodeId: number;
  readonly incarnation: number;
}

export function isKnownKind(kind: number): boolean {
  return kind >= KIND_PUT && kind <= KIND_CLOSE_SESSION;
}

export function areKnownFlags(kind: number, flags: number): boolean {
  const ofWrite = kind === KIND_PUT || kind === KIND_DELETE ? FLAG_HAS_REQUEST_FINGERPRINT : 0;
  const own = kind === KIND_OPEN_SESSION ? FLAG_HAS_SOURCE : ofWrite;
  return (flags & ~(FLAG_WANT_PREVIOUS | own)) === 0;
}

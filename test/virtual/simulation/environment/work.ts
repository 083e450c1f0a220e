/**
 * The duration of work in a thread, in milliseconds of virtual time. It depends on the numbers of
 * entries and bytes, which determine how long a step takes. The values are rounded up from
 * measurements of the production code with 100,000 keys on a machine with two shared cores.
 */
import { commandCount, type Entry } from "../../../../raft/index.ts";
import type { PeerMessage } from "../../../../server/replica/peer/index.ts";

/** The maximum duration of one callback, since it blocks everything else in the process. */
export const STEP_MS_MAX = 20;

const MESSAGE_MS = 0.005;
const APPLY_MS = 0.005;
const EXECUTE_MS = 0.005;
const ENCODE_MS = 0.003;
/** The time to copy and checksum a byte once. */
const BYTE_MS = 2e-6;
const SNAPSHOT_BYTE_MS = 25e-6;
const RESTORED_BYTE_MS = 40e-6;
const RESTORED_KEY_MS = 0.25e-3;
const SESSION_MS = 0.002;

export function applying(entries: readonly Entry[]): number {
  return entries.length * APPLY_MS + commandsIn(entries) * EXECUTE_MS + bytesOf(entries) * BYTE_MS;
}

/**
 * Includes work that does not depend on the command itself: the sessions that expire with its
 * stamp.
 */
export function expiring(sessions: number): number {
  return sessions * SESSION_MS;
}

export function persisting(entries: readonly Entry[]): number {
  return entries.length * ENCODE_MS + bytesOf(entries) * BYTE_MS;
}

export function savingChunk(bytes: number): number {
  return bytes * SNAPSHOT_BYTE_MS;
}

export function restoringChunk(bytes: number): number {
  return bytes * RESTORED_BYTE_MS;
}

export function swappingIn(keys: number): number {
  return keys * RESTORED_KEY_MS;
}

/** Returns the time to write or to read a message. */
export function messaging(message: PeerMessage): number {
  return MESSAGE_MS + payloadBytesOf(message) * BYTE_MS;
}

/** Returns the size of the entries or commands in a message. */
export function payloadBytesOf(message: PeerMessage): number {
  switch (message.kind) {
    case "raft": {
      const { message: body } = message.envelope;
      return body.kind === "append-entries" ? bytesOf(body.entries) : 0;
    }
    case "forward":
      return message.requests.reduce((sum, { command }) => sum + command.length, 0);
    case "repair-answer":
      return bytesOf(message.entries);
    default:
      return 0;
  }
}

function commandsIn(entries: readonly Entry[]): number {
  let commands = 0;
  for (const entry of entries) commands += entry.type === "command" ? commandCount(entry.data) : 0;
  return commands;
}

function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) {
    bytes += entry.encoded?.length ?? (entry.type === "command" ? entry.data.length : 0);
  }
  return bytes;
}

/**
 * The limits of one request or connection. Some depend on the memory of the node. What all of them
 * hold together is limited by the node's account of memory.
 */

import { KIB, MIB } from "../../platform/limits.ts";
import { commandRoomOf, RESULT_BYTES_MAX, scaled } from "../../platform/memory.ts";

export const RESP_LIMITS = {
  /** The number of commands that are executed together. */
  runCommandsMax: 1_024,
  runBytesMax: 64 * KIB,
  runKeysMax: 2_000,
  /** Compiling and encoding more arguments may take over 50 ms. */
  longWorkArguments: 40_000,
  /** The size of one command or transaction, whatever the budget allows. */
  commandBytesMax: commandRoomOf(RESULT_BYTES_MAX).argumentBytes,
  /** The memory for one transaction, with its watched keys. */
  requestBytesMax: scaled(640 * MIB),
  /** The size of waiting commands during a run. Further ones stay in the client. */
  waitingBytesMax: 256 * KIB,
  /** The size of the reply to one read. */
  replyBytesMax: 128 * MIB,
  /** The size of the replies that one client has not read yet. Further commands wait. */
  unreadBytesMax: Math.min(128 * MIB, scaled(256 * MIB)),
  /** Once replies have no more room, a client that reads nothing for this long is disconnected. */
  stalledMs: 10_000,
  /** How long the commands of one connection may keep the node from other work. */
  sliceMs: 10,
  /** The size of the messages that a client has not read yet. */
  toldBytesMax: 32 * MIB,
  /** The size of the messages that wait until a subscription is confirmed. */
  earlyMessageBytesMax: 128 * KIB,
  /** The memory for the keys that all clients have in their caches. */
  trackedBytesMax: scaled(64 * MIB),
  /** The memory for the prefixes of all clients with BCAST. */
  trackedPrefixBytesMax: 4 * MIB,
  /** The keys of a larger read are invalidated at once. More changes are read in several turns. */
  trackedAtOnceMax: 20_000,
  /** The size of all subscriptions to channels. Each other node keeps a copy of their names. */
  channelBytesMax: 4 * MIB,
  /** The size of all subscriptions to patterns, with which each message is compared. */
  patternBytesMax: 256 * KIB,
  /** The size of the elements that one step of a read copies, and the steps of one slice. */
  pageBytes: 64 * KIB,
  sliceStepsMax: 256,
  /** The size of the elements that one HSCAN examines. */
  cursorPageBytes: 4 * MIB,
  /** The size of what one read keeps besides its reply, such as the members of a union. */
  keptBytesMax: scaled(256 * MIB),
  /** The size of the values that one command of a script reads, and of a script's messages. */
  scriptKeptBytesMax: RESULT_BYTES_MAX,
  /** How long a read may hold its state, and the size of the changes that are kept for that. */
  heldMsMax: 60_000,
  heldBytesMax: scaled(256 * MIB),
} as const;

/**
 * The limits that are passed as a value, so that tests can exceed them with little data. The others
 * are read from `RESP_LIMITS` directly.
 */
export type RespLimits = Readonly<Record<PassedLimit, number>>;

type PassedLimit =
  | "longWorkArguments"
  | "commandBytesMax"
  | "requestBytesMax"
  | "replyBytesMax"
  | "unreadBytesMax"
  | "trackedBytesMax"
  | "trackedAtOnceMax"
  | "pageBytes"
  | "sliceStepsMax"
  | "cursorPageBytes"
  | "keptBytesMax"
  | "scriptKeptBytesMax"
  | "heldMsMax"
  | "heldBytesMax";

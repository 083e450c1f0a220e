/** The limits of the port for etcd's clients. */

import { LIMITS } from "../../../clients/contract.ts";
import { REPLY_BYTES_MAX } from "../../platform/limits.ts";
import { RESULT_BYTES_MAX, scaled } from "../../platform/memory.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const ANSWER_BYTES_MAX = Math.min(128 * MIB, scaled(256 * MIB));

/** A shorter message uses the reserve of the account of memory. */
export const SMALL_BYTES = 64 * KIB;

/** By default, a quiet watch is told of its progress this often, if its client asked for it. */
export const PROGRESS_MS = 60_000;

export const ETCD_LIMITS = {
  keyBytesMax: LIMITS.keyBytesMax,
  /** The defaults of `RequestLimits`, as in etcd. */
  requestBytesMax: 1.5 * MIB,
  operationsMax: 128,
  /** The length of any list in a request, and so the highest `operationsMax`. */
  listLengthMax: 10_000,
  /** The comparisons and operations of a transaction with all inner ones. */
  nestedOperationsMax: 20_000,
  /** How many of its own puts its ranges may cover together. */
  ownKeysReadMax: 20_000,
  /** How many present keys its ranges of earlier revisions may cover, if there are several. */
  keysPassedMax: 200_000,
  /** The number of watches on one stream. */
  watchesMax: 10_000,
  /** The open calls of a connection. Further calls wait in the client. */
  callsMax: 4_096,
  /** A client must begin to speak, and to read, within this time. */
  silenceMsMax: 60_000,
  /** The size of the records in one answer. */
  answerBytesMax: ANSWER_BYTES_MAX,
  /** The size of everything that waits on one connection, in both directions. */
  connectionBytesMax: ANSWER_BYTES_MAX + scaled(384 * MIB),
  /** On a node with less than 2 GiB, a write with a larger result counts as a long answer. */
  unpacedResultBytesMax: RESULT_BYTES_MAX < REPLY_BYTES_MAX ? 2 * MIB : Infinity,
} as const;

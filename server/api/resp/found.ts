/** Reads records and elements for the replies of commands, within a granted read. */
import type { ByteString, KvReader, KvRecord, Refused, TransactionDone } from "../../kv/index.ts";
import { type Action, type Ask, type Found, TOO_MUCH_TO_READ, UNSEEN } from "./action.ts";
import { rangeOfOne } from "./commands/derived.ts";
import { RESP_LIMITS } from "./limits.ts";
import { inRanges } from "./ranges-of-texts.ts";
import { failureText, WRONG_TYPE } from "./refusals.ts";
import type { Reply } from "./reply.ts";

/**
 * The remaining size of the values for one reply, since all of them are in memory at the same time.
 */
export interface Room {
  bytes: number;
}

type Reading = Extract<Action, { kind: "read" }>;

/** Returns what a command that reads values gets of a key, which may have a collection. */
export function shownOf(
  record: KvRecord | undefined,
  { keysOnly, collections }: Pick<Reading, "collections" | "keysOnly">,
): KvRecord | undefined | "wrong-type" {
  const isShown = record?.collection === undefined || keysOnly === true || collections === "shown";
  if (isShown) return record;
  return collections === "absent" ? undefined : "wrong-type";
}

/** Returns the records, or the error if they cannot be the reply. */
export function find(reader: KvReader, action: Reading, room: Room): Found | string {
  const found: (KvRecord | undefined)[] = [];
  for (const key of action.keys) {
    if (room.bytes <= 0) return TOO_MUCH_TO_READ;
    const record =
      action.keysOnly === true ? withoutValue(reader, key) : reader.withCollections.get(key);
    const shown = shownOf(record, action);
    if (shown === "wrong-type") return WRONG_TYPE;
    room.bytes -= record?.value.length ?? 0;
    found.push(shown);
  }
  return found;
}

function withoutValue(reader: KvReader, key: ByteString): KvRecord | undefined {
  const only = { ...rangeOfOne(key), limit: 1, bytesMax: 1, keysOnly: true };
  return reader.withCollections.list(only).items[0]?.record;
}

export function isUnchanged(reader: KvReader, key: ByteString, revision: number): boolean {
  if (revision === UNSEEN) return false;
  const { start, end } = rangeOfOne(key);
  const { withCollections, compactedRevision } = reader;
  return revision >= compactedRevision && withCollections.isUnchanged(start, end, revision);
}

/** Executes operations that only read. */
export function evaluate(
  reader: KvReader,
  operations: Ask["operations"],
): TransactionDone | Refused {
  return reader.evaluate({ compares: [], whenMet: operations.map(inRanges), otherwise: [] });
}

/** What is read has its own limit, which this leaves room for. */
const REPLY_BYTES_MAX = 2 * RESP_LIMITS.readBytesMax;

/** Answers a command of a transaction at once, unless the whole reply is too long already. */
export function answerNow({ answer }: Extract<Action, { kind: "now" }>, reply: Reply): void {
  if (reply.length > REPLY_BYTES_MAX) reply.error(TOO_MUCH_TO_READ);
  else answer(reply);
}

/** An element without a text needs room in a reply, too. */
const ELEMENT_BYTES = 16;

/** Returns about how much these operations have read. */
export function bytesRead(result: TransactionDone | Refused): number {
  if (result.kind === "refused" || result.results === "omitted") return 0;
  let bytes = 0;
  for (const one of result.results) {
    if (one.kind === "record" && typeof one.record === "object") bytes += one.record.value.length;
    if (one.kind !== "elements") continue;
    for (const item of one.items) {
      bytes += ELEMENT_BYTES + (item === undefined ? 0 : item.name.length + item.value.length);
    }
  }
  return bytes;
}

export function answerAsked(
  { answer, refusals }: Pick<Ask, "answer" | "refusals">,
  result: TransactionDone | Refused,
  reply: Reply,
): void {
  if (result.kind === "refused") {
    const own = refusals?.[result.reason];
    if (own === undefined) reply.error(failureText(result));
    else own(reply, result.at);
  } else if (result.results === "omitted") reply.error(TOO_MUCH_TO_READ);
  else answer(result.results, reply);
}

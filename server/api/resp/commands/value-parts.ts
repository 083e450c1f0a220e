/** Reads of parts of a value, which do not copy the rest from feature level 8 on. */

import { type ByteString, partOfRecord, type ValuePart } from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import type { Action, Found } from "../action.ts";
import type { Session } from "../connection/session.ts";
import type { Reply } from "../wire/reply.ts";

/** Whether the log knows reads of parts, and edits whose result is only a length. */
export function knowsParts({ node }: Session): boolean {
  return featuresAt(node.featureLevel).hasValueParts;
}

/** `answer` gets a record for each part, whose value is that part. */
export function readParts(
  session: Session,
  key: ByteString,
  parts: readonly ValuePart[],
  answer: (found: Found, reply: Reply) => void,
): Action {
  if (knowsParts(session) && parts.length > 0) return { kind: "read", keys: [key], parts, answer };
  return {
    kind: "read",
    keys: [key],
    answer: ([record], reply) => {
      const found = parts.map((part) => record && partOfRecord(record, part));
      answer(found, reply);
    },
  };
}

export function readLength(session: Session, key: ByteString): Action {
  return readParts(session, key, ["length"], ([record], reply) =>
    reply.integer(record?.wholeLength ?? 0),
  );
}

/** Positions beyond 2^32 in either direction are outside any value. */
export function positionOf(place: bigint | number): number {
  return Math.max(-(2 ** 32), Math.min(Number(place), 2 ** 32));
}

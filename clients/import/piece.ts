/** A key with a collection, as the readers of all formats give it to the import. */
import type { Contents } from "../calls/elements.ts";
import { wallTimeMs } from "../clock.ts";
import { ELEMENT_FIELDS, pieceSchema } from "../contract/change-contract.ts";
import { DEADLINE_FIELDS, faultOfDeadline, timeLeftOf } from "../contract/element-deadline.ts";
import { fromJsonBytes } from "../encoding/json-bytes.ts";
import type { Key } from "../encoding/key.ts";
import { InvalidArgumentError } from "../errors.ts";

/**
 * A hash, a list, a set, a sorted set or a stream, or a piece of one. A piece can have any size:
 * the writer divides it. The pieces of a key follow each other, and each needs only those before
 * it: the entries of a stream in order, its `stream`, `groups`, `consumers` and `pending`, and the
 * `limits` and `grouped` of a queue.
 */
export type CollectionPiece = Contents & {
  readonly key: Key;
  /** The database, if the file names one; otherwise it is that of the client. */
  readonly db?: number | undefined;
  /** The remaining time. That of the last piece counts. */
  readonly ttlMs?: number | undefined;
  /** More pieces of this key follow. */
  readonly more?: boolean | undefined;
};

/** Returns the contents of a line of `raft-kv export` whose type is that of a collection. */
export function contentsIn(line: unknown): Contents & Pick<CollectionPiece, "more"> {
  let piece: ReturnType<typeof pieceSchema.parse>;
  try {
    piece = pieceSchema.parse(line);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new InvalidArgumentError(error.message.replace("value.", ""));
  }
  const { type, elements = [], stream, groups, consumers, pending, limits, grouped, more } = piece;
  const fields: readonly string[] = ELEMENT_FIELDS[type];
  const allowed = type === "hash" ? [...fields, ...DEADLINE_FIELDS] : fields;
  const isWhole = (element: object) =>
    Object.keys(element).every((name) => allowed.includes(name)) &&
    fields.every((name) => name in element);
  if (!elements.every(isWhole) || (elements.length === 0 && type !== "stream")) {
    throw new InvalidArgumentError(`a ${type} needs elements with ${fields.join(" and ")}`);
  }
  const nowMs = wallTimeMs();
  for (const element of elements) {
    const fault = faultOfDeadline(element, nowMs);
    if (fault !== undefined) throw new InvalidArgumentError(fault);
  }
  return fromJsonBytes({
    type,
    elements,
    stream,
    groups,
    consumers,
    pending,
    origins: piece.origins,
    limits,
    grouped,
    more,
  }) as Contents;
}

/** Returns the elements without the fields that have expired by now. */
export function liveElements({ elements }: Contents): readonly Contents["elements"][number][] {
  const nowMs = wallTimeMs();
  return elements.filter((element) => timeLeftOf(element, nowMs) !== 0);
}

/** Takes a collection of one piece. A hash ends with its last field. */
export function hasEnded(contents: Contents): boolean {
  return contents.type === "hash" && liveElements(contents).length === 0;
}

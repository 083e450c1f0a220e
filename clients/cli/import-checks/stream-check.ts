/**
 * Checks that the parts of a stream fit together, across all of its pieces. A node notices these
 * faults only when it executes the writes.
 */
import type { Contents } from "../../calls/elements.ts";
import { latin1Of } from "../../encoding/bytes.ts";
import { shown } from "../../encoding/escapes.ts";
import { keyBytes } from "../../encoding/key.ts";
import type { Value } from "../../options.ts";
import { STREAM_LIMITS } from "../../rdb/limits.ts";
import { valueBytes } from "./sizes.ts";

type StreamPiece = Extract<Contents, { readonly type: "stream" }>;

export class StreamCheck {
  #length = 0;
  #newestEntry = 0n;
  /** New entries must be above this id, which `lastId` may raise. */
  #lastId = 0n;
  readonly #consumersOfGroups = new Map<string, Set<string>>();

  /** Returns why the piece cannot follow the earlier ones, if it cannot. */
  faultOf(piece: StreamPiece): string | undefined {
    return (
      this.#faultOfEntries(piece) ??
      this.#faultOfState(piece) ??
      this.#faultOfGroups(piece) ??
      faultOfOrigins(piece)
    );
  }

  #faultOfEntries({ elements }: StreamPiece): string | undefined {
    for (const { id } of elements) {
      const number = numberOf(id);
      if (number === undefined) return badId(id);
      if (number <= this.#lastId) return `the ids of a stream must ascend, but ${id} does not`;
      this.#lastId = number;
      this.#newestEntry = number;
      this.#length += 1;
    }
    return undefined;
  }

  #faultOfState({ stream }: StreamPiece): string | undefined {
    if (stream === undefined) return undefined;
    const lastId = numberOf(stream.lastId);
    if (lastId === undefined) return badId(stream.lastId);
    if (lastId < this.#newestEntry) return "the stream's lastId is below its newest entry";
    this.#lastId = lastId;
    return stream.added < this.#length ? "the stream's added is below its length" : undefined;
  }

  #faultOfGroups({ groups = [], consumers = [], pending = [] }: StreamPiece): string | undefined {
    const { groupsMax, consumersMax, nameBytesMax } = STREAM_LIMITS;
    const known = this.#consumersOfGroups;
    for (const { name } of groups) known.set(nameOf(name), known.get(nameOf(name)) ?? new Set());
    if (known.size > groupsMax) return `a stream has at most ${groupsMax} groups`;
    const owners = pending.map(({ group, consumer }) => ({ group, name: consumer }));
    if ([...groups, ...consumers, ...owners].some(({ name }) => valueBytes(name) > nameBytesMax)) {
      return `the name of a group or consumer has more than ${nameBytesMax} bytes`;
    }
    for (const { group, name } of [...consumers, ...owners]) {
      const names = known.get(nameOf(group))?.add(nameOf(name));
      if (names === undefined) return `the stream has no group ${shown(group)}`;
      if (names.size > consumersMax) return `a group has at most ${consumersMax} consumers`;
    }
    return undefined;
  }
}

function faultOfOrigins({ origins = [] }: StreamPiece): string | undefined {
  const ids = origins.flatMap(({ id, firstId }) => [id, firstId]);
  const bad = ids.find((id) => numberOf(id) === undefined);
  return bad === undefined ? undefined : badId(bad);
}

/** Returns a number that compares like the id. */
function numberOf(id: string): bigint | undefined {
  const [, time, sequence = "0"] = /^(\d+)(?:-(\d+))?$/u.exec(id) ?? [];
  return time === undefined ? undefined : (BigInt(time) << 64n) + BigInt(sequence);
}

function badId(id: string): string {
  return `the id of an entry is like 1700000000000-0, not ${shown(id)}`;
}

function nameOf(name: Value): string {
  return latin1Of(keyBytes(name));
}

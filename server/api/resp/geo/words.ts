/** Positions and distances in the words of commands, and in replies. */
import type { ByteString } from "../../../kv/index.ts";
import { type Action, fail } from "../action.ts";
import { double } from "../wire/doubles.ts";
import type { Reply } from "../wire/reply.ts";
import { isOnMap, type Position } from "./geohash.ts";

const METRES = new Map(Object.entries({ m: 1, km: 1_000, ft: 0.3048, mi: 1_609.34 }));
const UNKNOWN_UNIT = fail("ERR unsupported unit provided. please use M, KM, FT, MI");

/** Returns the metres of a unit. */
export function unitFrom(word: ByteString | undefined): number | Action {
  return METRES.get(word?.toLowerCase() ?? "") ?? UNKNOWN_UNIT;
}

export function positionFrom(words: readonly ByteString[]): Position | Action {
  const longitude = double(words[0]);
  const latitude = double(words[1]);
  if (longitude === undefined || latitude === undefined) {
    return fail("ERR value is not a valid float");
  }
  const position = { longitude, latitude };
  if (isOnMap(position)) return position;
  return fail(`ERR invalid longitude,latitude pair ${longitude.toFixed(6)},${latitude.toFixed(6)}`);
}

/** With 17 places, as in Redis. */
export function answerPosition({ longitude, latitude }: Position, reply: Reply): void {
  reply.list(2);
  for (const degrees of [longitude, latitude]) {
    reply.double(degrees, degrees.toFixed(17).replace(/\.?0+$/u, ""));
  }
}

export function answerDistance(distance: number, reply: Reply): void {
  reply.bulk(distance.toFixed(4));
}

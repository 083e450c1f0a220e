/**
 * Estimates whether the new keys of an import fit into the quotas and the limit on all data. It
 * counts as docs/sizing.md does, but rounds down, so that an import that fits is not refused.
 */

import { latin1Of } from "../../encoding/bytes.ts";
import { keyBytes } from "../../encoding/key.ts";
import { RefusedError } from "../../errors.ts";
import type { Line } from "../../import/batch.ts";
import { liveElements } from "../../import/piece.ts";
import { badPlace } from "../../import/record.ts";
import type { KvClient } from "../../kv-client.ts";
import type { CallOptions } from "../../options.ts";
import { elementBytes, valueBytes } from "./sizes.ts";

const KEY_BYTES = 256;
const PACKED_ELEMENT_BYTES = 16;
/** Quotas count the unpacked size. */
const UNPACKED_ELEMENT_BYTES = 256;

/** A limit, and how much of it is left. */
export interface Room {
  readonly name: string;
  readonly covers: (db: number, order: string) => boolean;
  readonly elementOverhead: number;
  bytes: number;
  keys: number;
}

export async function readRooms({ admin }: KvClient, options: CallOptions): Promise<Room[]> {
  const state: Room = {
    name: "the limit on all data (--state-bytes-max)",
    covers: () => true,
    elementOverhead: PACKED_ELEMENT_BYTES,
    bytes: await admin.freeBytes(options).catch(ifHidden(Number.POSITIVE_INFINITY)),
    keys: Number.POSITIVE_INFINITY,
  };
  const quotas = await admin.quotas(options).catch(ifHidden([]));
  // A quota that evicts makes room.
  const refusing = quotas.filter(({ evict }) => evict === undefined);
  const ofQuotas = refusing.map((quota): Room => {
    const prefix = latin1Of(keyBytes(quota.prefix));
    return {
      name: `the quota of ${JSON.stringify(quota.prefix)}`,
      covers: (db, order) => db === (quota.db ?? 0) && order.startsWith(prefix),
      elementOverhead: UNPACKED_ELEMENT_BYTES,
      bytes: (quota.bytesMax || Number.POSITIVE_INFINITY) - quota.bytes,
      keys: (quota.keysMax || Number.POSITIVE_INFINITY) - quota.keys,
    };
  });
  return [state, ...ofQuotas];
}

/** Only admins may read quotas, and a store in memory has no members. */
function ifHidden<Fallback>(fallback: Fallback): (error: unknown) => Fallback {
  return (error) => {
    if (error instanceof RefusedError && HIDDEN.has(error.code)) return fallback;
    throw error;
  };
}

const HIDDEN: ReadonlySet<string> = new Set(["FORBIDDEN", "NO_SUCH_ROUTE"]);

/** Subtracts a line of a new key from the rooms, and throws if it does not fit. */
export function occupy(rooms: readonly Room[], db: number, line: Line, isContinued: boolean): void {
  const elements = "elements" in line ? liveElements(line).map(elementBytes) : [];
  const ofKey = isContinued ? 0 : KEY_BYTES + line.order.length;
  const ofValue = "value" in line ? valueBytes(line.value) : 0;
  const bytes = elements.reduce((sum, size) => sum + size, ofKey + ofValue);
  for (const room of rooms.filter(({ covers }) => covers(db, line.order))) {
    room.bytes -= bytes + elements.length * room.elementOverhead;
    room.keys -= isContinued ? 0 : 1;
    if (room.bytes < 0 || room.keys < 0) throw badPlace(line.place, `it would exceed ${room.name}`);
  }
}

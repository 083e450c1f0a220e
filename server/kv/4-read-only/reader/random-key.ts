/** Draws a key of any type by its rank, so that all keys are equally likely. */
import { keyRangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import { keyIn } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { nthByScan, type RecordView } from "../../1-store/records/record-store.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { listPage } from "./list-page.ts";

/** A store that has no ranks yet gives one of its first keys. */
const UNRANKED_MAX = 256;

/**
 * `share` is a random number from 0 to below 1. Only the current stores have ranks, and those of a
 * draft count expired keys. So the result is the next key that `shown` has from the drawn one on.
 */
export function drawKey(
  { records, collections: { heads } }: KeyStores,
  shown: Pick<RecordView, "scan">,
  database: number,
  share: number,
): ByteString | undefined {
  const all = keyRangeOf(keyIn(database, ""), undefined);
  const values = records.count(all);
  const rank = Math.floor(share * (values + heads.count(all)));
  const store = rank < values ? records : heads;
  const place = rank < values ? rank : rank - values;
  const drawn =
    store.isRanking === true ? nthByScan(store, all, place % UNRANKED_MAX) : store.nth(all, place);
  return (drawn && firstKeyIn(shown, textOf(drawn.key))) ?? firstKeyIn(shown, keyIn(database, ""));
}

function firstKeyIn(keys: Pick<RecordView, "scan">, start: ByteString): ByteString | undefined {
  const query = { start, end: undefined, limit: 1, bytesMax: 1, keysOnly: true };
  return listPage(keys, query).items[0]?.key;
}

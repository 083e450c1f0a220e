/** Keeps an import to the databases that its options name. */
import { mapped } from "../calls/iteration.ts";
import { badPlace, invalid, type ReadItem, type ReadItems } from "./record.ts";

function changeEach(chunks: ReadItems, change: (item: ReadItem) => ReadItem): ReadItems {
  function* changed(items: Iterable<ReadItem>): Generator<ReadItem> {
    for (const item of items) yield change(item);
  }
  return mapped(chunks, async (items) => changed(items));
}

/** Leaves out the records of other databases. Those of `database` go to that of the client. */
export async function* ofDatabase(chunks: ReadItems, database: number, from: number): ReadItems {
  const seen = new Set<number>();
  yield* changeEach(chunks, (item) => {
    const { record } = item;
    if (typeof record !== "object") return item;
    const { db = 0 } = record;
    seen.add(db);
    return { ...item, record: db === database ? { ...record, db: undefined } : undefined };
  });
  if (from === 1 && seen.size > 0 && !seen.has(database))
    invalid(`it has no keys in database ${database}; --db names the database to write to`);
}

/** An import into another database than 0 may neither write elsewhere, nor merge two databases. */
export function intoDatabase(chunks: ReadItems, target: number): ReadItems {
  const seen = new Set<number>();
  return changeEach(chunks, (item) => {
    if (typeof item.record !== "object") return item;
    const { db } = item.record;
    seen.add(db ?? 0);
    if (seen.size === 1 && (db ?? target) === target) return item;
    const advice = "choose one of the file's with --database, or leave out --db";
    throw badPlace(item.place, `its key belongs to database ${db ?? 0}; ${advice}`);
  });
}

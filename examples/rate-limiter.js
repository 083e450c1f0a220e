/**
 * So many requests for each user in a minute, counted over all servers. A counter goes by itself
 * when its minute is over.
 */
import { openKv } from "raft-kv/memory";

const kv = openKv(process.argv[2] ?? ":memory:");
const LIMIT = 3;
const WINDOW_MS = 60_000;

/** One round: the first request of a minute makes the counter, and each counts. */
async function isAllowed(user) {
  const key = `rate/${user}`;
  const { results } = await kv
    .txn()
    .ifExists(key)
    .add(key, 1)
    .else()
    .put(key, "1", { ttlMs: WINDOW_MS })
    .commit();
  const count = Number(results[0].value ?? 1);
  return count <= LIMIT;
}

for (let request = 1; request <= 4; request += 1) {
  console.log(`request ${request}:`, (await isAllowed("ann")) ? "served" : "too many");
}
if ("advance" in kv) {
  await kv.advance(WINDOW_MS);
  console.log("a minute later:", (await isAllowed("ann")) ? "served" : "too many");
}
await kv.close();

/* Prints:
request 1: served
request 2: served
request 3: served
request 4: too many
a minute later: served
*/

/**
 * One of several workers leads: it plans the work, and the others stand by. When it ends, or is
 * gone for longer than `ttl`, the next one leads.
 */
import { openKv } from "raft-kv/memory";

const kv = openKv(process.argv[2] ?? ":memory:");

async function work(name) {
  const leadership = await kv.elect("planner", { ttl: "5s" });
  console.log(`${name} leads`);
  // Whoever leads for a while stops when this fires: `leadership.signal`.
  await kv.put("plan", `by ${name}`, { lock: leadership });
  await leadership.release();
}

await Promise.all(["first", "second", "third"].map(work));
console.log("the last plan is", (await kv.get("plan")).value);
await kv.close();

/* Prints:
first leads
second leads
third leads
the last plan is by third
*/

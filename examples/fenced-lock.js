/**
 * A lock whose late holder does no harm. A process that stands still for long loses its lock
 * without noticing; what it writes then is refused, because each write names the lock.
 */
import { openKv } from "raft-kv/memory";

// `stall` lets time pass while this process stands still, as a long collection of garbage does.
const kv = openKv(":memory:");

await kv.put("balance", "100");
await kv
  .lock("account", async (lock) => {
    const { value } = await kv.get("balance");
    await kv.stall(60_000);
    console.log("still held:", !lock.signal.aborted);
    await kv.put("balance", String(Number(value) - 30), { lock });
  })
  .catch((error) => console.log("refused:", error.code));
console.log("balance:", (await kv.get("balance")).value);
await kv.close();

/* Prints:
still held: false
refused: LOCK_LOST
balance: 100
*/

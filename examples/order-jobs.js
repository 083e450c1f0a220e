/**
 * An order, its job and its result. The order is written together with its job, and the result
 * together with the job's acknowledgement. So each order is billed once, whatever fails in between.
 */
import { openKv } from "raft-kv/memory";

const kv = openKv(process.argv[2] ?? ":memory:");

async function placeOrder(id, cents) {
  const { succeeded } = await kv
    .txn()
    .ifAbsent(`order/${id}`)
    .put(`order/${id}`, JSON.stringify({ cents }), { type: "json" })
    .enqueue("billing", { order: id })
    .commit();
  console.log(`order ${id}:`, succeeded ? "placed" : "exists already");
}

await placeOrder(17, 2500);
// The customer clicks twice.
await placeOrder(17, 2500);

async function bill(job, signal, txn) {
  const { order } = job.value;
  const { cents } = (await kv.get(`order/${order}`, { signal })).value;
  // The worker commits these operations after the handler has returned.
  txn.put(`invoice/${order}`, `${cents} cents`).add("revenue", cents);
  if (job.deliveries === 1) throw new Error("the printer is out of paper");
}

let onAcknowledged;
const billed = new Promise((resolve) => {
  onAcknowledged = resolve;
});
const worker = await kv.queue("billing").work(bill, {
  backoffMs: () => 0,
  onError: (error) => console.log("delivery failed:", error.message),
  onAcknowledged,
});
await billed;
await worker.stop();
console.log("invoice:", (await kv.get("invoice/17")).value);
console.log("revenue:", (await kv.get("revenue")).value);
await kv.close();

/* Prints:
order 17: placed
order 17: exists already
delivery failed: the printer is out of paper
invoice: 2500 cents
revenue: 2500
*/

// Groups of jobs: their limits, pauses and cancellation, and a worker that must stop in time.
import { once } from "node:events";
import { KvClient } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

const pages = kv.queue<string>("grouped/pages", { visibility: "1h" });
await pages.setLimits({ concurrency: 5, rate: 20, per: "1s", eachGroup: { concurrency: 2 } });
await pages.setLimits({ ordered: true }, { group: "bank" });
const { concurrency, rate, eachGroup } = await pages.limits();
console.log(concurrency, rate, eachGroup?.concurrency);

await pages.addMany(["b1", "b2"], { group: "bank" });
await pages.addMany(["s1", "s2", "s3"], { group: "shop" });
await kv.txn().enqueue("grouped/pages", "p1", { group: "paused" }).commit();
await pages.pause({ group: "paused", for: "1h" });
const jobs = await pages.receive({ limit: 9, wait: "30s" });
const started = jobs.map(({ group, value }) => `${group}:${value}`);
console.log(started.sort().join(" "));
for (const { group, waiting, claimed, limitedBy } of await pages.groups()) {
  console.log(group, waiting, claimed, limitedBy);
}

await pages.resume({ group: "paused" });
await pages.pause();
const { paused, limitedBy } = await pages.counts();
console.log(paused, limitedBy);
await pages.resume();
const id = await pages.add("alone");
console.log(await pages.cancel({ group: "shop" }), await pages.cancel({ ids: [id ?? ""] }));

// This handler ends only with its signal.
const slow = kv.queue<string>("grouped/slow");
await slow.add("endless");
let begin = (_signal: AbortSignal): void => {};
const begun = new Promise<AbortSignal>((resolve) => {
  begin = resolve;
});
const worker = await slow.work(
  async (_job, signal) => {
    begin(signal);
    await once(signal, "abort");
  },
  { onError: () => {} },
);
const signal = await begun;
await worker.stop({ timeout: "10ms" });
console.log(signal.aborted);
await kv.close();

/* Prints:
5 20 2
bank:b1 shop:s1 shop:s2
bank 1 1 order
paused 1 0 pause
shop 1 2 concurrency
true pause
3 1
true
*/

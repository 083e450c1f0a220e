// Schedules of jobs.
import { KvClient, SKIP } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

const reports = kv.queue<string>("recurring/reports");
const schedule = await reports.schedule("sales", (date) => (date.getDay() === 0 ? SKIP : "sales"), {
  next: () => new Date("2099-01-31"),
  giveUpAfter: "1h",
});
console.log((await reports.schedules()).map(({ name }) => name));
await schedule.stop();
console.log(await schedule.ended);
const cursor = await kv.get("recurring/reports:schedule/sales");
console.log(JSON.parse(String(cursor?.value)).next);
console.log(await reports.unschedule("sales"));
await kv.close();

/* Prints:
[ 'sales' ]
stopped
4073500800000
true
*/

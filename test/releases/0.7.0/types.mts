// Strict TypeScript with what 0.7.0 brought: JSON updates, serializers, and more calls of queues.
import { KvClient } from "raft-kv/client";

const kv = new KvClient({ endpoints: process.env["RAFT_KV_ENDPOINTS"] ?? "" });

await kv.updateJson<string[]>("recurring/cart", (items = []) => [...items, "lamp"]);
console.log(await kv.updateJson<string[]>("recurring/cart", (items = []) => [...items, "desk"]));

const serializer = {
  stringify: (value: unknown): string => String(Number(value)),
  parse: (text: string): unknown => new Date(Number(text)),
};
const dates = kv.queue<Date>("recurring/dates", { serializer });
await dates.add(new Date(0));
for (const job of await dates.receive({ wait: "30s" })) console.log(job.value.toISOString());

const mails = kv.queue<string>("recurring/mails");
for (const job of ["first", "second"]) {
  console.log((await mails.addOnce("welcome", job, { ttl: "1h" })).added);
}
console.log((await kv.get("recurring/mails:once/welcome")) !== undefined);
const id = await mails.add("later", { delay: "1h" });
console.log(await mails.promote(id ?? ""), await mails.empty());

const schedule = await mails.schedule("sales", "report", { next: () => new Date("2099-01-31") });
await schedule.stop();
const cursor = await kv.get("recurring/mails:schedule/sales");
console.log(JSON.parse(String(cursor?.value)).next);
console.log(await mails.unschedule("sales"));
await kv.close();

/* Prints:
[ 'lamp', 'desk' ]
1970-01-01T00:00:00.000Z
true
false
true
true 2
4073500800000
true
*/

// Strict TypeScript with what 51669621 brought: collections, queues and databases.
import { type ElementChange, type Job, KvClient, type Queue } from "raft-kv/client";

const kv = new KvClient({ endpoints: process.env["RAFT_KV_ENDPOINTS"] ?? "" });

const change: ElementChange<"sorted-set"> = {
  type: "sorted-set",
  add: [{ name: "ann", score: 1.5 }],
};
const changed = await kv.changeElements("typed/scores", change);
console.log(changed.ok && changed.length);
const page = await kv.elements("typed/scores");
if (page?.type === "sorted-set") console.log(page.elements[0]?.score);
console.log((await kv.describeKeys({ prefix: "typed/scores" })).items[0]?.type);

const mails: Queue<{ to: string }> = kv.queue("typed/mails", { visibility: "1m" });
await mails.add({ to: "ann" });
const job: Job<{ to: string }> | undefined = await mails.claim({ wait: "30s" });
console.log(job?.value.to, job?.deliveries, await mails.renew(job?.id ?? ""));
await mails.acknowledge(job?.id ?? "");

const notes = kv.queue<string>("typed/notes");
await notes.add("a text");
console.log((await notes.claim({ wait: "30s" }))?.value);

await kv.database(4).put("typed/apart", "four");
console.log((await kv.database(4).get("typed/apart"))?.value, await kv.get("typed/apart"));
await kv.close();

/* Prints:
1
1.5
sorted-set
ann 1 true
a text
four undefined
*/

// Strict TypeScript with what 0.6.0 brought: kept expiries, and the times of listed jobs.
import { KvClient, type ListedJob } from "raft-kv/client";

const kv = new KvClient({ endpoints: process.env["RAFT_KV_ENDPOINTS"] ?? "" });

await kv.put("timed/key", "a", { ttl: "1h" });
await kv.put("timed/key", "b", { keepExpiry: true });
await kv.update("timed/key", (entry) => `${entry?.value}c`, { keepExpiry: true });
console.log((await kv.get("timed/key"))?.value);

const mails = kv.queue<string>("timed/mails", { visibility: "1h" });
await mails.add("now");
await mails.add("later", { delay: "1h" });
await mails.receive({ wait: "30s" });
const delayed: readonly ListedJob<string>[] = await mails.list("delayed", { limit: 5_000 });
for (const job of delayed) console.log(job.value, (job.dueInMs ?? 0) > 0);
for (const job of await mails.list("claimed")) console.log(job.value, (job.expiresInMs ?? 0) > 0);
await kv.close();

/* Prints:
bc
later true
now true
*/

// Conditions on numbers, writes that spare a queue, typed JSON, and the cost of a limited call.
import { KvClient } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });
const codeOf = (error: unknown): string => Object(error).code;

await kv.put("strict/stock", "10");
for (const operand of [9, 9n, "9"]) {
  const txn = kv.txn().if("strict/stock", "value", ">", operand).put("strict/sold", "1");
  console.log(await txn.commit().then(({ succeeded }) => succeeded, codeOf));
}

await kv.queue<string>("strict/jobs/mails").add("to ann");
console.log(await kv.put("strict/jobs/mails", "a value").catch(codeOf));
console.log(await kv.deleteRange({ prefix: "strict/jobs/" }).catch(codeOf));
console.log((await kv.deleteRange({ prefix: "strict/jobs/", collections: true })).deleted);

await kv.putJson("strict/user", { name: "ann" });
console.log((await kv.getJson<{ name: string }>("strict/user"))?.value.name);
console.log(await kv.getJson("strict/stock").catch(codeOf));

for (const cost of [7, 4, 3]) {
  const { allowed, remaining } = await kv.rateLimit("strict/api", {
    limit: 10,
    window: "1h",
    cost,
  });
  console.log(allowed, remaining);
}
await kv.close();

/* Prints:
true
true
NOT_A_NUMBER
WRONG_TYPE
WRONG_TYPE
1
ann
UNEXPECTED_RESPONSE
true 3
false 3
true 0
*/

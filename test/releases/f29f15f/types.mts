// Strict TypeScript with what f29f15f brought: units, JSON as text, the right to compact.
import { CompactedError, KvClient, type TokenInfo, type TokenRole } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints, json: "text", timeout: "20s" });

await kv.put("exact/id", '{"id":9007199254740993}', { type: "json", ttl: "5m" });
console.log((await kv.get<string>("exact/id"))?.value);
for await (const key of kv.keys("exact/", { reverse: true })) console.log(key);
console.log(await kv.admin.countCollections({ prefix: "exact/" }));

async function* csv() {
  yield "key,value\nexact/csv,1\n";
}
let unit: "line" | "record" | undefined;
for await (const done of kv.importLines(csv())) if (done.form.length > 0) unit = done.unit;
console.log(unit);

const roles: TokenRole[] = [{ prefix: "", may: ["compact"] }];
const created = await kv.admin.createToken({ name: "apiserver", roles, ttl: "1h" });
const info: TokenInfo = created;
console.log(created.roles?.[0]?.may.includes("compact"), info.roles?.[0]?.may[0] === "compact");

const ended: unknown = await kv
  .watch({ from: 999_999_999 })
  .next()
  .catch((error: unknown) => error);
console.log(ended instanceof CompactedError);
await kv.close();

/* Prints:
{"id":9007199254740993}
exact/id
0
line
true true
true
*/

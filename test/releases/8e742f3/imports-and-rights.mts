// Strict TypeScript that builds a value of one of the package's types, and looks up all rights.
import { type ImportProgress, KvClient } from "raft-kv/client";

const kv = new KvClient({ endpoints: process.env["RAFT_KV_ENDPOINTS"] ?? "" });

async function* lines() {
  yield '{"key":"imported/a","value":"1"}\n';
}
let last: ImportProgress = { line: 0, written: 0, skipped: 0, leased: 0 };
for await (last of kv.importLines(lines()));
console.log(last.written);

const labels = { read: "reads", write: "writes", lock: "locks" };
const roles = [{ prefix: "imported/", may: ["read", "lock"] as const }];
const created = await kv.admin.createToken({ name: "labelled", roles });
await kv.admin.setRole("labelled", roles);
for (const owner of [created, ...(await kv.admin.tokens()), ...(await kv.admin.roles())]) {
  if (owner.name !== "labelled") continue;
  for (const role of owner.roles ?? []) console.log(role.may.map((right) => labels[right]).join());
}
await kv.close();

/* Prints:
1
reads,locks
reads,locks
reads,locks
*/

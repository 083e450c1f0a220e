// The status, tokens, roles, quotas and imports.
import {
  type EvictionPolicy,
  type ImportProgress,
  KvClient,
  type StatusResponse,
  type TokenInfo,
  type TokenRole,
} from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

// The members in order: the list is sorted where it is.
const status: StatusResponse = await kv.status();
const sorted: { id: number }[] = status.members.sort((a, b) => b.id - a.id);
console.log(sorted.map(({ id }) => id).join(" "));

function inWords(status: StatusResponse): string {
  switch (status.state) {
    case "running":
    case "recovering":
    case "repairing":
    case "disputed":
    case "fenced":
    case "survivor":
      return status.state;
    default: {
      const never: never = status.state;
      return never;
    }
  }
}
console.log(inWords(status));

const roles: TokenRole[] = [{ prefix: "", may: ["compact"] }];
const created = await kv.admin.createToken({ name: "apiserver", roles, ttl: "1h" });
const info: TokenInfo = created;
console.log(created.roles?.[0]?.may.includes("compact"), info.roles?.[0]?.may[0] === "compact");

const evict: EvictionPolicy = "volatile";
await kv.admin.setQuota("limited/cache/", { keysMax: 100, evict });
console.log((await kv.admin.quotas()).find(({ prefix }) => prefix === "limited/cache/")?.evict);
const producer: TokenRole = { prefix: "limited/", may: ["add"] };
await kv.admin.setRole("producers", [producer]);
console.log((await kv.admin.roles()).find(({ name }) => name === "producers")?.roles);
console.log((await kv.admin.tokens()).some(({ name }) => name === "apiserver"));
console.log((await kv.admin.freeBytes()) > 0);

async function* csv() {
  yield "key,value\nimported/csv,1\n";
}
let last: ImportProgress | undefined;
for await (last of kv.importLines(csv()));
console.log(last?.written, last?.unit, typeof last?.form);
await kv.close();

/* Prints:
3 2 1
running
true true
volatile
[ { prefix: 'limited/', may: [ 'add' ] } ]
true
true
1 line string
*/

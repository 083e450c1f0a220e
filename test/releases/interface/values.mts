// Plain values: conditions, types, lists of keys, databases and rate limits.
import {
  type ConditionFailed,
  type Entry,
  type Key,
  KvClient,
  type Page,
  type Written,
} from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

// Compare and swap, until nobody was faster.
async function add(key: Key, by: number): Promise<number> {
  let seen: Entry | undefined;
  for (;;) {
    const sum = (seen?.type === "json" ? Number(seen.value) : 0) + by;
    const condition = seen ? { ifRevision: seen.revision } : { ifAbsent: true as const };
    const result: Written | ConditionFailed = await kv.putJson(key, sum, condition);
    if (result.ok) return sum;
    seen = result.current;
  }
}
await add("types/sum", 2);
console.log(await add("types/sum", 3));

interface User {
  readonly name: string;
}

await kv.putJson("typed/users/1", { name: "Ada" });
const named = await kv.get<User>("typed/users/1");
const inferred: Entry<User> | undefined = await kv.get("typed/users/1");
const names = [named, inferred].map((user) => user?.type === "json" && user.value.name);
console.log(names.join(" "));

const page: Page<Entry> = await kv.list({ prefix: "typed/", delimiter: "/" });
console.log(page.prefixes.map((prefix) => String(prefix)).join(" "));

function current(refused: ConditionFailed): Entry | undefined {
  return refused.omitted === "current" ? undefined : refused.current;
}
const refused = await kv.put("typed/users/1", "x", { ifAbsent: true });
if (!refused.ok) console.log(current(refused)?.key, current({ ok: false, omitted: "current" }));

const exact = new KvClient({ endpoints, json: "text", timeout: "20s" });
await exact.put("exact/id", '{"id":9007199254740993}', { type: "json", ttl: "5m" });
console.log((await exact.get<string>("exact/id"))?.value);
for await (const key of exact.keys("exact/", { reverse: true })) console.log(key);
await exact.close();

await kv.put("habits/a", "1");
await kv.put("habits/b", "2");
// All records written anew while they are read.
for await (const { key, revision } of kv.entries({ prefix: "habits/", pageLimit: 1 })) {
  const done = await kv.put(key, "anew", { ifRevision: revision });
  console.log(key, done.ok);
}

// The next write, waited for over HTTP and with the client.
const { revision } = await kv.put("habits/job", "one");
const url = `http://${endpoints.split(",")[0]}/v1/kv/habits/job?raw&minRevision=${revision + 1}`;
const waiting = [
  fetch(url).then((answer) => answer.text()),
  kv.get("habits/job", { minRevision: revision + 1 }).then((next) => next?.value),
];
await kv.put("habits/job", "two");
console.log(await Promise.all(waiting));

const longKey = `long/${"k".repeat(16_000)}`;
await kv.put(longKey, "long");
console.log((await kv.get(longKey))?.value);
await kv.delete(longKey);

await kv.database(4).put("typed/apart", "four");
console.log((await kv.database(4).get("typed/apart"))?.value, await kv.get("typed/apart"));

await kv.putJson("service/prices/lamp", 30, { ttl: "1h" });
const [desk, lamp] = await kv.getMany(["service/prices/desk", "service/prices/lamp"]);
console.log("getMany:", desk, lamp?.value, lamp?.ttlMs !== undefined);
const prices = await kv.collection<number>("service/prices").getMany(["lamp", "desk"]);
console.log("items:", prices[0]?.value, prices[1]);

for (let call = 0; call < 3; call += 1) {
  const limits = { limit: 2, window: "1h" } as const;
  const { allowed, remaining, resetMs } = await kv.rateLimit("service/rate", limits);
  console.log("rateLimit:", allowed, remaining, Math.round(resetMs / 3_600_000));
}
await kv.close();

/* Prints:
5
Ada Ada
typed/users/
typed/users/1 undefined
{"id":9007199254740993}
exact/id
habits/a true
habits/b true
[ 'two', 'two' ]
long
four undefined
getMany: undefined 30 true
items: 30 undefined
rateLimit: true 1 1
rateLimit: true 0 1
rateLimit: false 0 1
*/

// The elements of Redis types, and collections of typed items.
import { type ElementChange, KvClient } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

const change: ElementChange<"sorted-set"> = {
  type: "sorted-set",
  add: [{ name: "ann", score: 1.5 }],
};
const changed = await kv.changeElements("elements/scores", change);
console.log(changed.ok && changed.length);
const page = await kv.elements("elements/scores");
if (page?.type === "sorted-set") console.log(page.elements[0]?.score);
console.log((await kv.describeKeys({ prefix: "elements/scores" })).items[0]?.type);
console.log(await kv.admin.countCollections({ prefix: "elements/scores" }));

const stock = kv.collection<{ count: number }>("items/stock/");
await stock.put("plums", { count: 1 });
const { succeeded } = await kv
  .txn()
  .ifItem(stock, "plums", await stock.get("plums"))
  .deleteItem(stock, "plums")
  .putItem(stock, "pears", { count: 2 })
  .putJson("items/order", ["pears"])
  .commit();
console.log(succeeded);
for await (const event of stock.watch({ snapshot: true })) {
  if (event.kind === "snapshot") console.log(event.items.map(({ value }) => value.count));
  if (event.kind === "synced") break;
}

// A transaction refuses a collection of another database.
const staged = kv.database(1).collection<number>("items/stock");
try {
  await kv.txn().putItem(staged, "plums", 1).commit();
} catch (error) {
  console.log(Object(error).code);
}

// A collection stores JSON although its client has a serializer.
const serializer = {
  stringify: (value: unknown) => `v1:${JSON.stringify(value)}`,
  parse: (text: string) => JSON.parse(text.slice("v1:".length)),
};
const serializing = new KvClient({ endpoints, serializer });
await serializing.collection("items/text").put("a", [1]);
await serializing.collection("items/json", undefined, { serializer: false }).put("a", [1]);
console.log((await kv.get("items/text/a"))?.value, (await kv.get("items/json/a"))?.value);
await serializing.close();
await kv.close();

/* Prints:
1
1.5
sorted-set
1
true
[ 2 ]
INVALID_ARGUMENT
v1:[1] [ 1 ]
*/

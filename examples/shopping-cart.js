/**
 * A cart and a stock that never disagree: what goes into the cart leaves the stock in the same
 * transaction, or nothing happens. Two who want the last piece can not both have it.
 */
import { openKv } from "raft-kv/memory";

const kv = openKv(process.argv[2] ?? ":memory:");

async function take(user, item) {
  for (;;) {
    const stock = await kv.get(`stock/${item}`);
    if (stock === undefined || Number(stock.value) === 0) return "sold out";
    const { succeeded } = await kv
      .txn()
      .ifRevision(stock.key, stock.revision)
      .add(stock.key, -1)
      .add(`cart/${user}/${item}`, 1)
      .else()
      .commit();
    if (succeeded) return "in the cart";
    // Somebody was faster: look again.
  }
}

await kv.put("stock/lamp", "1");
const answers = await Promise.all([take("ann", "lamp"), take("bob", "lamp")]);
console.log(answers.toSorted().join(", "));
console.log("left:", (await kv.get("stock/lamp")).value, "in carts:", await kv.count("cart/"));
await kv.close();

/* Prints:
in the cart, sold out
left: 0 in carts: 1
*/

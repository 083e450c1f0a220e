/**
 * Feature flags that all servers know at once: each has them in memory, and a watch keeps them
 * right. Asking for one costs nothing.
 *
 *     node feature-flags.js 127.0.0.1:8001   # with a cluster; without an address, in memory
 */
import { openKv } from "raft-kv/memory";

const kv = openKv(process.argv[2] ?? ":memory:");

class Flags {
  #flags = new Map();

  isOn(name) {
    return this.#flags.get(name) === "on";
  }

  /** Goes on until the watch is left; over broken connections and nodes, too. */
  async *follow() {
    for await (const event of kv.watch({ prefix: "flags/", snapshot: true })) {
      if (event.kind === "reset") this.#flags.clear();
      if (event.kind === "snapshot") {
        for (const { key, value } of event.entries) this.#flags.set(key.slice(6), value);
      }
      if (event.kind === "change") {
        for (const change of event.changes) {
          const name = change.key.slice(6);
          if (change.type === "put") this.#flags.set(name, change.entry.value);
          else this.#flags.delete(name);
        }
      }
      if (event.kind !== "snapshot") yield;
    }
  }
}

await kv.put("flags/dark-mode", "on");
await kv.put("flags/new-cart", "off");

const flags = new Flags();
for await (const _ of flags.follow()) {
  console.log("dark mode:", flags.isOn("dark-mode"), "new cart:", flags.isOn("new-cart"));
  if (flags.isOn("new-cart")) break;
  // Somebody else, on another server.
  await kv.put("flags/new-cart", "on");
}
await kv.close();

/* Prints:
dark mode: true new cart: false
dark mode: true new cart: true
*/

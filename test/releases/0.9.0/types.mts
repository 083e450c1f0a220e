// Strict TypeScript with the types that 0.9.0 brought for options with any edition.
// Later editions become members of `AnyEdition`, so nothing here relies on having them all.
import {
  type AnyEdition,
  KvClient,
  type KvClientOptions,
  type KvClientSettings,
} from "raft-kv/client";
import { type MemoryOptions, type MemorySettings, openKv } from "raft-kv/memory";
import type { createNode, NodeOptions, NodeSettings } from "raft-kv/node";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const editions: readonly AnyEdition[] = [2027, "2027b"];

for (const edition of editions) {
  const client: KvClientSettings = { endpoints, edition };
  const memory: MemorySettings = { edition };
  const nested: MemorySettings = { client: { edition } };
  const kept: boolean[] = [];
  for (const kv of [new KvClient(client), openKv(":memory:", memory), openKv(":memory:", nested)]) {
    const items = kv.collection<number>("any-edition");
    await items.put("a", 1, { ttl: "1h" });
    await kv.txn().putItem(items, "a", 2).commit();
    kept.push((await kv.get("any-edition/a"))?.ttlMs !== undefined);
    await kv.close();
  }
  console.log(edition, kept);
}

export function withEdition(options: NodeOptions): Parameters<typeof createNode>[0] {
  const settings: NodeSettings = { ...options, client: { edition: "2027b" } };
  return settings;
}

// The earlier types of options fit into the new ones.
export function widened(
  ...options: [KvClientOptions, MemoryOptions, NodeOptions]
): [KvClientSettings, MemorySettings, NodeSettings] {
  return options;
}

/* Prints:
2027 [ false, false, false ]
2027b [ true, true, true ]
*/

// Strict TypeScript that reads the types of options, as a library around the client does.
import {
  type CollectionOptions,
  type Edition,
  KvClient,
  type KvClientOptions,
} from "raft-kv/client";
import { type MemoryOptions, openKv } from "raft-kv/memory";
import type { NodeOptions } from "raft-kv/node";

const NAMES: Record<Edition, string> = { 2027: "first" };

function yearOf({ edition }: KvClientOptions): number {
  return edition !== undefined && edition >= 2027 ? edition : 0;
}

function yearsOf(memory: MemoryOptions, node: Partial<NodeOptions>): (number | undefined)[] {
  return [memory.edition, memory.client?.edition, node.client?.edition];
}

function parserOf(options: CollectionOptions): unknown {
  return options.serializer?.parse;
}

const options: KvClientOptions = {
  endpoints: process.env["RAFT_KV_ENDPOINTS"] ?? "",
  edition: 2027,
};
const memory: MemoryOptions = { edition: 2027 };
const items: CollectionOptions = { storeParsed: false };
for (const kv of [new KvClient(options), openKv(":memory:", memory)]) {
  kv.collection("readers/", undefined, items);
  await kv.close();
}
console.log(NAMES[2027], yearOf(options), yearsOf(memory, {}), parserOf(items));

/* Prints:
first 2027 [ 2027, undefined, undefined ] undefined
*/

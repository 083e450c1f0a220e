/** Shows what the clients of all nodes do. One node asks the others. */
import type { NodeActivity } from "../contract.ts";
import { type Context, EXIT, say } from "./context.ts";
import { jsonLine, tableOf } from "./format.ts";
import { write } from "./output.ts";

export async function clients(context: Context): Promise<number> {
  const found = await gather(context, (activity) => activity.clients);
  const head = ["NODE", "PROTOCOL", "ADDRESS", "TOKEN", "NAME", "REQUESTS", "IDLE", "LAST COMMAND"];
  return await print(context, found, head, (each) => [
    each.nodeId,
    each.protocol,
    each.address,
    each.token ?? "-",
    each.name || "-",
    each.requests,
    `${Math.floor(each.idleMs / 1_000)}s`,
    each.lastCommand ?? "-",
  ]);
}

export async function slowlog(context: Context): Promise<number> {
  const found = await gather(context, (activity) => activity.slow);
  found.sort((one, other) => one.time - other.time);
  const head = ["TIME", "TOOK", "NODE", "PROTOCOL", "ADDRESS", "TOKEN", "NAME", "COMMAND", "KEYS"];
  return await print(context, found, head, (each) => [
    new Date(each.time).toISOString(),
    `${Math.round(each.durationMs)}ms`,
    each.nodeId,
    each.protocol,
    each.address,
    each.token ?? "-",
    each.name || "-",
    each.command,
    each.keys.join(" "),
  ]);
}

/** Says which nodes are missing from the result. */
async function gather<Item extends object>(
  { client, io, signal }: Context,
  itemsOf: (activity: NodeActivity) => readonly Item[],
): Promise<(Item & { readonly nodeId: number })[]> {
  const nodes = await client.admin.clients({ signal });
  for (const { nodeId, activity, reason } of nodes) {
    if (activity === null) await say(io, `node ${nodeId} is left out: ${reason}`);
    else if (
      itemsOf(activity) === activity.clients &&
      activity.connections > activity.clients.length
    ) {
      await say(
        io,
        `node ${nodeId} has ${activity.connections} connections; the most active ones are shown`,
      );
    }
  }
  return nodes.flatMap(({ nodeId, activity }) =>
    activity === null ? [] : itemsOf(activity).map((item) => ({ nodeId, ...item })),
  );
}

async function print<Item>(
  { io, isJson }: Context,
  items: readonly Item[],
  head: readonly string[],
  rowOf: (item: Item) => readonly (string | number)[],
): Promise<number> {
  const lines = items.map((item) => `${jsonLine(item)}\n`);
  await write(io.stdout, isJson ? lines.join("") : tableOf([head, ...items.map(rowOf)]));
  return EXIT.ok;
}

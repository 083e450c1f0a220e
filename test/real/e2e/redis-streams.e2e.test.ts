/**
 * A group of consumers works off a stream while its leaders are killed. Each entry that was
 * acknowledged to its producer reaches a consumer, and none remains.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { type Cluster, PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";

const ENTRIES = 400;
const TOGETHER = 20;
const KILLS = 2;
const CONSUMERS = ["one", "two", "three", "four"];
/** An entry that a consumer got, but whose reply was lost, is taken over after this time. */
const IDLE_MS = 500;
const LIMIT_MS = 6 * PATIENCE_MS;

type Read = readonly (readonly [key: string, entries: readonly Entry[]])[] | null;
type Entry = readonly [id: string, fields: readonly string[] | null];

interface Work {
  isOver: boolean;
  readonly added: Set<string>;
  readonly done: Map<string, number>;
}

function clientOf(cluster: Cluster, id: number): Redis {
  const port = Number(cluster.node(id).redis.split(":")[1]);
  const options = { maxRetriesPerRequest: 0, retryStrategy: () => 50, commandTimeout: 5_000 };
  const client = new Redis(port, "127.0.0.1", options);
  client.on("error", () => {});
  return client;
}

/** Adds an entry again if it is unknown whether it was added. */
async function produce(client: Redis, work: Work): Promise<void> {
  const { added } = work;
  const add = async (text: string): Promise<void> => {
    while (!work.isOver && !added.has(text)) {
      await client.xadd("jobs", "*", "number", text).then(
        () => added.add(text),
        () => sleep(20),
      );
    }
  };
  for (let first = 0; first < ENTRIES; first += TOGETHER) {
    await Promise.all(Array.from({ length: TOGETHER }, (_, at) => add(String(first + at))));
  }
}

/** Does some new entries, and some that were left unacknowledged. */
async function consumeSome(client: Redis, name: string, { done }: Work): Promise<void> {
  const finish = async (entries: readonly Entry[]): Promise<void> => {
    for (const [, fields] of entries) {
      const number = fields?.[1] ?? "";
      done.set(number, (done.get(number) ?? 0) + 1);
    }
    if (entries.length > 0) await client.xack("jobs", "workers", ...entries.map(([id]) => id));
  };
  const read = ["GROUP", "workers", name, "COUNT", 10, "BLOCK", 200, "STREAMS", "jobs", ">"];
  const found = (await client.call("XREADGROUP", ...read)) as Read;
  for (const [, entries] of found ?? []) await finish(entries);
  const idle = ["jobs", "workers", name, IDLE_MS, "0", "COUNT", 50];
  const claimed = (await client.call("XAUTOCLAIM", ...idle)) as readonly [string, Entry[]];
  await finish(claimed[1]);
}

async function consume(client: Redis, name: string, work: Work): Promise<void> {
  const { added, done } = work;
  while (!work.isOver && (added.size < ENTRIES || done.size < ENTRIES)) {
    await consumeSome(client, name, work).catch(() => sleep(20));
  }
}

async function untilDone({ done }: Work, count: number): Promise<void> {
  const what = `${count} entries have reached a consumer`;
  await until({ what, limitMs: LIMIT_MS }, () => done.size >= count || undefined);
}

async function killLeaders(cluster: Cluster, work: Work): Promise<void> {
  for (let kill = 1; kill <= KILLS; kill += 1) {
    await untilDone(work, Math.ceil((ENTRIES * kill) / (KILLS + 1)));
    const { nodeId: id } = await cluster.leader(3 * PATIENCE_MS);
    cluster.process(id).signal("SIGKILL");
    await cluster.process(id).exited;
    cluster.start(id);
  }
}

/**
 * Entries remain if the producer has added them twice, or if their acknowledgement was lost. The
 * last kill may have hit the client's node, so the client has to connect again first.
 */
async function consumeRest(client: Redis, work: Work): Promise<void> {
  const [pending] = await until({ what: "the node answers again", limitMs: LIMIT_MS }, () =>
    client.xpending("jobs", "workers").catch(() => undefined),
  );
  assert(Number(pending) <= 50 * KILLS, String(pending));
  const isEmpty = async (): Promise<true | undefined> => {
    await consumeSome(client, "last", work);
    const [group = []] = (await client.xinfo("GROUPS", "jobs")) as readonly unknown[][];
    return ["lag", "pending"].every((name) => group[group.indexOf(name) + 1] === 0) || undefined;
  };
  await until({ what: "no entry is unread or pending", limitMs: LIMIT_MS }, () =>
    isEmpty().catch(() => undefined),
  );
}

test("a group of consumers loses no entry when leaders are killed", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const clients = [1, 2, 3, 1, 2].map((id) => clientOf(cluster, id));
    const [producer, ...consumers] = clients;
    assert(producer);
    const work: Work = { isOver: false, added: new Set(), done: new Map() };
    try {
      await producer.xgroup("CREATE", "jobs", "workers", "0", "MKSTREAM");
      await Promise.all([
        produce(producer, work),
        killLeaders(cluster, work).then(() => untilDone(work, ENTRIES)),
        ...consumers.map((client, at) => consume(client, CONSUMERS[at] ?? "", work)),
      ]);
      assert.equal(work.done.size, ENTRIES);
      await consumeRest(producer, work);
    } finally {
      work.isOver = true;
      for (const client of clients) client.disconnect();
    }
  });
});

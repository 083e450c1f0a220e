/** Tests Redis clients without a library on a real cluster. Every answer must be true. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { test } from "node:test";
import {
  type Cluster,
  clientOf,
  PATIENCE_MS,
  until,
  withCluster,
} from "../support/cluster-process.ts";

/**
 * Sends one command and reads one line. Resolves with undefined if the connection ends before that.
 */
class RedisClient {
  readonly #address: string;
  #socket: ReturnType<typeof connect> | undefined;
  #answer: ((line: string | undefined) => void) | undefined;

  constructor(address: string) {
    this.#address = address;
  }

  ask(command: string): Promise<string | undefined> {
    return new Promise((resolve) => {
      this.#answer = resolve;
      this.#connected().write(`${command}\r\n`);
    });
  }

  close(): void {
    this.#socket?.destroy();
  }

  #connected(): ReturnType<typeof connect> {
    if (this.#socket !== undefined) return this.#socket;
    const [host = "", port] = this.#address.split(":");
    const socket = connect(Number(port), host);
    socket.on("data", (bytes) => this.#settle(bytes.toString("latin1").trim()));
    socket.on("error", () => {
      // A "close" event follows.
    });
    socket.on("close", () => {
      this.#socket = undefined;
      this.#settle(undefined);
    });
    this.#socket = socket;
    return socket;
  }

  #settle(line: string | undefined): void {
    const answer = this.#answer;
    this.#answer = undefined;
    answer?.(line);
  }
}

interface Counted {
  done: number;
  unknown: number;
}

async function count(cluster: Cluster, id: number, isOver: () => boolean): Promise<Counted> {
  const client = new RedisClient(cluster.node(id).redis);
  const counted = { done: 0, unknown: 0 };
  while (!isOver()) {
    const line = await client.ask("INCR counter");
    if (line?.startsWith(":")) counted.done += 1;
    else if (line === undefined || line.startsWith("-UNCERTAIN outcome unknown"))
      counted.unknown += 1;
    else assert.match(line, /^-(?:CLUSTERDOWN|TRYAGAIN|LOADING):? /u);
  }
  client.close();
  return counted;
}

test("each INCR counts once, or is called unknown, while the leader dies", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const { nodeId: leader } = await cluster.leader();
    const asked = [1, 2, 3].filter((id) => id !== leader);
    let isOver = false;
    const counting = [...asked, ...asked].map((id) => count(cluster, id, () => isOver));
    const reader = new RedisClient(cluster.node(asked[0] ?? 1).redis);
    const patience = { what: "the counter goes on", limitMs: PATIENCE_MS };
    const reaches = (value: number) =>
      until(patience, async () => {
        const [, digits = "0"] = ((await reader.ask("GET counter")) ?? "").split("\r\n");
        return Number(digits) >= value ? Number(digits) : undefined;
      });
    const before = await reaches(100);
    cluster.process(leader).signal("SIGKILL");
    await cluster.process(leader).exited;
    await reaches(before + 200);
    isOver = true;
    const all = await Promise.all(counting);
    const done = all.reduce((sum, one) => sum + one.done, 0);
    const unknown = all.reduce((sum, one) => sum + one.unknown, 0);
    const value = await reaches(done);
    assert.ok(value <= done + unknown, `${value} of ${done} counted and ${unknown} unknown`);
    reader.close();
    cluster.start(leader);
    await cluster.settled(PATIENCE_MS);
  });
});

test("a watch hears of each change at once while a Redis client listens, too", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    await cluster.leader();
    const kv = clientOf(cluster);
    const listener = new RedisClient(cluster.node(1).redis);
    const watch = kv.watch("watched/");
    await watch.next();
    await listener.ask("SUBSCRIBE __keyspace@0__:other");
    const startMs = performance.now();
    for (let i = 0; i < 6; i++) {
      await kv.put("watched/a", `${i}`);
      const { value } = await watch.next();
      assert.equal(value?.kind, "change");
    }
    // Without a notification, a waiting client would check only once a second.
    assert.ok(performance.now() - startMs < 3_000);
    listener.close();
    await kv.close();
  });
});

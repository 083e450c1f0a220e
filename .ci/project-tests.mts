/**
 * The tests of a user's project. stages/package.sh puts the imports of Jest, Vitest or Bun in front,
 * with `timers` for the object that fakes them.
 */
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { KvClient, RefusedError } from "raft-kv";
import { type MemoryKv, openKv } from "raft-kv/memory";
import { createNode } from "raft-kv/node";
import { tlsFetch } from "raft-kv/tls";

for (const kind of ["useRealTimers", "useFakeTimers"] as const) {
  describe(`a store in memory after ${kind}`, () => {
    let kv: MemoryKv;
    const redis = async (...words: readonly string[]): Promise<string> => {
      const request = { method: "POST", body: JSON.stringify(words) };
      return (await kv.fetch("http://memory/v1/redis", request)).text();
    };
    beforeEach(() => {
      timers[kind]();
      kv = openKv(":memory:", { valueBytesMax: 1_000 });
    });
    afterEach(() => kv.close());

    test("returns JSON and bytes, and lets keys expire", async () => {
      await kv.putJson("user", { name: "ann" }, { ttl: "1m" });
      await kv.txn().put("bytes", Buffer.of(0, 255)).commit();
      expect((await kv.get("user"))?.value).toStrictEqual({ name: "ann" });
      expect(await kv.getBytes("bytes")).toEqual(Uint8Array.of(0, 255));
      await kv.advance(60_000);
      expect(await kv.count()).toBe(1);
    });

    test("throws the client's errors", async () => {
      await expect(kv.put("a", "x".repeat(1_001))).rejects.toBeInstanceOf(RefusedError);
      // @ts-expect-error The types are not lost on the way.
      await expect(kv.get(1)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
    });

    test("passes on the lock of a suspended client", async () => {
      const lock = await kv.elect("leader");
      const next = kv.another().elect("leader");
      await kv.stall(60_000);
      expect((await next).token).toBeGreaterThan(lock.token);
    });

    test("reports changes to a watch", async () => {
      for await (const { kind } of kv.watch({ prefix: "a", snapshot: true })) {
        if (kind === "synced") await kv.put("a", "1");
        if (kind === "change") return;
      }
      throw new Error("the watch ended");
    });

    test("gives a delayed job to a worker", async () => {
      const queue = kv.queue<string>("mail");
      const done: string[] = [];
      await queue.add("ann", { delay: "1m" });
      const worker = await queue.work(({ value }) => void done.push(value));
      await kv.advance(59_000);
      expect(done).toEqual([]);
      await kv.advance(1_000);
      expect(done).toEqual(["ann"]);
      await worker.stop();
    });

    test("runs Redis scripts, and closes their connections", async () => {
      expect(await redis("EVAL", "return redis.call('incr', 'n')", "0")).toContain('"result":1');
      expect(await redis("INFO")).toContain("connected_clients:1\\r");
    });
  });
}

describe("with real timers", () => {
  beforeEach(() => void timers.useRealTimers());

  test("an embedded node serves its pages, and keeps its data through a restart", async () => {
    const options = { id: 1, data: mkdtempSync("data-"), settings: { peerListen: "127.0.0.1:0" } };
    for (const version of [1, 2]) {
      const node = createNode(options);
      await node.ready();
      expect(await node.kv.put("a", "")).toMatchObject({ version });
      expect((await node.fetch(new Request("http://node/docs"))).status).toBe(200);
      await node.close();
    }
  });

  test("a write whose connection is refused is known not to be applied", async () => {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const endpoints = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    await once(server.close(), "close");
    let nowMs = 0;
    // The time limit ends between two attempts, however slow the machine is.
    const clock = { now: () => nowMs, after: () => () => {} };
    const send = tlsFetch({});
    const fetch: typeof send = (url, init) =>
      send(url, init).finally(() => {
        nowMs += 3_600_000;
      });
    const kv = new KvClient({ endpoints, clock, fetch, session: false });
    await expect(kv.put("a", "")).rejects.toMatchObject({ outcome: "not_applied" });
  });
});

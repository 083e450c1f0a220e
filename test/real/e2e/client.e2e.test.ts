/** Tests the client with real nodes: with bursts of calls, and on slow connections. */
import assert from "node:assert/strict";
import { request } from "node:http";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { type Fetch, KvClient } from "../../../clients/index.ts";
import { type Cluster, PATIENCE_MS, withCluster } from "../support/cluster-process.ts";

/** More calls than a node accepts connections. */
const BURST = 1_500;
const VISIT_EVERY_MS = 20;
const BYTES_PER_TICK = 16 * 1024;
/** 256 KiB per second, which is two megabits. */
const TICK_MS = 62;

for (const [way, given] of [
  ["fetch", fetch],
  ["its own connections", undefined],
] as const) {
  test(`a burst of calls uses a few dozen connections, and others get in, with ${way}`, () =>
    sendBurst(given));
  test(`a value of 1 MB gets through a line of 2 Mbit/s, and back, with ${way}`, () =>
    sendOnSlowLine(given));
}

async function sendBurst(fetch: Fetch | undefined): Promise<void> {
  await withCluster({ nodes: 3, flags: [] }, async (cluster) => {
    // The total time depends on the machine, because each call waits for all earlier ones.
    const kv = new KvClient({ fetch, endpoints: cluster.endpoints, timeoutMs: 3 * PATIENCE_MS });
    const { signal } = new AbortController();
    const warnings: string[] = [];
    const warned = ({ message }: Error) => warnings.push(message);
    process.on("warning", warned);
    const keys = Array.from({ length: BURST }, (_, number) => `k${number}`);
    const watch = visitors(cluster);
    await Promise.all(keys.map((key) => kv.put(key, key, { signal })));
    const entries = await Promise.all(keys.map((key) => kv.get(key, { signal })));
    const { statuses, socketsMost } = await watch.end();
    process.off("warning", warned);
    assert.deepEqual(
      entries.map((entry) => entry?.value),
      keys,
    );
    assert.deepEqual([...statuses], [200]);
    assert.ok(socketsMost <= 128, `${socketsMost} sockets`);
    assert.deepEqual(warnings, []);
    await kv.close();
  });
}

async function sendOnSlowLine(fetch: Fetch | undefined): Promise<void> {
  await withCluster({ nodes: 3, flags: [] }, async (cluster) => {
    const leader = await cluster.leader(PATIENCE_MS);
    const line = slowLine(Number(leader.leader?.split(":")[1]));
    await new Promise<void>((resolve) => line.server.listen(0, "127.0.0.1", resolve));
    const { port } = line.server.address() as AddressInfo;
    const kv = new KvClient({ fetch, endpoints: `127.0.0.1:${port}`, timeoutMs: 60_000 });
    const value = "x".repeat(1_000_000);
    assert.equal((await kv.put("slow", value)).version, 1, "written by the first try");
    assert.equal((await kv.get("slow"))?.value, value);
    await kv.close();
    line.end();
  });
}

/** Simulates another client, which opens a new connection for each request. */
function visitors(cluster: Cluster) {
  const statuses = new Set<number | undefined>();
  let socketsMost = 0;
  let isOver = false;
  const visiting = (async () => {
    while (!isOver) {
      await pause(VISIT_EVERY_MS);
      statuses.add(await visit(`http://${cluster.endpoints[0]}/livez`));
      const sockets = process.getActiveResourcesInfo().filter((kind) => kind.startsWith("TCP"));
      socketsMost = Math.max(socketsMost, sockets.length);
    }
  })();
  const end = async () => {
    isOver = true;
    await visiting;
    return { statuses, socketsMost };
  };
  return { end };
}

function visit(url: string): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const call = request(url, { agent: false }, (response) => {
      response.resume().on("end", () => resolve(response.statusCode));
    });
    call.on("error", reject).end();
  });
}

/** Starts a proxy for a local port that limits the bytes per second in each direction. */
function slowLine(port: number) {
  const sockets = new Set<Socket>();
  const trickle = (from: Socket, to: Socket) => {
    const timer = setInterval(() => {
      const chunk = from.read(Math.min(from.readableLength, BYTES_PER_TICK) || undefined);
      if (chunk !== null) to.write(chunk);
    }, TICK_MS);
    from.on("close", () => {
      clearInterval(timer);
      to.destroy();
    });
  };
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    for (const socket of [near, far]) {
      sockets.add(socket);
      socket.on("error", () => socket.destroy());
    }
    trickle(near, far);
    trickle(far, near);
  });
  const end = () => {
    for (const socket of sockets) socket.destroy();
    server.close();
  };
  return { server, end };
}

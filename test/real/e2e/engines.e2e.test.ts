/**
 * Tests a cluster whose nodes have different engines. They must give the same answers and have the
 * same state.
 */
import assert from "node:assert/strict";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { writeByRedis } from "../../../loadtest/loads/redis-writes.ts";
import { chooseEngine } from "../../../server/kv/1-store/engines/choose-engine.ts";
import { BlockFile } from "../../../server/kv/1-store/engines/durable/block-file.ts";
import { readKept } from "../../../server/kv/1-store/engines/durable/kept-file.ts";
import type { Change } from "../../../server/kv/1-store/engines/durable/layer.ts";
import { NodeFileSystem } from "../../../storage/index.ts";
import { RamDisk } from "../runs/chaos/ram-disk.ts";
import {
  ask,
  clientOf,
  PATIENCE_MS,
  startCluster,
  until,
  untilLogged,
} from "../support/cluster-process.ts";

/** The example in docs/engines.md, which is the smallest possible engine. */
const OWN_ENGINE = `
module.exports = () => {
  const entries = new Map();
  const textOf = (bytes) => Buffer.from(bytes).toString("latin1");
  return {
    get: (key) => entries.get(textOf(key)),
    put: (key, value) => void entries.set(textOf(key), Uint8Array.from(value)),
    delete: (key) => void entries.delete(textOf(key)),
    scan({ start, end, reverse }, visit) {
      const [first, behind] = [textOf(start), textOf(end)];
      const keys = [...entries.keys()].filter((key) => key >= first && key < behind).sort();
      for (const key of reverse ? keys.reverse() : keys) {
        if (!visit(Buffer.from(key, "latin1"), entries.get(key))) return;
      }
    },
    close: () => entries.clear(),
  };
};
`;

/** The state that the node continues with must not be older than its latest snapshot. */
function hasKept(node: string): boolean {
  const directory = join(node, "engine");
  const fileSystem = new NodeFileSystem();
  const indexes = readdirSync(directory)
    .filter((name) => /^state-\d+$/u.test(name))
    .map((name) => readKept({ fileSystem, directory, name })?.description.metadata.index ?? 0);
  const snapshots = readdirSync(node).map((name) => /^snapshot-(\d+)-\d+\.snap$/u.exec(name)?.[1]);
  return Math.max(0, ...indexes) >= Math.max(1, ...snapshots.map((index) => Number(index ?? 0)));
}

test("a cluster of three engines, one of them from a file of the user's", async () => {
  const cluster = await startCluster({ nodes: 3, flags: ["--snapshot-every-entries", "50"] });
  try {
    const module = join(cluster.node(1).directory, "..", "own-engine.cjs");
    writeFileSync(module, OWN_ENGINE);
    const engines = ["disk", "skip-list", module];
    for (const [at, engine] of engines.entries()) {
      await cluster.end(at + 1, "SIGKILL");
      cluster.start(at + 1, ["--engine", engine]);
    }
    await cluster.settled(PATIENCE_MS);
    const kv = clientOf(cluster);
    for (let n = 0; n < 200; n += 1) await kv.put(`key/${n % 40}`, `value ${n}`);
    await kv.delete("key/7");
    await until({ what: "node 1 has kept its state", limitMs: PATIENCE_MS }, () => {
      return hasKept(cluster.node(1).directory) ? true : undefined;
    });
    await cluster.end(1, "SIGKILL");
    cluster.start(1, ["--engine", "disk"]);
    await cluster.settled(PATIENCE_MS);
    await untilLogged(cluster, 1, "continuing with the saved state");
    const lists = await Promise.all([1, 2, 3].map((id) => ask(cluster, id, "/v1/kv?prefix=key/")));
    assert.equal(new Set(lists.map(({ body }) => body)).size, 1);
    assert.match(lists[0]?.body ?? "", /"key\/12","value":"value 172"/);
    await until({ what: "all nodes show one hash", limitMs: PATIENCE_MS }, async () => {
      const found = await Promise.all([1, 2, 3].map((id) => ask(cluster, id, "/v1/status")));
      const hashes = found.map(({ body }) => /"hash":[^}]*/u.exec(body)?.[0]);
      return hashes[0] !== undefined && new Set(hashes).size === 1 ? true : undefined;
    });
    await kv.close();
    cluster.assertAlive();
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
});

test("elements count as unpacked on every node while one member has another engine", async () => {
  const cluster = await startCluster({ nodes: 3 });
  try {
    await cluster.settled(PATIENCE_MS);
    const kv = clientOf(cluster);
    await kv.changeElements("h", { type: "hash", add: [{ name: "a", value: "1" }] });
    await kv.close();
    const packed = 306;
    for (const [engine, bytes] of Object.entries({ "skip-list": packed + 244, memory: packed })) {
      await cluster.end(1, "SIGKILL");
      cluster.start(1, ["--engine", engine]);
      await cluster.settled(PATIENCE_MS);
      const line = new RegExp(`^raft_kv_state_bytes(\\{.*\\})? ${bytes}$`, "mu");
      await until({ what: `all nodes count ${bytes} bytes`, limitMs: PATIENCE_MS }, async () => {
        const pages = await Promise.all([1, 2, 3].map((id) => ask(cluster, id, "/metrics")));
        return pages.every(({ body }) => line.test(body)) ? true : undefined;
      });
    }
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
});

test("an engine that throws ends its own process with its error; the others go on", async () => {
  const cluster = await startCluster({ nodes: 3 });
  try {
    const module = join(cluster.node(1).directory, "..", "broken-engine.cjs");
    const room = 'if (textOf(key).includes("last")) throw new Error("no more room");';
    const broken = OWN_ENGINE.replace(
      "put: (key, value) => void",
      `put: (key, value) => { ${room}`,
    );
    writeFileSync(
      module,
      broken.replace("Uint8Array.from(value)),", "Uint8Array.from(value)); },"),
    );
    await cluster.end(1, "SIGKILL");
    const service = cluster.start(1, ["--engine", module]);
    await cluster.settled(PATIENCE_MS);
    const kv = clientOf(cluster);
    await kv.put("last", "straw");
    const { code } = await cluster.ends(1);
    assert.equal(code, 1, service.lastWords());
    assert.match(service.lastWords(), /no more room/u);
    assert.equal((await kv.get("last"))?.value, "straw");
    await kv.close();
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
});

test("a full disk takes nothing from an engine's file, and ends nobody", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-full-"));
  const disk = RamDisk.mount(join(directory, "disk"), 8);
  context.after(() => {
    disk?.unmount();
    rmSync(directory, { recursive: true, force: true });
  });
  if (disk === undefined) return context.skip("this machine does not permit mounting a tmpfs");
  const choice = chooseEngine("disk", disk.path);
  assert.ok(choice.kind === "durable");
  disk.fill();
  // The second attempt finds the folder of the first one.
  for (const _ of [1, 2]) assert.throws(() => choice.files.open(1), /ENOSPC/u);
  disk.free();
  const file = new BlockFile(choice.files.open(1), (error) => assert.ifError(error));
  const write = (count: number, bytes: number): Promise<Error | undefined> => {
    const changes = Array.from({ length: count }, (_, n): Change => {
      return [`key ${String(n).padStart(6, "0")}`, Buffer.alloc(bytes, n)];
    });
    return new Promise((done) => file.absorb(changes.values(), () => false, done));
  };
  assert.equal(await write(10, 100), undefined);
  // The writes include values that share a block, and values with their own place in the file.
  assert.ok((await write(20_000, 1_000)) instanceof Error);
  assert.ok((await write(200, 100_000)) instanceof Error);
  assert.ok(file.isProvenWithin(Number.POSITIVE_INFINITY));
  assert.equal(await write(10, 90), undefined);
  assert.equal(file.get(Buffer.from("key 000007"))?.length, 90);
  file.close();
});

/** Looks at a copy, because a node shares the lock of its file with no other process. */
function usedBytesOf(file: string): number {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-copy-"));
  try {
    mkdirSync(join(directory, "1"));
    // The file's size is read after its first pages, which describe the rest.
    const head = readFileSync(file);
    writeFileSync(join(directory, "1", "data.mdb"), Buffer.concat([head], statSync(file).size));
    const choice = chooseEngine("disk", directory);
    assert.ok(choice.kind === "durable");
    const map = choice.files.open(1);
    const { usedBytes } = map.space;
    map.close();
    return usedBytes;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test("a start gives the space of deleted keys back, although no write has followed", async () => {
  const cluster = await startCluster({ nodes: 1, flags: ["--engine", "disk"] });
  try {
    await cluster.settled(PATIENCE_MS);
    const { redis: address, directory } = cluster.node(1);
    const choice = chooseEngine("disk", join(directory, "engine"));
    assert.ok(choice.kind === "durable");
    const { files } = choice;
    const kv = clientOf(cluster);
    await writeByRedis({ address, count: 400, valueBytes: 50_000 });
    const file = join(directory, "engine", String(Math.max(...files.numbers)), "data.mdb");
    // The last few changes may wait half a minute for their checkpoint.
    const limitMs = 30_000 + PATIENCE_MS;
    const untilUsed = (what: string, isReached: (bytes: number) => boolean): Promise<true> =>
      until({ what, limitMs, everyMs: 250 }, () => isReached(usedBytesOf(file)) || undefined);
    await untilUsed("the file has the values", (bytes) => bytes > 20e6);
    await writeByRedis({ address, count: 399, valueBytes: undefined });
    const settings = {
      method: "PATCH",
      headers: { "Content-Type": "application/json" },
      body: '{"historyMs":1000}',
    };
    assert.equal((await ask(cluster, 1, "/v1/cluster/settings", settings)).status, 200);
    await untilUsed("their pages are free", (bytes) => bytes < 2e6);
    await cluster.end(1, "SIGKILL");
    cluster.start(1);
    await untilLogged(cluster, 1, "continuing with the saved state");
    await cluster.settled(PATIENCE_MS);
    const { size } = statSync(join(directory, "engine", files.numbers.join(), "data.mdb"));
    assert.ok(size < 3e6, `${size} bytes`);
    assert.equal((await kv.get("key:000000000399"))?.value, "v".repeat(50_000));
    await kv.close();
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
});

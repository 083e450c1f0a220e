/**
 * Tests the loss of a whole cluster, when only a backup remains that was taken under load. It uses
 * real processes and the commands that an operator types.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import {
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { writeByRedis } from "../../../loadtest/loads/redis-writes.ts";
import { ArchiveParser } from "../../../server/kv/5-machine/snapshot/archive.ts";
import {
  ask,
  type Cluster,
  clientOf,
  PATIENCE_MS,
  readAll,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { snippetsOf } from "../support/snippets.ts";
import { surroundings, type } from "../support/typing.ts";

const KEYS = 5_000;
const WRITERS = 8;

/** Writes pairs of keys that are equal at every revision, until it is stopped. */
function load(cluster: Cluster): () => Promise<number> {
  const kv = clientOf(cluster);
  let isOver = false;
  let last = 0;
  const writers = Array.from({ length: WRITERS }, async (_, writer) => {
    for (let value = 0; !isOver; value += 1) {
      const pair = [`pair/${writer}/a`, `pair/${writer}/b`].map(
        (key) => [key, `${value}`] as const,
      );
      const { revision } = await kv.batch(pair);
      last = Math.max(last, revision);
    }
  });
  return async () => {
    isOver = true;
    await Promise.all(writers);
    await kv.close();
    return last;
  };
}

async function fill(cluster: Cluster): Promise<void> {
  const kv = clientOf(cluster);
  const lines = Array.from({ length: KEYS }, (_, key) => `{"key":"k/${key}","value":"${key}"}\n`);
  async function* source() {
    yield lines.join("");
  }
  for await (const _ of kv.importLines(source()));
  await kv.put("soon", "gone", { ttlMs: 3_600_000 });
  await kv.close();
}

test("a cluster that was lost comes back from a backup that was taken under load", async () => {
  await withCluster({ nodes: 3, flags: [] }, async (cluster) => {
    await fill(cluster);
    const file = join(dirname(cluster.node(1).directory), "today.backup");
    const stop = load(cluster);
    const saved = await type(cluster, "backup", file, "-o", "json");
    assert.equal(saved.code, 0, saved.complaint);
    const lastRevision = await stop();
    const { revision, keys, cluster: lostId } = JSON.parse(saved.output);
    assert.ok(revision < lastRevision, "writes went on behind the backup");
    await cluster.endAll("SIGKILL");
    for (const { directory } of cluster.nodes) rmSync(directory, { recursive: true });
    for (const { id } of cluster.nodes) cluster.start(id, ["--restore", file]);
    const { clusterId } = await cluster.settled(PATIENCE_MS);
    assert.notEqual(clusterId, lostId);
    await assertRestored(cluster, { keys, revision, lastRevision });
    // A supervisor restarts nodes with the same command, even if the file no longer exists.
    await cluster.endAll("SIGKILL");
    rmSync(file);
    for (const { id } of cluster.nodes) cluster.start(id, ["--restore", file]);
    await cluster.settled(PATIENCE_MS);
    const kv = clientOf(cluster);
    assert.equal((await kv.get("new"))?.value, "written");
    await kv.close();
  });
});

interface Expected {
  readonly keys: number;
  readonly revision: number;
  /** The last revision that was acknowledged before the cluster was lost. */
  readonly lastRevision: number;
}

async function assertRestored(cluster: Cluster, expected: Expected): Promise<void> {
  const states = await Promise.all(cluster.nodes.map(({ id }) => readAll(cluster, id, 0)));
  const [state] = states;
  assert.ok(state !== undefined);
  for (const { records } of states) assert.deepEqual(records, state.records);
  assert.equal(state.records.size, expected.keys);
  for (let key = 0; key < KEYS; key += 1) {
    assert.equal(state.records.get(`k/${key}`)?.value, `${key}`);
  }
  for (let writer = 0; writer < WRITERS; writer += 1) {
    const endOf = (end: string): unknown => state.records.get(`pair/${writer}/${end}`);
    assert.deepEqual(
      endOf("a"),
      endOf("b"),
      "a transaction is in the backup as a whole or not at all",
    );
  }
  const kv = clientOf(cluster);
  const kept = await kv.get("k/7");
  assert.ok(kept !== undefined && kept.revision <= expected.revision);
  assert.ok(((await kv.get("soon"))?.ttlMs ?? 0) > 3_000_000);
  const { revision } = await kv.put("new", "written");
  assert.ok(revision > expected.lastRevision + 1_000_000, `${revision} is far ahead`);
  await kv.close();
  // A client that saw a lost revision must get an error, and must not overwrite anything.
  const { lastRevision } = expected;
  const watched = await ask(cluster, 1, `/v1/watch?from=${lastRevision}&waitMs=100`);
  assert.equal(watched.status, 410, watched.body);
  const headers = { "If-Match": `"${lastRevision}"` };
  const written = await ask(cluster, 2, "/v1/kv/pair%2F0%2Fa", {
    method: "PUT",
    headers,
    body: "x",
  });
  assert.equal(written.status, 412, written.body);
}

test("what must not be restored is refused, and nothing is changed", async () => {
  await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
    const kv = clientOf(cluster);
    await kv.put("color", "blue");
    await kv.close();
    const { directory } = cluster.node(1);
    const file = join(dirname(directory), "a.backup");
    assert.equal((await type(cluster, "backup", file)).code, 0);
    const whole = readFileSync(file);
    assert.match((await type(cluster, "verify", file)).output, /a\.backup: 1 key at revision 1, /u);
    await cluster.end(1, "SIGTERM");
    await assertSurvivorCanBeSaved(cluster);
    const refusalOf = async (): Promise<string> => {
      const service = cluster.start(1, ["--restore", file]);
      const { code } = await cluster.ends(1);
      assert.equal(code, 1);
      return service.lastWords();
    };
    assert.match(await refusalOf(), /holds data already, and a restore replaces none/u);
    rmSync(directory, { recursive: true });
    truncateSync(file, whole.length - 1);
    assert.match(await refusalOf(), /a\.backup is damaged at byte \d+: the file ends too early/u);
    const { code, complaint } = await type(cluster, "verify", file);
    assert.equal(code, 1);
    assert.match(complaint, /is damaged at byte \d+/u);
    const data = readdirSync(directory).filter((name) => !name.startsWith("lock"));
    assert.deepEqual(data, [], "nothing was written for a damaged backup");
    writeFileSync(file, whole);
    cluster.start(1, ["--restore", file]);
    await cluster.settled(PATIENCE_MS);
    assert.match((await ask(cluster, 1, "/v1/kv/color")).body, /"value":"blue"/u);
  });
});

test("A single node starts again with its --restore, but not with another backup", async () => {
  await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
    const { directory } = cluster.node(1);
    const fileOf = (color: string): string => join(dirname(directory), `${color}.backup`);
    for (const color of ["red", "blue"]) {
      await ask(cluster, 1, "/v1/kv/color", { method: "PUT", body: color });
      assert.equal((await type(cluster, "backup", fileOf(color))).code, 0);
    }
    await cluster.end(1, "SIGTERM");
    rmSync(directory, { recursive: true });
    for (const expected of ["red", "green"]) {
      cluster.start(1, ["--restore", fileOf("red")]);
      await cluster.settled(PATIENCE_MS);
      assert.equal((await ask(cluster, 1, "/v1/kv/color?raw")).body, expected);
      await ask(cluster, 1, "/v1/kv/color", { method: "PUT", body: "green" });
      await cluster.end(1, "SIGTERM");
    }
    const refused = cluster.start(1, ["--restore", fileOf("blue")]);
    assert.equal((await cluster.ends(1)).code, 1);
    assert.match(refused.lastWords(), /holds data already/u);
  });
});

/**
 * After the loss of the majority, a backup of a remaining node must have everything on its disk.
 */
async function assertSurvivorCanBeSaved(cluster: Cluster): Promise<void> {
  cluster.start(1, ["--survivor"]);
  const what = "the survivor is saved";
  const { output } = await until({ what, limitMs: PATIENCE_MS }, async () => {
    const typed = await type(cluster, "backup", "--stale", "left.backup");
    return typed.code === 0 ? typed : undefined;
  });
  assert.match(output, /^left\.backup: 1 key at revision 1, .*from a survivor/u);
  await cluster.end(1, "SIGTERM");
}

test("a directory of backups keeps the newest, and never half of one", async () => {
  await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
    const place = join(dirname(cluster.node(1).directory), "backups");
    const words = ["backup", "--to", place, "--every", "1s", "--keep", "2", "-o", "json"];
    const schedule = execFile(process.execPath, [serverScript(), ...words], surroundings(cluster));
    const lines: string[] = [];
    schedule.stdout?.on("data", (text: string) => lines.push(...text.trimEnd().split("\n")));
    // A backup replaces one of the same second, since both have the same name.
    const fourth = await until({ what: "four backups are made", limitMs: PATIENCE_MS }, () => {
      const names = new Set<string>();
      return lines.map((line) => JSON.parse(line)).find(({ file }) => names.add(file).size === 4);
    });
    schedule.kill("SIGKILL");
    assert.equal(fourth.removed.length, 1);
    const left = readdirSync(place).filter((name) => name.endsWith(".backup"));
    assert.ok(left.length >= 2 && left.length <= 3, left.join());
    for (const name of left) {
      assert.equal((await type(cluster, "verify", join(place, name))).code, 0);
    }
  });
});

test("the lines about backups in docs/backup.md do what they are for", async () => {
  const lines = snippetsOf("docs/backup.md")
    // backup-job.e2e.test.ts runs the commands that encrypt.
    .filter(({ text }) => !text.startsWith("age"))
    .flatMap(({ text }) => text.trimEnd().split("\n"))
    .filter((line) => line.includes("backup") && !line.includes("s3://"))
    // These commands have tests of their own.
    .filter((line) => !/recover|before\.backup/u.test(line));
  assert.equal(lines.length, 6);
  await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
    const { cwd } = surroundings(cluster);
    for (const line of lines) {
      const words = line.split(" ").slice(1);
      if (words[0] === "server") {
        await cluster.end(1, "SIGTERM");
        rmSync(cluster.node(1).directory, { recursive: true });
        const [flag = "", file = ""] = words.slice(-2);
        cluster.start(1, [flag, join(cwd, file)]);
        await cluster.settled(PATIENCE_MS);
      } else if (words.includes("--every")) {
        const schedule = execFile(
          process.execPath,
          [serverScript(), ...words],
          surroundings(cluster),
        );
        const place = join(cwd, words[2] ?? "");
        const made = (): string | undefined =>
          existsSync(place)
            ? readdirSync(place).find((name) => name.endsWith(".backup"))
            : undefined;
        await until({ what: line, limitMs: PATIENCE_MS }, made);
        schedule.kill("SIGTERM");
      } else {
        const { code, complaint } = await type(cluster, ...words);
        assert.equal(code, 0, `${line}\n${complaint}`);
      }
    }
  });
});

test("a client that reads too slowly for the writes receives that cause", async () => {
  // No backup is given up while a snapshot is taken.
  const flags = ["--state-bytes-max=128MiB", "--snapshot-every-bytes=1GiB"];
  await withCluster({ nodes: 1, flags }, async (cluster) => {
    const writes = { address: cluster.node(1).redis, count: 500, valueBytes: 60_000 };
    await writeByRedis(writes);
    const kv = clientOf(cluster);
    const parser = new ArchiveParser("the backup");
    const read = async (): Promise<void> => {
      // More than the 128 MiB of old versions, and the reserve of twice the state.
      let rounds = 8;
      for await (const bytes of kv.backup()) {
        parser.feed(bytes);
        for (; rounds > 0; rounds -= 1) await writeByRedis(writes);
        await sleep(20);
      }
    };
    await assert.rejects(read(), /the backup is incomplete, .* clients wrote too much/u);
    await kv.close();
  });
});

/** Where a node keeps its data, and which files it writes there. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { formatHostPort } from "../../../../server/platform/address.ts";
import { serverScript } from "../../support/cluster-process.ts";
import { buildNextVersion, NEXT_LEVEL } from "../../support/upgrade/next-version.ts";
import type { TestNode } from "../bench.ts";
import { http } from "../doors.ts";
import { eventually } from "../expectations.ts";
import { type Group, shared } from "../row.ts";
import { get, put } from "../writes.ts";

const KIB = 1024;
const SEGMENT_BYTES = 128 * KIB;
const FIRST_SEGMENT = "wal-0000000000000001.log";

/**
 * The writes fill several segments, and lead to one snapshot. A second snapshot would remove the
 * first segment whatever the length of the tail.
 */
const written = shared(async (bench) => {
  const node = await bench.single({
    segmentBytes: SEGMENT_BYTES,
    snapshotEveryEntries: 70,
    logTailEntries: 5,
  });
  for (let count = 0; count < 100; count += 1) await put(node.doors.http, "a", "x".repeat(4 * KIB));
  return node;
});

const onDisk = shared(async (bench) => {
  const node = await bench.single({ engine: "disk", snapshotEveryBytes: 64 * KIB });
  for (let count = 0; count < 20; count += 1) {
    await put(node.doors.http, `key${count}`, "stored by the engine".repeat(500));
  }
  return node;
});

function filesOf({ data }: TestNode, ending: string): readonly string[] {
  const names = readdirSync(data, { recursive: true, encoding: "utf8" });
  return names.filter((name) => name.endsWith(ending)).map((name) => join(data, name));
}

function writeConfig({ home }: TestNode, options: object): string {
  const file = join(home, "config.json");
  writeFileSync(file, JSON.stringify(options));
  return file;
}

/** Resolves with "ok", or with the reason why this build refuses a backup that `next` takes. */
async function verdictOnBackup(node: TestNode, next: string): Promise<string> {
  const file = join(node.home, "saved.backup");
  const run = (...args: readonly string[]) => promisify(execFile)(process.execPath, args);
  rmSync(file, { force: true });
  await run(next, "backup", file, "-e", formatHostPort(node.doors.http));
  return await run(serverScript(), "verify", file).then(() => "ok", String);
}

export const DISK: Group = {
  title: "The data directory",
  rows: [
    {
      option: "segmentBytes",
      effect: "is the size of each file of the log",
      async observe(bench) {
        const files = filesOf(await written(bench), ".log");
        // A snapshot may remove a file at any time, and the next file may still grow.
        const sizes = files.map((file) => statSync(file, { throwIfNoEntry: false })?.size ?? 0);
        assert.equal(Math.max(...sizes), SEGMENT_BYTES);
      },
    },
    {
      option: "snapshotEveryEntries",
      effect: "makes the node save a snapshot after a few writes",
      async observe(bench) {
        const node = await written(bench);
        await eventually("a snapshot is saved", () => filesOf(node, ".snap").length > 0);
      },
    },
    {
      option: "logTailEntries",
      effect: "lets the node remove the log before a snapshot sooner",
      async observe(bench) {
        const first = join((await written(bench)).data, FIRST_SEGMENT);
        await eventually("the first file of the log is removed", () => !existsSync(first));
      },
    },
    {
      option: "snapshotEveryBytes",
      effect: "makes the node save a snapshot after a little log",
      async observe(bench) {
        const node = await onDisk(bench);
        await eventually("a snapshot is saved", () => filesOf(node, ".snap").length > 0);
      },
    },
    {
      option: "engine",
      effect: "stores the values in a file of LMDB within the data directory",
      async observe(bench) {
        const node = await onDisk(bench);
        await eventually("the engine's file has a value", () =>
          filesOf(node, "data.mdb").some((file) => readFileSync(file).includes("by the engine")),
        );
      },
    },
    {
      option: "data",
      effect: "is the directory that one node at a time has, and that no flag replaces by accident",
      async observe(bench) {
        const owner = await bench.single();
        await put(owner.doors.http, "a");
        assert.ok(existsSync(join(owner.data, FIRST_SEGMENT)), "the log is elsewhere");
        const other = await bench.node();
        assert.match(await other.outcomeOf({ data: owner.data }), /locked|in use/u);
        assert.equal((await other.process.ended).code, 1);
        assert.match(other.process.lines.join(), /"help":"If that process runs/u);
        const config = writeConfig(other, { data: owner.data });
        assert.match(await other.outcomeOf({ config }), /overridden-data/u);
      },
    },
    {
      option: "id",
      whenIgnored: { id: 1 },
      effect: "names the default directory, and the node that answers",
      async observe(bench) {
        const node = await bench.node(7);
        await node.start({ data: undefined });
        assert.deepEqual(readdirSync(join(node.home, "data")), ["node7"]);
        const { headers } = await http(node.doors.http, "GET /v1/kv");
        assert.equal(headers["x-raft-kv-node"], "7");
      },
    },
    {
      option: "config",
      effect: "supplies the options that no flag sets",
      async observe(bench) {
        const node = await bench.node();
        const config = writeConfig(node, { auditLog: "audit.log", valueBytesMax: 1 });
        await node.start({ config, valueBytesMax: 100 });
        assert.ok(existsSync(join(node.home, "audit.log")), "the file's option has no effect");
        await put(node.doors.http, "a", "more than the file allows");
        assert.equal((await get(node.doors.http, "a")).version, 1);
      },
    },
    {
      option: "autoUpgrade",
      effect: "turns on the new features for the data of an earlier release",
      async observe(bench) {
        const node = await bench.single();
        await node.stop("SIGKILL");
        const next = await buildNextVersion(join(bench.directory, "next"));
        node.otherBuild = next;
        await node.start();
        await put(node.doors.http, "a");
        assert.equal(await verdictOnBackup(node, next), "ok");
        await node.stop("SIGKILL");
        await node.start({ autoUpgrade: true });
        await eventually("the earlier release cannot read a backup", async () =>
          (await verdictOnBackup(node, next)).includes(`at feature level ${NEXT_LEVEL}`),
        );
      },
    },
  ],
};

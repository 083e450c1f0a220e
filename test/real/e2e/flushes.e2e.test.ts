/**
 * Tests with strace that real processes flush their files and directories before anything relies on
 * them. The simulator checks the same on its own file system, so it cannot see what reaches the
 * kernel. A killed process loses nothing that it has written, so tests with kills cannot either.
 */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, realpathSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { outputOf } from "../../../loadtest/processes/program.ts";
import { ServiceProcess } from "../../../loadtest/processes/service-process.ts";
import {
  ask,
  type Cluster,
  PATIENCE_MS,
  STEADY_LEADER,
  serverScript,
  startCluster,
  type TestClusterOptions,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";
import { DiskHistory } from "../support/flushes/disk-history.ts";
import {
  type Acknowledged,
  assertEngineAndStateInTurn,
  assertFlushedBeforeNamed,
  assertLogBeforeAnswers,
  assertNewDirectory,
  assertRestoreInOrder,
  assertSegmentsRetiredSafely,
  assertSnapshotsBeforePruning,
  assertSnapshotsBeforeReports,
  assertStoredIfGranted,
  assertTermBeforeLeading,
  HARD_STATE,
  SEGMENT,
  SNAPSHOT,
} from "../support/flushes/flush-rules.ts";
import { readCalls, skipWithoutStrace, traced } from "../support/flushes/system-calls.ts";

const OPTIONS = { skip: skipWithoutStrace() };
/** A segment takes 16 writes, so each snapshot lets two segments leave the log in a row. */
const SMALL_FILES = [
  "--segment-bytes=64KiB",
  "--snapshot-every-entries=34",
  "--log-tail-entries=0",
  `--request-timeout-ms=${PATIENCE_MS}`,
];
/** Each write takes a page of the log, and small values keep the snapshots frequent. */
const VALUE_BYTES = 32;
const WRITES_MAX = 1_000;
/** A traced process waits for strace at each of its calls, which slows its start. */
const START_MS = 3 * PATIENCE_MS;
/** The oldest segment has this number once several have left the log. */
const OLDEST_SEGMENT = 4;
/** The first save of the engine on disk differs from all later ones. */
const SAVED_STATES = 2;

// strace shows the real path of each open file.
const home = realpathSync(mkdtempSync(join(tmpdir(), "raft-kv-flushes-")));
after(() => rmSync(home, { recursive: true, force: true }));

function recordOf(name: string): string {
  return join(home, `${name}.strace`);
}

function historyOf(name: string): DiskHistory {
  return new DiskHistory(readCalls(recordOf(name)), home);
}

/** Runs `use` on a new cluster under strace. Resolves with the last process of each node. */
async function traceCluster(
  name: string,
  options: TestClusterOptions,
  use: (cluster: Cluster) => Promise<void>,
): Promise<readonly [DiskHistory, ...DiskHistory[]]> {
  const enter = (id: number) => traced(recordOf(`${name}-${id}`));
  const hosts = { address: () => "127.0.0.1", enter };
  const cluster = await startCluster({ ...options, hosts, directory: join(home, name) });
  try {
    await cluster.settled(START_MS);
    await use(cluster);
    cluster.assertAlive();
    await Promise.all(cluster.nodes.map(({ id }) => stop(cluster, id)));
  } finally {
    cluster.dispose();
  }
  const others = cluster.nodes.slice(1).map(({ id }) => historyOf(`${name}-${id}`));
  return [historyOf(`${name}-1`), ...others];
}

/** strace shares the output of the node, so the record is complete when that output has ended. */
async function stop(cluster: Cluster, id: number): Promise<void> {
  await cluster.end(id, "SIGTERM");
  await cluster.process(id).ended;
}

async function traceCommand(name: string, ...words: readonly string[]): Promise<DiskHistory> {
  const [file, ...args] = [...traced(recordOf(name)), process.execPath, serverScript(), ...words];
  await outputOf({ file, args, directory: home }, START_MS / 1_000);
  return historyOf(name);
}

/** Writes one value at a time, until the node has replaced each kind of file several times. */
async function turnOverFiles(cluster: Cluster, id: number): Promise<readonly Acknowledged[]> {
  const hasTurnedOver = watchFiles(cluster.node(id).directory);
  const writes: Acknowledged[] = [];
  while (!hasTurnedOver()) {
    assert.ok(writes.length < WRITES_MAX, "the node replaces its files");
    const mark = `<write ${writes.length}>`;
    const put = { method: "PUT", body: "".padEnd(VALUE_BYTES, mark) };
    const { status, body } = await ask(cluster, id, "/v1/kv/key", put);
    assert.equal(status, 200, body);
    writes.push({ mark, revision: JSON.parse(body).revision });
  }
  return writes;
}

/** Returns a function that looks at the files again, and says whether enough have been replaced. */
function watchFiles(directory: string): () => boolean {
  const snapshots = new Set<string>();
  const savedStates = new Set<number>();
  return () => {
    const names = readdirSync(directory);
    for (const name of names) if (name.endsWith(".snap")) snapshots.add(name);
    const state = statSync(join(directory, "engine", "state-1"), { throwIfNoEntry: false });
    if (state !== undefined) savedStates.add(state.mtimeMs);
    const segments = names.flatMap((name) => /^wal-(\d+)\.log$/u.exec(name)?.[1] ?? []).map(Number);
    const hasSavedStates = !names.includes("engine") || savedStates.size >= SAVED_STATES;
    const hasRemovedSnapshot = [...snapshots].some((name) => !names.includes(name));
    return hasRemovedSnapshot && hasSavedStates && Math.min(...segments) >= OLDEST_SEGMENT;
  };
}

for (const engine of ["memory", "disk"]) {
  describe(`A node with the engine ${engine}`, OPTIONS, () => {
    let disk: DiskHistory;
    let writes: readonly Acknowledged[];

    before(async () => {
      const flags = ["--engine", engine, ...SMALL_FILES];
      [disk] = await traceCluster(engine, { nodes: 1, flags, namesSecret: false }, async (node) => {
        writes = await turnOverFiles(node, 1);
      });
    });

    test("flushes each file before the file gets its name", () => {
      const names = [/\/identity$/u, /\/peer-secret$/u, HARD_STATE, SEGMENT, SNAPSHOT];
      assertFlushedBeforeNamed(disk, names);
    });

    test("flushes its new directory, its identity and its hard state, one after another", () => {
      assertNewDirectory(disk, join(home, engine, "node1"));
    });

    test("flushes its own vote before it leads", () => assertTermBeforeLeading(disk));

    test("flushes the log before it acknowledges a write", () => {
      assertLogBeforeAnswers(disk, writes);
    });

    test("flushes a snapshot before it reports the snapshot or removes an older one", () => {
      assertSnapshotsBeforeReports(disk, "snapshot-saved");
      assertSnapshotsBeforePruning(disk);
    });

    test("flushes a snapshot and the hard state before it gives up a segment", () => {
      assertSegmentsRetiredSafely(disk, writes);
    });

    if (engine !== "disk") return;
    test("flushes the file of the engine and the saved state in turn", () => {
      assertEngineAndStateInTurn(disk);
    });
  });
}

describe("A member of three nodes", OPTIONS, () => {
  let disks: readonly DiskHistory[];
  let leaderId: number;
  let term: number;
  let lateId: number;
  /** The restart of the late member replaces its record. */
  let firstLife: DiskHistory;

  before(async () => {
    const flags = [...SMALL_FILES, ...STEADY_LEADER];
    disks = await traceCluster("three", { nodes: 3, flags }, async (cluster) => {
      ({ nodeId: leaderId, term } = await cluster.leader(PATIENCE_MS));
      lateId = (leaderId % 3) + 1;
      await stop(cluster, lateId);
      firstLife = historyOf(`three-${lateId}`);
      await turnOverFiles(cluster, leaderId);
      cluster.start(lateId);
      await untilLogged(cluster, lateId, '"snapshot-installed"');
    });
  });

  test("flushes its vote before it sends the vote", () => {
    const voters = disks
      .with(lateId - 1, firstLife)
      .filter((disk, at) => assertStoredIfGranted(disk, { from: at + 1, to: leaderId, term }));
    assert.ok(voters.length > 0, "a follower has elected the leader");
  });

  test("flushes a snapshot of the leader before it installs the snapshot", () => {
    const late = disks[lateId - 1] ?? assert.fail();
    assertFlushedBeforeNamed(late, [SNAPSHOT]);
    assertSnapshotsBeforeReports(late, "snapshot-installed");
  });
});

describe("A backup", OPTIONS, () => {
  const file = join(home, "all.backup");
  const place = join(home, "backups");
  let single: DiskHistory;
  let repeated: DiskHistory;

  before(async () => {
    await withCluster({ nodes: 1, directory: join(home, "source") }, async (cluster) => {
      const endpoint = ["--endpoint", cluster.urlOf(1), `--timeout=${PATIENCE_MS}ms`];
      single = await traceCommand("backup", "backup", file, ...endpoint);
      const args = ["backup", "--to", place, "--every=6h", "--journal=1s", ...endpoint];
      const enter = traced(recordOf("journal"));
      const keeper = new ServiceProcess({ name: "backup", enter, script: serverScript(), args });
      try {
        await until({ what: "the journal has two files", limitMs: PATIENCE_MS }, async () => {
          assert.ok(keeper.isRunning, keeper.lastWords());
          await ask(cluster, 1, "/v1/kv/key", { method: "PUT", body: "value" });
          const names = existsSync(place) ? readdirSync(place) : [];
          return names.filter((name) => name.endsWith(".journal")).length >= 2 || undefined;
        });
      } finally {
        keeper.signal("SIGKILL");
        await keeper.ended;
      }
      repeated = historyOf("journal");
    });
  });

  test("is flushed with its name before the command reports success", () => {
    assertFlushedBeforeNamed(single, [/\.backup$/u]);
    single.assertDurable(single.some("rename", file)[0], single.firstSaid(file));
  });

  test("and each file of its journal are flushed before the next file continues them", () => {
    assertFlushedBeforeNamed(repeated, [/\.backup$/u, /\.journal$/u]);
    const files = repeated.some("rename", /\.(?:backup|journal)$/u);
    for (const next of files) repeated.assertEarlierDurable(files, next);
  });

  test("is restored under a mark that goes only when the data is flushed", async () => {
    const flags = ["--restore", file, "--engine", "disk"];
    const [disk] = await traceCluster("restored", { nodes: 1, flags }, async () => {});
    assertFlushedBeforeNamed(disk, [SNAPSHOT]);
    assertRestoreInOrder(disk, join(home, "restored", "node1"));
  });

  test("from recover is flushed with its name before the command reports success", async () => {
    const rescued = join(home, "rescued.backup");
    const disk = await traceCommand("recover", "recover", join(home, "source", "node1"), rescued);
    assertFlushedBeforeNamed(disk, [/\.backup$/u]);
    disk.assertDurable(disk.some("rename", rescued)[0], disk.firstSaid(rescued));
  });
});

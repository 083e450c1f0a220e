/** A node on real file systems that run out of space, inodes or quota. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { clusterResponseSchema } from "../../../clients/contract.ts";
import { chooseEngine } from "../../../server/kv/1-store/engines/choose-engine.ts";
import { retryingFiles } from "../../../server/kv/1-store/engines/retrying-files.ts";
import { SystemClock } from "../../../server/platform/clock.ts";
import { FileSystemError, NodeFileSystem, WriteReserve } from "../../../storage/index.ts";
import {
  ask,
  PATIENCE_MS,
  STEADY_LEADER,
  startCluster,
  until,
} from "../support/cluster-process.ts";

const MIB = 1024 * 1024;
const BTRFS = "truncate -s 160M image; mkfs.btrfs image";
/** No XFS is smaller, so most of it is taken in advance. */
const XFS = `truncate -s 300M image; mkfs.xfs image; mount -o loop image disk
  fallocate -l 140M disk/ballast`;
const EXT4 = "truncate -s 80M image; mkfs.ext4 image; mount -o loop image disk";
const FILL = "for n in 1M 4k 4k; do ! dd if=/dev/urandom bs=$n >>disk/other; sync -f disk; done";
const COPY = "cp -a --reflink=always disk/node1 disk/copy";

/** The scripts run in a folder with the mount points `disk` and `lower`. */
interface Shortage {
  readonly name: string;
  readonly mount: string;
  readonly whileStopped?: string;
  readonly whileRunning?: string;
  readonly fill?: string;
  readonly lacks?: string;
  readonly valueBytes?: number;
  readonly reserveFiles?: number;
}

const SHORTAGES: readonly Shortage[] = [
  { name: "a full ext4", mount: EXT4, reserveFiles: 0 },
  { name: "a full btrfs", mount: `${BTRFS}; mount -o loop,compress image disk` },
  {
    name: "a full btrfs below an overlay",
    mount: `${BTRFS}; mount -o loop image lower; mkdir lower/a lower/b lower/c
      mount -t overlay -o lowerdir=lower/a,upperdir=lower/b,workdir=lower/c none disk`,
  },
  {
    name: "a used quota",
    mount: `truncate -s 1G image; mkfs.btrfs image; mount -o loop image disk
      btrfs quota enable disk; btrfs quota rescan -W disk; btrfs qgroup limit 80M disk`,
    lacks: "quota",
  },
  { name: "a full XFS with a copy of the stopped node", mount: XFS, whileStopped: COPY },
  // The node may remove a temporary file during the copy.
  {
    name: "a full XFS with a copy of the running node",
    mount: XFS,
    whileRunning: `${COPY} || ${COPY}`,
  },
  {
    name: "a disk without inodes",
    mount: "mount -t tmpfs -o size=1g,nr_inodes=100 none disk",
    fill: "while mktemp disk/otherXXXXXX; do :; done",
    lacks: "inodes",
    reserveFiles: 0,
    // After a kill, a start writes the last batch again, and no file of its reserve is this large.
    valueBytes: 400_000,
  },
];

interface Mounted {
  readonly disk: string;
  readonly run: (script: string) => void;
}

/** Skips the test, and returns undefined, if the script cannot mount its disk. */
function mounted(context: TestContext, mount: string): Mounted | undefined {
  const cwd = mkdtempSync(join(tmpdir(), "raft-kv-no-space-"));
  context.after(() => {
    spawnSync("umount", ["--lazy", "disk", "lower"], { cwd });
    rmSync(cwd, { recursive: true, force: true });
  });
  const { status, stderr } = spawnSync("sh", ["-ec", `mkdir disk lower; ${mount}`], { cwd });
  if (status !== 0) {
    context.skip(`needs the file system's tools, and the right to mount: ${stderr}`);
    return undefined;
  }
  const run = (script: string): void =>
    void execFileSync("sh", ["-ec", script], { cwd, stdio: "pipe" });
  return { disk: join(cwd, "disk"), run };
}

function waitFor(what: string, holds: () => boolean | Promise<boolean>): Promise<true> {
  return until({ what, limitMs: PATIENCE_MS }, async () => (await holds()) || undefined);
}

/** Counts the unlinked files, too. */
function completeReserve(directory: string, pid: number | undefined, files = 22): Promise<true> {
  return waitFor(`the reserve has ${files} files`, () => {
    const named = readdirSync(directory).filter((name) => /^write-reserve-\d+$/u.test(name));
    const { stdout } = spawnSync("ls", ["-l", `/proc/${pid}/fd`], { encoding: "utf8" });
    const unlinked = stdout.match(/write-reserve-\d+ \(deleted\)/gu) ?? [];
    return named.length + unlinked.length === files;
  });
}

async function tryShortage(
  { disk, run }: Mounted,
  shortage: Shortage,
  engine: string,
): Promise<void> {
  const {
    whileStopped,
    whileRunning,
    fill = FILL,
    lacks = "space",
    valueBytes = 200_000,
  } = shortage;
  const flags = ["--engine", engine, "--segment-bytes", String(MIB)];
  const cluster = await startCluster({ nodes: 1, flags, directory: disk });
  const put = async (key: string, body: string): Promise<number> =>
    (await ask(cluster, 1, `/v1/kv/${key}`, { method: "PUT", body })).status;
  // Each write has a new key, since overwrites could go on in reused segments for ever.
  const writeUntilRefused = async (): Promise<void> => {
    for (let left = 400; left > 0; left -= 1) {
      if ((await put(randomUUID(), randomBytes(valueBytes / 2).toString("hex"))) === 507) return;
    }
    assert.fail("no write gets 507");
  };
  const reads = (): Promise<true> =>
    waitFor("the node reads", async () => {
      cluster.assertAlive();
      if ((await cluster.status(1)) === undefined) return false;
      return (await ask(cluster, 1, "/v1/kv/a?raw")).body === "kept";
    });
  const hasFinding = async (): Promise<boolean> => {
    const { body } = await ask(cluster, 1, "/v1/cluster");
    const { findings } = clusterResponseSchema.parse(JSON.parse(body));
    return findings.some(({ text }) => text.includes(`has run out of ${lacks}`));
  };
  const restart = async (signal: "SIGKILL" | "SIGTERM", meanwhile = ""): Promise<void> => {
    const { code } = await cluster.end(1, signal);
    assert.equal(code, signal === "SIGTERM" ? 0 : null);
    run(meanwhile);
    cluster.start(1);
    await reads();
  };
  const data = join(disk, "node1");
  const reserve = (): Promise<true> =>
    completeReserve(data, cluster.process(1).pid, shortage.reserveFiles);
  try {
    await cluster.settled(PATIENCE_MS);
    assert.equal(await put("a", "kept"), 200);
    await waitFor("starts have their reserve", () => existsSync(join(data, "inode-reserve-12")));
    await reserve();
    if (whileStopped !== undefined) await restart("SIGTERM", whileStopped).then(reserve);
    run(whileRunning ?? "");
    // After a copy of the running node, only the space that its end frees is left for one start.
    const signals = whileRunning ? (["SIGKILL"] as const) : (["SIGKILL", "SIGTERM"] as const);
    for (const signal of signals) {
      run(fill);
      await writeUntilRefused();
      await reads();
      // The first shortage may end when the node removes a temporary file.
      await waitFor("a finding names what has run out", () => writeUntilRefused().then(hasFinding));
      await restart(signal, whileRunning ? "" : fill);
    }
    run("rm disk/other*; sync -f disk");
    await waitFor("a write succeeds", async () => (await put("b", "again")) === 200);
    await waitFor("the finding is gone", async () => !(await hasFinding()));
  } finally {
    await cluster.endAll("SIGKILL");
  }
}

for (const shortage of SHORTAGES) {
  for (const engine of ["memory", "disk"]) {
    test(`${shortage.name} refuses writes, serves reads, and heals: ${engine}`, async (context) => {
      const place = mounted(context, shortage.mount);
      if (place !== undefined) await tryShortage(place, shortage, engine);
    });
  }
}

test("after all disks were full, writes resume once both followers have room", async (context) => {
  const place = mounted(
    context,
    `mount -t tmpfs none disk
    for n in 1 2 3; do mkdir disk/node$n; mount -t tmpfs -o size=8m none disk/node$n; done`,
  );
  if (place === undefined) return;
  const flags = [...STEADY_LEADER, "--segment-bytes", String(MIB)];
  const cluster = await startCluster({ nodes: 3, flags, directory: place.disk });
  const init = { method: "PUT", body: "x".repeat(100_000) };
  const put = async () => (await ask(cluster, 1, `/v1/kv/${randomUUID()}`, init)).status;
  try {
    await cluster.settled(PATIENCE_MS);
    while ((await put()) === 200);
    // Each full leader hands over once, so the leader stays after some refusals in one term.
    let leader = await cluster.leader(PATIENCE_MS);
    let refusals = 0;
    await waitFor("a full leader stays", async () => {
      const { term } = leader;
      leader = await cluster.leader(PATIENCE_MS);
      refusals = (await put()) === 507 && leader.term === term ? refusals + 1 : 0;
      return refusals === 20;
    });
    for (const id of [1, 2, 3]) {
      if (id !== leader.nodeId) place.run(`mount -o remount,size=100m disk/node${id}`);
    }
    await waitFor("a write succeeds", async () => (await put()) === 200);
  } finally {
    await cluster.endAll("SIGKILL");
  }
});

test("the reserve gives way to the file of the disk engine", async (context) => {
  const place = mounted(context, "mount -t tmpfs -o size=30m none disk");
  if (place === undefined) return;
  const directory = place.disk;
  const reserve = new WriteReserve({
    fileSystem: new NodeFileSystem(),
    directory,
    clock: new SystemClock(),
  });
  reserve.begin({ segmentBytes: MIB, onReport: ({ kind }) => assert.fail(kind) });
  context.after(() => new Promise<void>((done) => reserve.close(done)));
  await completeReserve(directory, process.pid);
  place.run(FILL);
  const choice = chooseEngine("disk", join(directory, "engine"));
  assert.ok(choice.kind === "durable");
  const map = retryingFiles(choice.files, reserve).open(1);
  context.after(() => map.close());
  const write = (key: number): Promise<Error | undefined> =>
    new Promise((done) => map.write([[Buffer.of(key), Buffer.alloc(8 * MIB)]], done));
  map.writeSync([[Buffer.of(1), Buffer.alloc(8 * MIB)]], false);
  assert.equal(await write(2), undefined);
  assert.ok((await write(3)) instanceof Error);
  assert.deepEqual(
    [1, 2, 3].map((key) => map.get(Buffer.of(key))?.length),
    [8 * MIB, 8 * MIB, undefined],
  );
});

const FAILING_HALVES = [
  { operation: "write", mount: "mount -t tmpfs -o size=8m none disk" },
  // A thin device: the file system takes the write, and its flush finds no space.
  {
    operation: "sync",
    mount: `mount -t tmpfs -o size=8m none lower; truncate -s 200M lower/image
      mkfs.ext4 -O ^has_journal lower/image; mount -o loop lower/image disk`,
  },
] as const;

for (const { operation, mount } of FAILING_HALVES) {
  test(`a durable write tells that its ${operation} has found no space`, async (context) => {
    const place = mounted(context, mount);
    if (place === undefined) return;
    const file = new NodeFileSystem().openSync(join(place.disk, "log"), {
      access: "create",
      durable: true,
    });
    context.after(() => file.closeSync());
    const bytes = Buffer.alloc(16 * MIB, 1);
    const error = await new Promise((done) => file.write(bytes, 0, done));
    assert.ok(error instanceof FileSystemError);
    assert.deepEqual([error.operation, error.errno], [operation, "ENOSPC"]);
    assert.throws(() => file.writeSync(bytes, bytes.length), { operation, errno: "ENOSPC" });
  });
}

/** A node on real file systems that run out of space, inodes or quota. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { test } from "node:test";
import { chooseEngine } from "../../../server/kv/1-store/engines/choose-engine.ts";
import { retryingFiles } from "../../../server/kv/1-store/engines/retrying-files.ts";
import { SystemClock } from "../../../server/platform/clock.ts";
import { MIB } from "../../../server/platform/limits.ts";
import { FileSystemError, NodeFileSystem, WriteReserve } from "../../../storage/index.ts";
import { ask, PATIENCE_MS, STEADY_LEADER, startCluster } from "../support/cluster-process.ts";
import {
  BTRFS,
  completeReserve,
  FILL,
  mounted,
  type Shortage,
  tryShortage,
  waitFor,
} from "../support/shortages.ts";

/** No XFS is smaller, so most of it is taken in advance. */
const XFS = `truncate -s 300M image; mkfs.xfs image; mount -o loop image disk
  fallocate -l 140M disk/ballast`;
const EXT4 = "truncate -s 80M image; mkfs.ext4 image; mount -o loop image disk";
const COPY = "cp -a --reflink=always disk/node1 disk/copy";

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

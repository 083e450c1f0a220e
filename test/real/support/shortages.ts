/** Runs a node on a real file system, and lets that run out of space, inodes or quota. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { clusterResponseSchema } from "../../../clients/contract/insight-contract.ts";
import { MIB } from "../../../server/platform/limits.ts";
import { ask, PATIENCE_MS, startCluster, until } from "./cluster-process.ts";

export const BTRFS = "truncate -s 160M image; mkfs.btrfs image";
export const FILL =
  "for n in 1M 4k 4k; do ! dd if=/dev/urandom bs=$n >>disk/other; sync -f disk; done";

/** The scripts run in a folder with the mount points `disk` and `lower`. */
export interface Shortage {
  readonly name: string;
  readonly mount: string;
  readonly whileStopped?: string;
  readonly whileRunning?: string;
  readonly fill?: string;
  readonly lacks?: string;
  readonly valueBytes?: number;
  readonly reserveFiles?: number;
}

interface Mounted {
  readonly disk: string;
  readonly run: (script: string) => void;
}

/** Skips the test, and returns undefined, if the script cannot mount its disk. */
export function mounted(context: TestContext, mount: string): Mounted | undefined {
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

export function waitFor(what: string, holds: () => boolean | Promise<boolean>): Promise<true> {
  return until({ what, limitMs: PATIENCE_MS }, async () => (await holds()) || undefined);
}

/** Counts the unlinked files, too. */
export function completeReserve(
  directory: string,
  pid: number | undefined,
  files = 22,
): Promise<true> {
  return waitFor(`the reserve has ${files} files`, () => {
    const named = readdirSync(directory).filter((name) => /^write-reserve-\d+$/u.test(name));
    const { stdout } = spawnSync("ls", ["-l", `/proc/${pid}/fd`], { encoding: "utf8" });
    const unlinked = stdout.match(/write-reserve-\d+ \(deleted\)/gu) ?? [];
    return named.length + unlinked.length === files;
  });
}

export async function tryShortage(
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

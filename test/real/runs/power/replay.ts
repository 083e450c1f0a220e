/**
 * Sets the disk back to moments of a recording. The guest's kernel mounts it, and a node on the
 * host starts with a copy of the files, which is much faster than in an emulated guest.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { SeededRandom } from "../../../../raft/random.ts";
import { call, readState } from "./calls.ts";
import { loseAll, randomLoss } from "./disk.ts";
import { BACKUP_PATH, type Backup, type LiveNode } from "./live-node.ts";
import { chooseMoments, phaseAt } from "./moments.ts";
import { type Engine, withHostNode } from "./node.ts";
import type { Rig } from "./rig.ts";
import { pack, unpack, unplug, type Volume } from "./volume.ts";

export interface Recording {
  readonly rig: Rig;
  readonly volume: Volume;
  readonly engine: Engine;
  /** It has ended. */
  readonly node: LiveNode;
  readonly backup?: Backup | undefined;
}

export interface Replayed {
  readonly cuts: number;
  /** Each names a cut, and has what went wrong as its cause. */
  readonly failures: readonly Error[];
}

export async function replay(
  recording: Recording,
  count: number,
  random: SeededRandom,
): Promise<Replayed> {
  const { volume, node, backup } = recording;
  const { drive, fileSystem } = volume;
  const recorded = await unplug(volume);
  const cuts = chooseMoments(recorded.windows, node.phases, count, random).map((at) => {
    return { at, loss: randomLoss(random, fileSystem.sectorBytes) };
  });
  if (backup !== undefined) cuts.push({ at: backup.doneAt, loss: loseAll });
  const failures: Error[] = [];
  for (const { at, loss } of cuts) {
    drive.disk = recorded.afterCut(at, loss);
    await checkDisk(recording, at).catch((cause) => {
      failures.push(new Error(`a cut in window ${at} (${phaseAt(node.phases, at)})`, { cause }));
    });
  }
  return { cuts: cuts.length, failures };
}

async function checkDisk(recording: Recording, at: number): Promise<void> {
  const { rig, volume, engine, node, backup } = recording;
  const folder = join(rig.home, "files");
  await pack(volume);
  await unpack(volume, folder);
  // A node would wait ten seconds for this lock. The parts with systemd and Docker cover that.
  rmSync(join(folder, "data/lock"), { recursive: true, force: true });
  try {
    if (backup !== undefined) checkBackup(join(folder, BACKUP_PATH), backup, at);
    await withHostNode(rig, engine, join(folder, "data"), async (url) => {
      node.writers.ledger.judge(await readState(url), at);
      await call(`${url}/v1/kv/after`, "PUT", "the cut");
    });
  } catch (error) {
    // A seed does not repeat the timing, so only these files can show the failure again.
    await unpack(volume, join(rig.home, `failed-${engine}-${at}`));
    throw error;
  }
}

/** A backup is there once its command has returned, and never in part. */
function checkBackup(path: string, { doneAt, sha256 }: Backup, at: number): void {
  if (at < doneAt && !existsSync(path)) return;
  const found = createHash("sha256").update(readFileSync(path)).digest("hex");
  assert.equal(found, sha256, "the backup is not the one that was written");
}

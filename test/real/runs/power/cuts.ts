/** The parts that cut the power of one engine on one file system, and the control without fsync. */
import type { SeededRandom } from "../../../../raft/random.ts";
import { shortenHistory } from "./calls.ts";
import { LostWritesError } from "./ledger.ts";
import { LiveNode } from "./live-node.ts";
import { type Engine, serverCommand } from "./node.ts";
import { replay } from "./replay.ts";
import type { Rig } from "./rig.ts";
import { type Bench, EXT4, type FileSystem, newVolume } from "./volume.ts";

/** A fault comes after this many writes, or up to twice as many. */
const WRITES = 25;
const CONTROL_CUTS = 5;

export interface Trial {
  readonly rig: Rig;
  readonly bench: Bench;
  readonly random: SeededRandom;
  /** About how many cuts are replayed. */
  readonly cuts: number;
}

/** Returns a line with the counts, and throws if anything was lost. */
export async function tryCuts(trial: Trial, system: FileSystem, engine: Engine): Promise<string> {
  const { rig, bench, random } = trial;
  const volume = await newVolume(bench, system);
  const node = new LiveNode(volume, `raft-kv ${serverCommand(rig, engine)}`, random);
  await node.start("first start");
  await shortenHistory(bench.guest.url);
  // Each start of a program is slow, so one engine gets the kill, and the other the backup.
  if (engine === "disk") {
    await node.killAfter(WRITES);
    await node.start("start after a kill");
  }
  const backup = engine === "memory" ? await node.backUp() : undefined;
  await node.cutPowerAfter(WRITES);
  await node.start("start after a cut");
  await node.stopAfter(WRITES);
  const counts = `${node.writers.ledger.acknowledged} writes, ${bench.drive.disk.now} flushes`;
  const recording = { rig, volume, engine, node, backup };
  const { cuts, failures } = await replay(recording, trial.cuts, random);
  if (failures.length > 0) throw new AggregateError(failures, `${failures.length} cuts failed`);
  return `${counts}, 1 live and ${cuts} replayed cuts`;
}

/** Throws unless the same replay finds lost writes at a node whose fsync does nothing. */
export async function tryWithoutFsync({ rig, bench, random }: Trial): Promise<string> {
  const engine = "memory";
  const volume = await newVolume(bench, EXT4);
  const node = new LiveNode(volume, `eatmydata raft-kv ${serverCommand(rig, engine)}`, random);
  await node.start("first start");
  // With half of its files, the node would refuse to start, and never get to show lost writes.
  await bench.guest.run("mount -o remount,commit=600 /mnt; sync");
  await node.killAfter(WRITES);
  const { cuts, failures } = await replay({ rig, volume, engine, node }, CONTROL_CUTS, random);
  const loss = failures.map(({ cause }) => cause).find((each) => each instanceof LostWritesError);
  if (loss === undefined) throw new AggregateError(failures, "no loss was found");
  return `without fsync, ${failures.length} of ${cuts} cuts fail: ${loss.message}`;
}

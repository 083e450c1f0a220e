/** Cuts the power of a virtual machine under a node. docs/design/testing.md has the method. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { count, list, oneOf, program, seed, text } from "../../../loadtest/options.ts";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { SeededRandom } from "../../../raft/random.ts";
import { serverScript } from "../support/cluster-process.ts";
import { tryImage } from "./power/container.ts";
import { type Trial, tryCuts, tryWithoutFsync } from "./power/cuts.ts";
import { allEnded, build, type Rig } from "./power/rig.ts";
import { tryUnit } from "./power/unit.ts";
import { type Bench, BTRFS, EXT4, withBench, XFS } from "./power/volume.ts";
import { machineLine } from "./this-machine.ts";

/** They share the control's guest, since qemu needs long to translate a program at first. */
const DISK_PARTS: Readonly<Record<string, (trial: Trial) => Promise<string>>> = {
  "ext4-memory": (trial) => tryCuts(trial, EXT4, "memory"),
  "ext4-disk": (trial) => tryCuts(trial, EXT4, "disk"),
  "xfs-memory": (trial) => tryCuts(trial, XFS, "memory"),
  "xfs-disk": (trial) => tryCuts(trial, XFS, "disk"),
  "btrfs-memory": (trial) => tryCuts(trial, BTRFS, "memory"),
  "btrfs-disk": (trial) => tryCuts(trial, BTRFS, "disk"),
};
const SERVICE_PARTS = { systemd: tryUnit, image: tryImage } as const;
const NAMES = ["control", ...Object.keys(DISK_PARTS), ...Object.keys(SERVICE_PARTS)];

/** Two guests run at the same time, each with its own ports. */
async function newRigs(port: number | undefined): Promise<readonly [Rig, Rig]> {
  const ports = port === undefined ? await freePorts(8) : [];
  const portAt = (at: number): number => ports[at] ?? (port ?? 0) + at;
  const home = mkdtempSync(join(tmpdir(), "raft-kv-power-"));
  const rigFrom = (at: number): Rig => ({
    home,
    shellPort: portAt(at),
    guestPort: portAt(at + 1),
    hostPort: portAt(at + 2),
    peerPort: portAt(at + 3),
  });
  return [rigFrom(0), rigFrom(4)];
}

/** Prints the counts of each part. The control runs first. A guest ends at its first failure. */
async function runParts(
  [rig, serviceRig]: readonly [Rig, Rig],
  parts: readonly string[],
  seed: number,
  cuts: number,
): Promise<void> {
  const run = async (name: string, part: (random: SeededRandom) => Promise<string>) => {
    if (!parts.includes(name)) return;
    const startedAt = process.uptime();
    const counts = await part(new SeededRandom(seed + NAMES.indexOf(name))).catch((cause) => {
      throw new Error(`broken with --seed ${seed} --parts ${name}`, { cause });
    });
    const seconds = (process.uptime() - startedAt).toFixed(0);
    console.log(`${name.padEnd(13)}${seconds.padStart(4)} s  ${counts}`);
  };
  const runDisks = async (bench: Bench): Promise<void> => {
    for (const [name, part] of Object.entries(DISK_PARTS)) {
      await run(name, (random) => part({ rig, bench, random, cuts }));
    }
  };
  const runServices = async (): Promise<void> => {
    for (const [name, part] of Object.entries(SERVICE_PARTS)) {
      await run(name, (random) => part(serviceRig, random));
    }
  };
  if (parts.every((name) => name in SERVICE_PARTS)) return runServices();
  await withBench(rig, async (bench) => {
    await run("control", (random) => tryWithoutFsync({ rig, bench, random, cuts }));
    await allEnded([runServices(), runDisks(bench)]);
  });
}

export const RUN = program({
  details:
    "Ends with code 1 when a write is lost, a node does not start, or the control finds no " +
    "loss at a node without fsync. Needs root on x86-64, qemu, mmdebstrap and buildah, which " +
    "`.ci/run power` installs. A seed repeats the draws, but not the timing of the guest.",
  options: {
    parts: list(`some of ${NAMES.join(", ")}`, oneOf(NAMES)),
    cuts: count("about how many cuts are replayed for each file system and engine", 15),
    seed: seed(),
    mirror: text("URL", "the mirror of Debian for the first build of the guest (that of apt)"),
    port: count("the first of eight ports (free ones)"),
  },
  run: async ({ parts = NAMES, cuts, seed, mirror, port }) => {
    console.log(`power: seed ${seed}, Node.js ${process.version}`);
    serverScript();
    const rigs = await newRigs(port);
    const [rig] = rigs;
    const remove = (): void => rmSync(rig.home, { recursive: true, force: true, maxRetries: 5 });
    process.once("exit", remove);
    await build(rig, parts.includes("image"), mirror);
    console.log(`built after ${process.uptime().toFixed(0)} s`);
    try {
      await runParts(rigs, parts, seed, cuts);
    } catch (error) {
      process.off("exit", remove);
      console.error(`${inspect(error, { depth: 5 })}\nthe files stay in ${rig.home}`);
      return 1;
    }
    console.log(`nothing was lost; ${process.uptime().toFixed(0)} s; ${machineLine()}`);
    return 0;
  },
});

/**
 * The environment of a run: real processes, the network between them, and the disks of some. This
 * file creates and removes it. The faults decide what happens in it.
 *
 * - Only processes that were started here ever get signals.
 * - A node that ends unexpectedly is an error (`Cluster.assertAlive`).
 */
import { appendFileSync, cpSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { SeededRandom } from "../../../../raft/index.ts";
import { type Cluster, startCluster } from "../../support/cluster-process.ts";
import { PeerNetwork } from "../../support/proxy/peer-network.ts";
import { buildNextVersion } from "../../support/upgrade/next-version.ts";
import { RamDisk } from "./ram-disk.ts";

export interface World {
  readonly cluster: Cluster;
  readonly network: PeerNetwork;
  /** The disks that can be filled, by node. */
  readonly smallDisks: ReadonlyMap<number, RamDisk>;
  /** The flags with which the nodes were started. */
  readonly flags: readonly string[];
  /** The path of the next version's script. */
  readonly nextBuild: string;
  /** Returns how many log lines of the nodes contain this text. */
  linesWith(text: string): number;
  /** Ends everything, but keeps the data. Data on small disks is copied. */
  close(): Promise<void>;
}

export interface WorldOptions {
  readonly nodes: number;
  readonly random: SeededRandom;
  /** The directory for data and logs. */
  readonly directory: string;
  /** Whether to use a tmpfs for a minority of the nodes, if that is permitted. */
  readonly wantsSmallDisks: boolean;
  /** Whether the log needs room for commands of several megabytes. */
  readonly hasLargeCommands?: boolean;
}

/** The log texts that are counted, so that faults can check whether they had an effect. */
const REMARKS = ["the disk is full: refusing writes"];
const SMALL_DISK_MEBIBYTES = 48;
const ROOMIER_DISK_MEBIBYTES = 256;

export async function createWorld(options: WorldOptions): Promise<World> {
  const { nodes, random, directory } = options;
  mkdirSync(directory, { recursive: true });
  const data = join(directory, "data");
  // A history must begin with an empty store.
  if (existsSync(data)) throw new Error(`${data} is there already`);
  const smallDisks = mountSmallDisks(options, data);
  const nextBuild = await buildNextVersion(join(directory, "next"));
  const network = new PeerNetwork();
  const flags = drawFlags(random);
  const heard = new Map(REMARKS.map((text) => [text, 0]));
  const onLine = (id: number, line: string): void => {
    appendFileSync(join(directory, `node${id}.log`), `${line}\n`);
    for (const [text, count] of heard) if (line.includes(text)) heard.set(text, count + 1);
  };
  const standBefore = (id: number, listen: string, port: number): Promise<string> =>
    network.standBefore(id, listen, port);
  const cluster = await startCluster({
    nodes,
    flags,
    directory: data,
    standBefore,
    onLine,
    etcd: true,
  });
  const close = async (): Promise<void> => {
    await cluster.endAll("SIGKILL");
    network.close();
    for (const [id, disk] of smallDisks) {
      if (!disk.isMounted) continue;
      const filter = (path: string): boolean => !path.endsWith(".sock");
      cpSync(disk.path, join(directory, `node${id}-data`), { recursive: true, filter });
      disk.unmount();
    }
  };
  const linesWith = (text: string): number => heard.get(text) ?? 0;
  return { cluster, network, smallDisks, flags, nextBuild, linesWith, close };
}

/** Chooses small files and frequent snapshots, so that rare events happen every second. */
function drawFlags(random: SeededRandom): readonly string[] {
  const pick = (values: readonly number[]): string => String(values[random.below(values.length)]);
  return [
    "--segment-bytes",
    pick([64, 128, 512].map((kibibytes) => kibibytes * 1024)),
    "--snapshot-every-entries",
    pick([200, 1000, 5000]),
    "--log-tail-entries",
    pick([0, 50, 1000]),
  ];
}

function mountSmallDisks(
  { nodes, random, wantsSmallDisks, hasLargeCommands }: WorldOptions,
  data: string,
): ReadonlyMap<number, RamDisk> {
  const disks = new Map<number, RamDisk>();
  const count = Math.floor((nodes - 1) / 2);
  const first = random.below(nodes);
  const mebibytes = hasLargeCommands === true ? ROOMIER_DISK_MEBIBYTES : SMALL_DISK_MEBIBYTES;
  for (let index = 0; wantsSmallDisks && index < count; index += 1) {
    const id = ((first + index) % nodes) + 1;
    const disk = RamDisk.mount(join(data, `node${id}`), mebibytes);
    if (disk !== undefined) disks.set(id, disk);
  }
  return disks;
}

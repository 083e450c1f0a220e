/** A guest with a file system on the recording disk, and a second disk that carries files. */
import { mkdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Disk } from "./disk.ts";
import { Drive } from "./drive.ts";
import { type Guest, withGuest } from "./guest.ts";
import { onHost, type Rig } from "./rig.ts";

export interface FileSystem {
  readonly mkfs: string;
  readonly mount: string;
  /** The disk writes this much whole or not at all. */
  readonly sectorBytes: number;
}

export const EXT4: FileSystem = {
  mkfs: "mkfs.ext4 -J size=16",
  // The kernel would otherwise fill the history with zeros for its tables of inodes.
  mount: "mount -t ext4 -o noinit_itable",
  sectorBytes: 512,
};
/** XFS may not mount once a block of its metadata is torn, which has 4 KiB. */
export const XFS: FileSystem = { mkfs: "mkfs.xfs", mount: "mount -t xfs", sectorBytes: 4096 };
/** btrfs does not survive a torn superblock, which has 4 KiB. */
export const BTRFS: FileSystem = {
  mkfs: "mkfs.btrfs",
  // The kernel refuses a disk that is older than the one that it remembers.
  mount: "modprobe btrfs && btrfs device scan --forget && mount -t btrfs",
  sectorBytes: 4096,
};

const CARRIER_BYTES = 2 ** 30;

export interface Bench {
  readonly guest: Guest;
  readonly drive: Drive;
  /** The file behind /dev/vdb. */
  readonly carrier: string;
}

export interface Volume extends Bench {
  readonly fileSystem: FileSystem;
}

export async function withBench(rig: Rig, use: (bench: Bench) => Promise<void>): Promise<void> {
  const carrier = join(rig.home, "carrier");
  writeFileSync(carrier, "");
  truncateSync(carrier, CARRIER_BYTES);
  const drive = new Drive();
  await drive.listen(join(rig.home, "nbd"));
  const disks = ["nbd+unix:///?socket=nbd", carrier];
  try {
    await withGuest(rig, { init: "shell", disks }, (guest) => use({ guest, drive, carrier }));
  } finally {
    drive.close();
  }
}

/** Mounts a new file system on a new disk at the guest's /mnt. */
export async function newVolume(bench: Bench, fileSystem: FileSystem): Promise<Volume> {
  bench.drive.disk = new Disk();
  await bench.guest.run(`blockdev --flushbufs /dev/vda; ${fileSystem.mkfs} -q /dev/vda
    ${mountScript(fileSystem)}; sync`);
  return { ...bench, fileSystem };
}

/** Only the kernel's log says why a mount has failed. */
export function mountScript({ mount }: FileSystem): string {
  return `blockdev --flushbufs /dev/vda; ${mount} /dev/vda /mnt || { dmesg | tail -n 30; false; }`;
}

/** Returns the disk without the kernel's page cache, which the unmount writes to a copy. */
export async function unplug({ guest, drive }: Bench): Promise<Disk> {
  const { disk } = drive;
  drive.disk = disk.afterCut(disk.now, (window) => window);
  await guest.run("umount /mnt");
  return disk;
}

/** Mounts the disk, which recovers its file system, and packs its files for `unpack`. */
export async function pack({ guest, fileSystem }: Volume): Promise<void> {
  // The reserve has no data, and its copy would take most of the time.
  await guest.run(`${mountScript(fileSystem)}; trap 'umount /mnt' EXIT
    tar -b 512 -cf /dev/vdb -C /mnt --exclude='write-reserve-*' .`);
}

export async function unpack({ carrier }: Volume, folder: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  await onHost("tar", "-xf", carrier, "-C", folder);
}

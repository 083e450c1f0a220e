/**
 * Damages durable bytes: bits flip, files are lost or truncated, a misdirected write replaces other
 * data, or a read fails.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { type DiskFile, SECTOR_BYTES } from "../../../../storage/testing/simulated-disk.ts";
import { pick, pickAny } from "../environment/chance.ts";
import { DIRECTORY, type Drive } from "../environment/drive.ts";
import type { IntactFiles } from "./intact-files.ts";

export const DAMAGE_KINDS = [
  "bit-rot",
  "lost-file",
  "truncated-file",
  "misdirected-write",
  "read-error",
] as const;

export type DamageKind = (typeof DAMAGE_KINDS)[number];

interface Victim {
  readonly name: string;
  readonly file: DiskFile;
}

/** Returns a description of the damage, or undefined if there is no such data. */
export function damageDisk(
  kind: DamageKind,
  drive: Drive,
  random: SeededRandom,
  intact: IntactFiles,
): string | undefined {
  const segments = filesOf(drive, "wal-", ".log");
  const snapshots = filesOf(drive, "snapshot-", ".snap");
  const victim = pickAny(random, random.below(3) === 0 ? snapshots : segments);
  if (victim === undefined) return undefined;
  const { name, file } = victim;
  const sector = pickAny(random, writtenSectors(file));
  if (sector === undefined) return undefined;
  if (kind !== "misdirected-write") intact.keep(name, file, random);
  switch (kind) {
    case "bit-rot": {
      const bit = sector * 8 + random.below(SECTOR_BYTES * 8);
      file.flipBit(bit);
      return `bit ${bit} of ${name} flipped`;
    }
    case "lost-file":
      drive.directory(DIRECTORY).lose(name);
      return `${name} lost`;
    case "truncated-file": {
      const length = pick(random, [sector, sector + random.below(SECTOR_BYTES)]);
      file.rot(file.current.subarray(0, length));
      return `${name} cut to ${length} bytes`;
    }
    case "misdirected-write": {
      const astray = misdirect(segments, random, intact);
      return astray === undefined ? undefined : `a sector of ${astray} written over`;
    }
    case "read-error":
      file.spoil(sector, SECTOR_BYTES);
      return `${name} unreadable at ${sector}`;
  }
}

/** Deletes the log and the state, but not the identity, the term and the vote. */
export function loseAllData(drive: Drive): string | undefined {
  const victims = [...filesOf(drive, "wal-", ".log"), ...filesOf(drive, "snapshot-", ".snap")];
  for (const { name } of victims) drive.directory(DIRECTORY).lose(name);
  return victims.length === 0 ? undefined : `${victims.length} files lost`;
}

/**
 * The newest segment is excluded: a sector that missed its last write looks like a torn write
 * there, and only later writes would show the difference.
 */
function misdirect(
  segments: readonly Victim[],
  random: SeededRandom,
  intact: IntactFiles,
): string | undefined {
  const target = pickAny(random, segments.slice(0, -2));
  const source = pickAny(random, segments);
  if (target === undefined || source === undefined) return undefined;
  const to = pickAny(random, writtenSectors(target.file));
  const from = pickAny(random, writtenSectors(source.file));
  if (to === undefined || from === undefined) return undefined;
  if (target === source && to === from) return undefined;
  intact.keep(target.name, target.file, random);
  const bytes = Buffer.from(target.file.current);
  source.file.current.copy(bytes, to, from, from + SECTOR_BYTES);
  target.file.rot(bytes);
  return target.name;
}

/** Returns the files from the oldest to the newest. */
export function filesOf(drive: Drive, prefix: string, suffix: string): readonly Victim[] {
  if (!drive.hasDirectory(DIRECTORY)) return [];
  return [...drive.directory(DIRECTORY).names]
    .filter(([name]) => name.startsWith(prefix) && name.endsWith(suffix))
    .map(([name, file]) => ({ name, file }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A segment that is being prepared is a temporary file, too, but comes after all others. */
export function hasSpareSegment(drive: Drive): boolean {
  const [oldest, ...later] = filesOf(drive, "wal-", "");
  return later.length > 0 && oldest?.name.endsWith(".tmp") === true;
}

const ZEROS = Buffer.alloc(SECTOR_BYTES);

function writtenSectors({ current }: DiskFile): readonly number[] {
  const sectors: number[] = [];
  for (let at = 0; at + SECTOR_BYTES <= current.length; at += SECTOR_BYTES) {
    if (!current.subarray(at, at + SECTOR_BYTES).equals(ZEROS)) sectors.push(at);
  }
  return sectors;
}

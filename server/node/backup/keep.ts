/**
 * `backup --keep`: removes a cluster's old backups, and nothing that may be the last of another's
 * data. A name without a mark may be that of any cluster whose id begins alike, so the backup
 * itself is asked then.
 *
 * A cluster has the id of a lost one if all founders lost their disks and began anew, or restored
 * the same backup again. So two kinds of backups stay:
 *
 * - those ahead of the newest one, which its log cannot contain;
 * - the last one of a lost cluster and the first one after it, which show the difference even when
 *   the new cluster has overtaken the lost one.
 */
import { CorruptionError, UnsupportedFormatError } from "../../../storage/index.ts";
import type { Archive } from "../../kv/5-machine/snapshot/archive.ts";
import { piecesOf } from "./journal.ts";
import { type BackupName, backupsIn, isNamedFor } from "./names.ts";
import type { Place } from "./place.ts";
import { readDescription } from "./restore.ts";

/** The fields of a backup that distinguish two clusters with the same id. */
export type Founding = Pick<Archive, "cluster" | "index" | "clusterTime">;

export async function keepNewest(
  place: Place,
  count: number,
  newest: Founding,
): Promise<readonly string[]> {
  const own = await backupsOf(place, newest.cluster);
  const old = own.slice(0, Math.max(0, own.length - count));
  const removed: string[] = [];
  let previous: Archive | undefined;
  let archive = await archiveAt(place, old[0]);
  for (const [at, { name }] of old.entries()) {
    const next = await archiveAt(place, own[at + 1]);
    const isKept =
      isAhead(archive, newest) || isNewFounding(previous, archive) || isNewFounding(archive, next);
    previous = archive;
    archive = next;
    if (isKept) continue;
    await place.remove(name);
    removed.push(name);
  }
  const oldest = own.find(({ name }) => !removed.includes(name));
  if (removed.length > 0 && oldest !== undefined) await trimJournal(place, newest, oldest);
  return removed.map((name) => place.addressOf(name));
}

/**
 * Rejects if there are backups of an earlier cluster with the same id: the journal may be that
 * cluster's, whose entries have the same indexes. The error names the last such backup.
 */
export async function checkFounding(place: Place, backup: Founding, advice: string): Promise<void> {
  const until: Founding[] = [backup];
  const names = new Map<Founding, string>();
  for (const { name } of await backupsOf(place, backup.cluster)) {
    const other = await descriptionOf(place, name);
    if (other === undefined || other.clusterTime > backup.clusterTime) continue;
    until.push(other);
    names.set(other, name);
  }
  for (const [other, name] of [...names].toReversed()) {
    if (!until.some((later) => isNewFounding(other, later))) continue;
    throw new Error(
      `${place.addressOf(name)} belongs to an earlier cluster that was bootstrapped with the same settings. ${advice}`,
    );
  }
}

/** Rejects if the newest backup is behind another: that of an empty cluster, or a stale one. */
export async function checkRevision(place: Place, newest: Archive, advice: string): Promise<void> {
  for (const { name } of backupsIn(await place.list()).toReversed()) {
    if (((await descriptionOf(place, name))?.revision ?? 0) <= newest.revision) continue;
    const found = `${place.addressOf(name)} has a higher revision than the newest backup`;
    throw new Error(`${found}. ${advice}`);
  }
}

/** Whether one log cannot contain both: its time begins with the clock, and never goes back. */
function isNewFounding(one: Founding | undefined, later: Founding | undefined): boolean {
  if (one === undefined || later === undefined) return false;
  return one.index > later.index && one.clusterTime < later.clusterTime;
}

function isAhead(one: Founding | undefined, newest: Founding): boolean {
  if (one === undefined) return false;
  return one.index > newest.index || one.clusterTime > newest.clusterTime;
}

/** Returns the backups, oldest first. */
async function backupsOf(place: Place, cluster: string): Promise<readonly BackupName[]> {
  const own: BackupName[] = [];
  for (const backup of backupsIn(await place.list())) {
    const isOwn =
      isNamedFor(backup, cluster) ?? (await descriptionOf(place, backup.name))?.cluster === cluster;
    if (isOwn) own.push(backup);
  }
  return own;
}

async function archiveAt(
  place: Place,
  backup: BackupName | undefined,
): Promise<Archive | undefined> {
  return backup && (await descriptionOf(place, backup.name));
}

/** Returns undefined if the backup cannot be restored by this version. */
async function descriptionOf(place: Place, name: string): Promise<Archive | undefined> {
  try {
    return await readDescription(place.addressOf(name));
  } catch (error) {
    if (error instanceof CorruptionError || error instanceof UnsupportedFormatError) {
      return undefined;
    }
    throw error;
  }
}

/** Removes the journal files that do not continue any remaining backup. */
async function trimJournal(
  place: Place,
  { cluster }: Founding,
  { name: oldest }: BackupName,
): Promise<void> {
  const description = await descriptionOf(place, oldest);
  if (description === undefined) return;
  const pieces = piecesOf(cluster, await place.list());
  for (const [at, { name }] of pieces.entries()) {
    const next = pieces[at + 1];
    if (next === undefined || next.after > description.index) break;
    await place.remove(name);
  }
}

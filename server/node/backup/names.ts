/**
 * The names of backups. The time comes before the parts that distinguish clusters, so that names
 * sort like backups.
 *
 * Clusters with the same settings, or from the same backup, have ids with the same beginning. So a
 * name contains a hash of the whole id.
 */
import { createHash } from "node:crypto";
import type { Archive } from "../../kv/5-machine/snapshot/archive.ts";

export const NAME_PREFIX = "raft-kv-";
const DIGITS = 8;
/** Before 0.2.0 there was no hash. */
const BACKUP = /^raft-kv-(.{1,8})-(\d{8}T\d{6}Z)(?:-([\da-f]{8}))?\.backup$/u;

export interface BackupName {
  readonly name: string;
  /** The first digits of the cluster id. */
  readonly digits: string;
  readonly time: string;
  readonly mark: string | undefined;
}

/** `raft-kv-5d41402a-20260131T120000Z-0badc0de.backup` */
export function backupName({ cluster, time }: Pick<Archive, "cluster" | "time">): string {
  const when = time.replace(/\.\d+/u, "").replaceAll(/[-:]/gu, "");
  return `${namePrefix(cluster)}${when}-${clusterMark(cluster)}.backup`;
}

export function namePrefix(cluster: string): string {
  return `${NAME_PREFIX}${cluster.slice(0, DIGITS)}-`;
}

export function clusterMark(cluster: string): string {
  return createHash("sha256").update(cluster).digest("hex").slice(0, DIGITS);
}

/** Whether the backup belongs to this cluster; undefined if only its content can tell. */
export function isNamedFor({ digits, mark }: BackupName, cluster: string): boolean | undefined {
  if (mark !== undefined) return mark === clusterMark(cluster);
  return cluster.slice(0, DIGITS) === digits ? undefined : false;
}

/** Returns the backups among these names, oldest first. */
export function backupsIn(names: readonly string[]): readonly BackupName[] {
  const found = names.flatMap((name) => {
    const [, digits = "", time = "", mark] = BACKUP.exec(name) ?? [];
    return time === "" ? [] : [{ name, digits, time, mark }];
  });
  return found.sort((one, other) => (one.time < other.time ? -1 : 1));
}

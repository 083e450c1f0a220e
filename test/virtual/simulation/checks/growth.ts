/**
 * Checks that nothing in a node grows without bound. Some limits always apply, and are checked
 * during the faults. The others apply when there are no more requests, and have a moment of calm to
 * be reached.
 *
 * The limits for files and entries follow from the snapshot policy, not from the writes of a run,
 * so they are the same for a run that is ten times as long.
 */
import { PROCESSES_MAX } from "../../../../server/replica/requests/forward-intake.ts";
import type { DiskFile } from "../../../../storage/testing/simulated-disk.ts";
import type { Cluster } from "../cluster.ts";
import { DIRECTORY } from "../environment/drive.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { Process } from "../node/node-parts.ts";
import { promised } from "./violation.ts";

type Files = ReadonlyMap<string, DiskFile>;

const LOOK_MS = 500;
/**
 * The replica's tick, the retry for a full disk, short-lived timers, and one for each client's
 * watch.
 */
const TIMERS_MAX = 20;
/**
 * Two snapshots are kept. Each crash between naming a new one and deleting an old one may leave
 * another.
 */
const SNAPSHOTS_MAX = 6;
/** A snapshot that is being saved, received ones, and a segment that is being created. */
const TEMPORARIES_MAX = 6;
/** One segment is created in advance, and one is kept for reuse. */
const SPARE_SEGMENTS = 2;
/** The size of the entries at which the next snapshot is due, relative to the last snapshot. */
const ENTRIES_SHARE = 2;
const MISSED_TURNS = 2;
/** The maximum size of a snapshot's description, with all members. */
const DESCRIPTION_BYTES_MAX = 8 * 1024;
/**
 * The size of a record without its key and value. The constants below are for a session without its
 * answers, and for an answer.
 */
const RECORD_BYTES_MAX = 80;
/** From this feature level on, a snapshot has all versions that can still be read. */
const HISTORY_LEVEL = 3;
const SESSION_BYTES_MAX = 128;
const ANSWER_BYTES_MAX = 64;
/** The number of segments without entries, which elections and marks fill between two snapshots. */
const IDLE_SEGMENTS_MAX = 8;

/** Checks the limits repeatedly, as long as events run. */
export function watchGrowth(cluster: Cluster): void {
  cluster.scheduler.after(LOOK_MS, () => {
    for (const node of cluster.nodes) {
      const what = growsAnyTime(cluster, node);
      promised("growth", what === undefined, () => `node ${node.id} keeps ${what}`);
    }
    watchGrowth(cluster);
  });
}

/** Returns what exceeds a limit that always applies. */
function growsAnyTime(cluster: Cluster, { process, drive }: SimulatedNode): string | undefined {
  if (process === undefined) return undefined;
  const { sessionsMax } = cluster.shape.sessionLimits;
  const { sessionCount } = process.machine;
  if (sessionCount > sessionsMax) return `${sessionCount} sessions, at most ${sessionsMax}`;
  const { snapshotBytes } = process.storage.statistics;
  const snapshotBytesMax = heaviestSnapshot(cluster);
  if (snapshotBytes > snapshotBytesMax) {
    return `a snapshot of ${snapshotBytes} bytes, its state comes to ${snapshotBytesMax} at most`;
  }
  const { timers } = process.clock;
  // Each waiting request may have a timer.
  if (timers > TIMERS_MAX + cluster.owed) return `${timers} timers`;
  const { remembered } = process.replica.backlog;
  const rememberedMax = PROCESSES_MAX * cluster.nodes.length;
  if (remembered > rememberedMax) return `${remembered} processes that forwarded writes`;
  const names = [...drive.directory(DIRECTORY).names.keys()];
  const snapshots = snapshotIndexes(names).length;
  if (snapshots > SNAPSHOTS_MAX) return `${snapshots} snapshots`;
  // Each transfer that waits for a hanging disk keeps its file until the disk continues.
  if (drive.hungUntilMs + LOOK_MS > cluster.scheduler.nowMs) return undefined;
  const temporaries = temporariesOf(cluster.shape, names).length;
  return temporaries > TEMPORARIES_MAX ? `${temporaries} temporary files` : undefined;
}

/** Values count only once, because the answers that sessions remember are small. */
function heaviestSnapshot({ ledger, shape }: Cluster): number {
  const { heaviestBytes, keyCount, writtenBytes, versionCount, collectionBytes } =
    ledger.specification;
  const hasHistory = ledger.featureLevel >= HISTORY_LEVEL;
  const history = hasHistory ? writtenBytes + versionCount * RECORD_BYTES_MAX : 0;
  const { sessionsMax, windowMax } = shape.sessionLimits;
  const sessions = sessionsMax * (SESSION_BYTES_MAX + windowMax * ANSWER_BYTES_MAX);
  const records = heaviestBytes + keyCount * RECORD_BYTES_MAX + collectionBytes;
  return DESCRIPTION_BYTES_MAX + records + sessions + history + ledger.staging.heaviestBytes;
}

/** Returns requests that a member keeps although no client waits for their answer. */
export function whatWaits({ members }: Cluster): string | undefined {
  for (const { id, process } of members) {
    if (process === undefined) return `node ${id} is down`;
    const { writes, reads } = process.replica.backlog;
    if (writes > 0) return `node ${id} keeps ${writes} writes that nobody waits for`;
    if (reads > 0) return `node ${id} keeps ${reads} reads that nobody waits for`;
  }
  return undefined;
}

/** Returns what exceeds its limit on a node that has just started and has lost nothing since. */
export function whatIsTooMuch(cluster: Cluster): string | undefined {
  for (const node of cluster.members) {
    const { id, process } = node;
    if (process === undefined) return `node ${id} is down`;
    const files = node.drive.directory(DIRECTORY).names;
    const what =
      unfinishedWork(cluster, process) ??
      snapshotOverdue(cluster, process) ??
      oldEntries(cluster, process, files) ??
      tooManyFiles(cluster, process, [...files.keys()]);
    if (what !== undefined) return `node ${id} keeps ${what}`;
  }
  return undefined;
}

function unfinishedWork({ ledger }: Cluster, { replica, machine }: Process): string | undefined {
  const { flushes } = replica.backlog;
  if (flushes > 0) return `${flushes} flushes`;
  const inflight = replica.raft.progress.reduce((sum, peer) => sum + peer.inflight, 0);
  if (inflight > 0) return `${inflight} appends that are not acknowledged`;
  const { sessionCount } = machine;
  const right = ledger.sessionCount;
  return sessionCount === right ? undefined : `${sessionCount} sessions, not ${right}`;
}

/**
 * Implements the policy of server/replica/snapshots/snapshotter.ts for the entries since the last
 * snapshot.
 */
function snapshotOverdue({ shape, ledger }: Cluster, { storage, machine }: Process) {
  const { appliedIndex } = machine;
  const from = storage.snapshot?.metadata.index ?? 0;
  const entries = appliedIndex - from;
  const bytes = ledger.bytesBetween(from, appliedIndex);
  const isDue = entries >= shape.snapshots.everyEntries;
  const outweighsSnapshot = bytes >= ENTRIES_SHARE * storage.statistics.snapshotBytes;
  return isDue && outweighsSnapshot
    ? `${entries} entries of ${bytes} bytes behind the snapshot at ${from}`
    : undefined;
}

/**
 * Entries from before both snapshots, which no start needs. Compaction removes whole segments, and
 * a repair can create a segment of any size. Compaction may also be skipped once: if the node
 * crashes right after a snapshot, or if the current segment has not begun. The next compaction then
 * removes the rest.
 */
function oldEntries({ shape, ledger }: Cluster, { replica, storage }: Process, files: Files) {
  const { firstIndex } = replica.raft;
  const { everyEntries, retainedEntries } = shape.snapshots;
  const before = snapshotIndexes([...files.keys()]).at(-2) ?? 0;
  const through = before - retainedEntries;
  const bytes = ledger.bytesBetween(firstIndex - 1, through);
  const sizes = [...files].map(([name, { current }]) => (isSegment(name) ? current.length : 0));
  const missed = MISSED_TURNS * ENTRIES_SHARE * storage.statistics.snapshotBytes;
  const isMany = through - firstIndex >= MISSED_TURNS * everyEntries;
  return isMany && bytes > missed + Math.max(...sizes)
    ? `entries from ${firstIndex} on, ${bytes} bytes before the snapshot at ${before}`
    : undefined;
}

/** Every batch fills at least a page of a segment, and almost every batch has an entry. */
function tooManyFiles({ shape }: Cluster, process: Process, names: readonly string[]) {
  const { firstIndex, lastIndex } = process.replica.raft;
  const { segments } = process.storage.statistics;
  const entries = lastIndex - firstIndex + 1;
  const segmentsMax = entries + shape.snapshots.smallSegmentsMax + IDLE_SEGMENTS_MAX;
  if (segments > segmentsMax) return `${segments} segments with ${entries} entries`;
  const files = names.filter(isSegment).length;
  if (files > segments + SPARE_SEGMENTS) return `${files} files of ${segments} segments`;
  const [temporary] = temporariesOf(shape, names);
  return temporary === undefined ? undefined : `the temporary file ${temporary}`;
}

/** Returns the indexes in increasing order. */
function snapshotIndexes(names: readonly string[]): readonly number[] {
  const indexes = names.map((name) => Number(/^snapshot-(\d{16})-/.exec(name)?.[1] ?? -1));
  return indexes.filter((index) => index >= 0).sort((a, b) => a - b);
}

function isSegment(name: string): boolean {
  return /^wal-\d+\.log$/.test(name);
}

/** Leaves out the spare segments of an ample disk, which storage's own tests bound. */
function temporariesOf(shape: Cluster["shape"], names: readonly string[]): readonly string[] {
  const isSpare = (name: string): boolean =>
    shape.hasAmpleDisk === true && isSegment(name.slice(0, -".tmp".length));
  return names.filter((name) => name.endsWith(".tmp") && !isSpare(name));
}

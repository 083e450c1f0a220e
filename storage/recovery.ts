/**
 * Starts the storage: combines identity, hard state, snapshots and log, and begins the segment to
 * which this run writes. Every step is durable before the next one relies on it. So after a crash
 * at any moment, even during the first start, the next start can continue.
 */
import {
  type EntryId,
  type HardState,
  type LogIndex,
  type RestoredState,
  type SnapshotMetadata,
  TERM_MAX,
  VoterTrail,
} from "../raft/index.ts";
import type { Identity } from "./contract.ts";
import {
  HARD_STATE_FILE,
  HardStateFile,
  INITIAL_HARD_STATE,
  readHardStateFile,
  type StoredSlot,
} from "./directory/hard-state-file.ts";
import { type IdentityExpectation, openIdentity } from "./directory/identity-file.ts";
import { refuseUnfinished } from "./directory/restore-mark.ts";
import { finishSetAside } from "./directory/set-aside.ts";
import { CorruptionError, type FileSystemError, HardStateLostError } from "./errors.ts";
import type { FileSystem } from "./file-system/file-system.ts";
import { EntryChain } from "./log/entry-chain.ts";
import type { EntryPlaces } from "./log/entry-places.ts";
import type { Weight } from "./log/entry-weight.ts";
import { type RecoveredLog, recoverLog } from "./log/log-recovery.ts";
import { newerHardState } from "./log/log-replay.ts";
import type { LogStart } from "./log/record-codec.ts";
import { segmentName, segmentSequence } from "./log/segment-header.ts";
import type { SkippedLog } from "./log/skipped-log.ts";
import type { LiveSegment, WalPosition } from "./log/wal.ts";
import { type BegunWal, beginWal } from "./log/wal-begin.ts";
import type { StorageReport } from "./report.ts";
import { parseSnapshotName, type SnapshotFile } from "./snapshots/snapshot-codec.ts";
import {
  describeSnapshotSync,
  listSnapshots,
  type StoredSnapshot,
  verifySnapshotSync,
} from "./snapshots/snapshot-store.ts";

export interface RecoveredStorage {
  readonly identity: Identity;
  readonly restored: RestoredState;
  /** See `Storage`. */
  readonly aheadOfSnapshot: Weight | undefined;
  readonly chain: EntryChain;
  readonly hardStateFile: HardStateFile;
  readonly voters: VoterTrail;
  readonly wal: WalPosition;
  readonly places: EntryPlaces;
  /** Sorted from the oldest; `wal` writes to the last one. */
  readonly segments: readonly LiveSegment[];
  readonly snapshotFiles: readonly SnapshotFile[];
  readonly snapshot: StoredSnapshot | undefined;
  readonly skipped: SkippedLog;
}

interface Place extends IdentityExpectation {
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly isBeingFilled?: boolean;
  readonly findKept?: (() => SnapshotMetadata | undefined) | undefined;
}

export function recoverStorage(
  place: Place,
  segmentBytes: number,
  onReport: (report: StorageReport) => void,
  onFailure: (error: FileSystemError) => void,
): RecoveredStorage {
  const { fileSystem, directory } = place;
  fileSystem.makeDirectorySync(directory);
  if (place.isBeingFilled !== true) refuseUnfinished(fileSystem, directory);
  removeTemporaries(fileSystem, directory, onReport);
  // The current contents may only exist in a cache. Names must be durable first, then everything
  // that depends on them.
  fileSystem.syncDirectorySync(directory);
  const identity = openIdentity(fileSystem, directory, place, isOurs);
  let isRepaired = false;
  const stored = settledHardState(fileSystem, directory, identity, (report) => {
    isRepaired ||= report.kind === "hard-state-slot-repaired";
    onReport(report);
  });
  const { newestSegment = 0, newestBatch = 0, oldestSegment = 0 } = stored ?? {};
  const ends = { newestSegment, newestBatch, oldestSegment };
  const snapshotFiles = listSnapshots(fileSystem, directory);
  const sources = { fileSystem, directory, identity, ...ends, onReport };
  const { found, log, kept } = readLog(place, sources, snapshotFiles, !isRepaired);
  if (stored === undefined && (log.hasBegun || snapshotFiles.length > 0)) {
    throw new HardStateLostError(`${directory}/${HARD_STATE_FILE}`, 0, "the file is missing");
  }
  const { snapshot } = found;
  checkReach(found, log);
  const fitted = fitLog(log, kept ?? snapshot?.description.metadata, directory);
  const promised = newerHardState(stored?.hardState, log.hardState) ?? INITIAL_HARD_STATE;
  const term = stored?.hardState.term ?? 0;
  if (term !== promised.term && term >= TERM_MAX) onReport({ kind: "impossible-term", term });
  const hardState = clampCommit(promised, snapshot, fitted);
  const hardStateFile = new HardStateFile(fileSystem, directory, identity, stored, onFailure);
  const { restart } = fitted;
  const begin = { fileSystem, directory, identity, segmentBytes, hardState, restart };
  const wal = beginWal(begin, log);
  const oldest = log.segments[0]?.sequence ?? wal.sequence;
  const { entries } = fitted;
  const logged = { snapshot: kept ?? snapshot?.description.metadata, entries };
  const voters = new VoterTrail(stored?.voters, logged);
  const slot = { hardState, newestSegment: wal.sequence, newestBatch: wal.nextBatch - 1 };
  hardStateFile.repairSync(slot, { oldestSegment: oldest, voters: voters.newest });
  removeLeftovers(fileSystem, directory, log);
  const segments = segmentsAfterStart(log, wal, restart !== undefined);
  const lostVoters = voters.lost;
  const saved = { hardState, snapshot: snapshot?.description.metadata, entries, lostVoters };
  const restored = kept === undefined ? saved : goOnWith(kept, saved, fitted);
  const usable = snapshotFiles.filter((file) => file.index <= indexOf(snapshot));
  return {
    identity,
    restored,
    chain: fitted.chain,
    hardStateFile,
    voters,
    wal,
    places: log.places,
    segments,
    snapshot,
    snapshotFiles: usable,
    aheadOfSnapshot: kept && log.applied,
    skipped: skippedOf(log, indexOf(snapshot)),
  };
}

function skippedOf(log: RecoveredLog, snapshotIndex: LogIndex): SkippedLog {
  const { skipped, start, isRestarted } = log;
  const hasGap = start !== undefined && start.index > snapshotIndex;
  return { segments: skipped, snapshotIndex, mustReach: hasGap ? start : undefined, isRestarted };
}

/**
 * Lists the segments up to the one that `wal` writes, and brings `log.places` up to date with them.
 * `isDropped`: the entries of the older segments are no longer a part of the log.
 */
function segmentsAfterStart(
  log: RecoveredLog,
  wal: BegunWal,
  isDropped: boolean,
): readonly LiveSegment[] {
  const older = log.segments.map((segment) => ({
    ...segment,
    lastIndex: isDropped ? 0 : segment.lastIndex,
  }));
  const { places } = log;
  if (isDropped) places.clear();
  places.keepSegments(0, older.at(-1)?.sequence ?? 0);
  if (wal.place !== undefined) places.add(wal.place);
  const { sequence, segmentBytes, lastIndex } = wal;
  return [...older, { sequence, segmentBytes, lastIndex }];
}

interface ReadLog {
  readonly found: FoundSnapshot;
  readonly log: RecoveredLog;
  /** Set if the log has the last entry that the saved state applied. */
  readonly kept: SnapshotMetadata | undefined;
}

type LogSources = Omit<Parameters<typeof recoverLog>[0], "coveredIndex" | "appliedIndex">;

function readLog(
  place: Place,
  sources: LogSources,
  files: readonly SnapshotFile[],
  passesApplied: boolean,
): ReadLog {
  const kept = place.findKept?.();
  const skipping = { ...sources, passesApplied };
  const isOutdated = kept !== undefined && kept.index < (files[0]?.index ?? 0);
  const read = kept && !isOutdated ? readBehindKept(kept, skipping, files) : undefined;
  if (read !== undefined) return read;
  const found = findSnapshot(place, sources.identity, files, sources.onReport);
  const coveredIndex = indexOf(found.snapshot);
  const readAll = (): RecoveredLog => recoverLog({ ...sources, coveredIndex });
  // The last process may have ended after it saved a snapshot to replace damaged segments, but
  // before it removed them. They are then skipped again.
  const log = isOutdated
    ? (orDamaged(readAll) ?? recoverLog({ ...skipping, coveredIndex, appliedIndex: coveredIndex }))
    : readAll();
  return { found, log, kept: undefined };
}

/**
 * Starts from a state that the previous process saved, so that the time does not grow with the
 * data: the newest snapshot and segments without new entries are not read completely. They are read
 * if one of the two copies of term and vote is damaged, since they may have the last one. Returns
 * undefined if the log does not agree.
 */
function readBehindKept(
  kept: SnapshotMetadata,
  sources: LogSources,
  files: readonly SnapshotFile[],
): ReadLog | undefined {
  const [newest] = files;
  const snapshot = newest && orDamaged(() => describeSnapshotSync(sources, newest));
  if (newest !== undefined && snapshot === undefined) return undefined;
  const log = orDamaged(() =>
    recoverLog({ ...sources, coveredIndex: indexOf(snapshot), appliedIndex: kept.index }),
  );
  if (log === undefined) return undefined;
  const saved = snapshot?.description.metadata;
  const entry =
    saved?.index === kept.index
      ? { term: saved.term, checksum: saved.entryChecksum }
      : log.entryChain.at(kept.index);
  if (entry?.term !== kept.term || entry.checksum !== kept.entryChecksum) return undefined;
  return { found: { snapshot, damage: undefined, mustReach: 0 }, log, kept };
}

/** Returns undefined for damage. A complete read finds and names it. */
function orDamaged<Read>(read: () => Read): Read | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof CorruptionError) return undefined;
    throw error;
  }
}

/** Returns the log after the saved state, and a description of the earlier part. */
function goOnWith(
  kept: SnapshotMetadata,
  { hardState, entries, lostVoters }: RestoredState,
  { chain }: FittedLog,
): RestoredState {
  const commitIndex = Math.max(hardState.commitIndex, kept.index);
  const older: EntryId[] = [];
  for (let index = chain.firstIndex - 1; index <= kept.index; index += 1) {
    const term = chain.at(index)?.term ?? 0;
    if (older.at(-1)?.term !== term) older.push({ index, term });
  }
  return { hardState: { ...hardState, commitIndex }, snapshot: kept, entries, older, lostVoters };
}

/** Completes an interrupted emptying of the directory first. */
function settledHardState(
  fileSystem: FileSystem,
  directory: string,
  identity: Identity,
  onReport: (report: StorageReport) => void,
): StoredSlot | undefined {
  const stored = readHardStateFile(fileSystem, directory, identity, onReport);
  if (stored?.standing !== "emptying") return stored;
  const file = new HardStateFile(fileSystem, directory, identity, stored, () => {});
  try {
    finishSetAside(fileSystem, directory, file, stored);
  } finally {
    file.closeSync();
  }
  return readHardStateFile(fileSystem, directory, identity, onReport);
}

function isOurs(name: string): boolean {
  const isData = segmentSequence(name) !== undefined || parseSnapshotName(name) !== undefined;
  return isData || name === HARD_STATE_FILE;
}

function removeTemporaries(
  fileSystem: FileSystem,
  directory: string,
  onReport: (report: StorageReport) => void,
): void {
  for (const name of fileSystem.listSync(directory)) {
    if (!name.endsWith(".tmp")) continue;
    fileSystem.unlinkSync(`${directory}/${name}`);
    onReport({ kind: "leftover-removed", file: `${directory}/${name}` });
  }
}

/** Removes segment files that are no longer part of the log. */
function removeLeftovers(fileSystem: FileSystem, directory: string, log: RecoveredLog): void {
  const leftovers = log.spares.map((spare) => spare.name);
  if (log.superseded !== undefined) leftovers.push(log.superseded);
  const present = new Set(fileSystem.listSync(directory));
  for (const name of leftovers) {
    if (present.has(name) && name !== segmentName(log.nextSegment)) {
      fileSystem.unlinkSync(`${directory}/${name}`);
    }
  }
  fileSystem.syncDirectorySync(directory);
}

interface FoundSnapshot {
  /** The newest undamaged snapshot. */
  readonly snapshot: StoredSnapshot | undefined;
  /** The damage in the newest snapshot, if that one was skipped. */
  readonly damage: CorruptionError | undefined;
  /** The index of the newest skipped snapshot. */
  readonly mustReach: LogIndex;
}

function findSnapshot(
  { fileSystem, directory }: Place,
  identity: Identity,
  files: readonly SnapshotFile[],
  onReport: (report: StorageReport) => void,
): FoundSnapshot {
  let damage: CorruptionError | undefined;
  let mustReach = 0;
  for (const file of files) {
    try {
      const snapshot = verifySnapshotSync({ fileSystem, directory, identity }, file);
      return { snapshot, damage, mustReach };
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
      damage ??= error;
      mustReach = Math.max(mustReach, file.index);
      onReport({ kind: "snapshot-skipped", file: `${directory}/${file.name}`, error });
    }
  }
  return { snapshot: undefined, damage, mustReach };
}

/**
 * A damaged snapshot may only be skipped if an older one and the log, without a gap between them,
 * reach at least as far. Otherwise acknowledged data is lost.
 */
function checkReach({ snapshot, damage, mustReach }: FoundSnapshot, log: RecoveredLog): void {
  if (damage !== undefined && !reaches(log, indexOf(snapshot), mustReach)) throw damage;
}

function indexOf(snapshot: StoredSnapshot | undefined): LogIndex {
  return snapshot?.file.index ?? 0;
}

function reaches(log: RecoveredLog, from: number, to: number): boolean {
  const start = log.start?.index;
  return start !== undefined && start <= from && log.entryChain.lastIndex >= to;
}

interface FittedLog {
  readonly entries: RecoveredLog["entries"];
  readonly chain: EntryChain;
  readonly restart: LogStart | undefined;
}

/**
 * Makes the log fit the snapshot (section 7, Figure 13): keeps what agrees, or restarts the log.
 */
function fitLog(
  log: RecoveredLog,
  snapshot: SnapshotMetadata | undefined,
  directory: string,
): FittedLog {
  const start = log.start ?? { index: 0, term: 0, checksum: 0 };
  const last = log.entryChain.lastIndex;
  if (snapshot === undefined) {
    if (start.index > 0) throw gap(directory, start.index, 0);
    return { entries: log.entries, chain: log.entryChain, restart: undefined };
  }
  const { index, term, entryChecksum: checksum } = snapshot;
  // This includes an empty log that began after a missing snapshot.
  if (start.index > index) throw gap(directory, start.index, index);
  const held = index === start.index ? start.term : log.entryChain.at(index)?.term;
  const { entries, entryChain: kept } = log;
  const agrees = start.index <= index && last >= index && held === term;
  if (agrees) return { entries, chain: kept, restart: undefined };
  const restart = { index, term, checksum };
  const chain = new EntryChain();
  chain.restart(index, restart);
  return { entries: [], chain, restart };
}

function gap(directory: string, start: number, snapshotIndex: number): CorruptionError {
  const found =
    snapshotIndex === 0 ? "no snapshot is whole" : `the snapshot ends at ${snapshotIndex}`;
  const reason = `the log begins after entry ${start}, but ${found}`;
  return new CorruptionError(directory, 0, reason);
}

/** The commit index is a hint: a snapshot proves more, and it cannot exceed the end of the log. */
function clampCommit(
  hardState: HardState,
  snapshot: StoredSnapshot | undefined,
  fitted: FittedLog,
): HardState {
  const covered = snapshot?.description.metadata.index ?? 0;
  const known = Math.min(hardState.commitIndex, fitted.chain.lastIndex);
  return { ...hardState, commitIndex: Math.max(known, covered) };
}

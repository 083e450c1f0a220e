/** Examines a data directory that cannot be opened. It reads everything and changes nothing. */
import type { IndexedConfiguration } from "../../raft/index.ts";
import type { Identity, SnapshotDescription } from "../contract.ts";
import { HARD_STATE_FILE, readHardStateFile } from "../directory/hard-state-file.ts";
import { readIdentity } from "../directory/identity-file.ts";
import type { StorageOptions } from "../durable-storage.ts";
import { CorruptionError, HardStateLostError } from "../errors.ts";
import { readPagesSync } from "../file-system/page-read.ts";
import { newerHardState } from "../log/log-replay.ts";
import { segmentName, segmentSequence } from "../log/segment-header.ts";
import { snapshotName } from "../snapshots/snapshot-codec.ts";
import {
  listSnapshots,
  readSnapshotFileSync,
  verifySnapshotSync,
} from "../snapshots/snapshot-store.ts";
import type { ClosedLog } from "./holed-log.ts";
import { type LogEnds, surveyLog } from "./log-survey.ts";
import type { DamagePlace, DamageSurvey, LogBase, LostEntry } from "./repair-contract.ts";
import { endOf, type SurveyedSegment, surveySegment } from "./segment-survey.ts";

/** The options that a survey needs, which are those of the storage. */
export type SurveyOptions = Pick<
  StorageOptions,
  "fileSystem" | "directory" | "clusterId" | "nodeId"
>;

/**
 * Called after `openStorage` threw CorruptionError. Throws HardStateLostError, and CorruptionError
 * if the identity itself is damaged: then the owner of the log is unknown.
 */
export function surveyDamage(options: SurveyOptions): DamageSurvey {
  const { fileSystem, directory } = options;
  const identity = readIdentity(fileSystem, directory, options);
  let isCopyRotten = false;
  const stored = readHardStateFile(fileSystem, directory, identity, (report) => {
    if (report.kind === "hard-state-slot-repaired" && !report.isTorn) isCopyRotten = true;
  });
  if (stored === undefined) {
    throw new HardStateLostError(`${directory}/${HARD_STATE_FILE}`, 0, "the file is missing");
  }
  const places: DamagePlace[] = [];
  const segments = surveySegments(options, places);
  const { log, hardState, isCutShort } = surveyLog(segments, stored);
  noteMissing(directory, segments, stored, places);
  if (isCutShort) noteEnd(directory, segments, stored, places);
  // The remaining copy may be the older one. The newer one was also in the log, but at an unknown
  // position.
  if (isCopyRotten && places.length > 0) {
    const reason = "one copy is damaged, and so is the log that holds the other";
    throw new HardStateLostError(`${directory}/${HARD_STATE_FILE}`, 0, reason);
  }
  const snapshots = surveySnapshots(options, identity, places);
  const base = baseOf(snapshots.description);
  const { lost: lostSnapshot } = snapshots;
  const closed = log.close(base);
  if (log.start.index > Math.max(base.index, snapshots.lost.index)) {
    const reason = `the log begins after entry ${log.start.index}, but no snapshot reaches it`;
    places.push({ file: directory, offset: 0, reason });
  }
  const lastKnownIndex = Math.max(log.lastIndex, base.index, lostSnapshot.index);
  // A damaged snapshot beyond the log and the intact snapshots proves that its last entry existed.
  const isLastLost = lostSnapshot.index > Math.max(log.lastIndex, base.index);
  return {
    identity,
    hardState: newerHardState(hardState, stored.hardState) ?? stored.hardState,
    isRecovering: stored.standing === "recovering",
    places,
    snapshot: snapshots.description,
    snapshotBytes: snapshots.byteLength,
    start: log.start,
    prefix: closed.prefix,
    islands: closed.islands,
    lost: isLastLost ? [...closed.lost, lostSnapshot] : closed.lost,
    lastKnownIndex,
    isTailKnown: log.isTailKnown,
    configuration: newestConfiguration(closed) ?? snapshots.configuration,
    voters: stored.voters?.voters ?? [],
  };
}

/** Passes on the chunks of the snapshot that a survey found intact. */
export function readSurveyedSnapshot(
  { fileSystem, directory }: SurveyOptions,
  { metadata }: SnapshotDescription,
  onChunk: (bytes: Uint8Array) => void,
): void {
  readSnapshotFileSync(
    fileSystem,
    `${directory}/${snapshotName(metadata.index, metadata.term)}`,
    onChunk,
  );
}

function surveySegments(
  { fileSystem, directory }: SurveyOptions,
  places: DamagePlace[],
): readonly SurveyedSegment[] {
  const sequences: number[] = [];
  for (const name of fileSystem.listSync(directory)) {
    const sequence = segmentSequence(name);
    if (sequence !== undefined) sequences.push(sequence);
  }
  return sequences
    .sort((a, b) => a - b)
    .map((sequence) => {
      const path = `${directory}/${segmentName(sequence)}`;
      const segment = surveySegment(readPagesSync(fileSystem, path).bytes, sequence, path);
      places.push(...segment.damage);
      return segment;
    });
}

/** Notes segments that are missing although others, or the hard state, name them. */
function noteMissing(
  directory: string,
  segments: readonly SurveyedSegment[],
  { newestSegment, oldestSegment }: LogEnds,
  places: DamagePlace[],
): void {
  const present = new Set(segments.map((segment) => segment.sequence));
  const oldest = segments[0]?.sequence ?? 0;
  const named = segments.map((segment) => segment.header?.previousSegment ?? 0);
  const isBeginningLost = oldestSegment > 0 && oldest > oldestSegment;
  const ends = isBeginningLost ? [oldestSegment, newestSegment] : [newestSegment];
  for (const sequence of [...named.filter((found) => found > oldest), ...ends]) {
    if (sequence === 0 || present.has(sequence)) continue;
    const file = `${directory}/${segmentName(sequence)}`;
    places.push({ file, offset: 0, reason: "the segment is missing" });
  }
}

/** Notes that the last batches of the newest segment read as if they were never written. */
function noteEnd(
  directory: string,
  segments: readonly SurveyedSegment[],
  { newestSegment }: LogEnds,
  places: DamagePlace[],
): void {
  const newest = segments.find(({ sequence }) => sequence === newestSegment);
  if (newest === undefined) return;
  const last = newest.batches.at(-1);
  const offset = last === undefined ? 0 : endOf(last);
  const file = `${directory}/${segmentName(newestSegment)}`;
  places.push({ file, offset, reason: "what was durable here is missing" });
}

interface SurveyedSnapshots {
  /** The newest intact one. */
  readonly description: SnapshotDescription | undefined;
  readonly byteLength: number;
  /** The last entry of the newest damaged one; index 0 if none is damaged. */
  readonly lost: LostEntry;
  readonly configuration: IndexedConfiguration | undefined;
}

function surveySnapshots(
  { fileSystem, directory }: SurveyOptions,
  identity: Identity,
  places: DamagePlace[],
): SurveyedSnapshots {
  let lost: LostEntry = { index: 0, term: 0, checksum: 0, previous: undefined };
  const sources = { fileSystem, directory, identity };
  for (const file of listSnapshots(fileSystem, directory)) {
    try {
      const { description, byteLength } = verifySnapshotSync(sources, file);
      const { configurationIndex: index, configuration } = description.metadata;
      return { description, byteLength, lost, configuration: { index, configuration } };
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
      places.push({ file: error.file, offset: error.offset, reason: error.reason });
      const { index, term } = file;
      if (index > lost.index) lost = { index, term, checksum: 0, previous: undefined };
    }
  }
  return { description: undefined, byteLength: 0, lost, configuration: undefined };
}

function baseOf(snapshot: SnapshotDescription | undefined): LogBase {
  const { index = 0, term = 0, entryChecksum: checksum = 0 } = snapshot?.metadata ?? {};
  return { index, term, checksum };
}

/**
 * Returns the newest configuration in the entries above the snapshot, or linked to it (thesis 4.1).
 */
function newestConfiguration({ prefix, islands }: ClosedLog): IndexedConfiguration | undefined {
  for (const run of [...islands.toReversed(), prefix]) {
    const found = run.findLast((entry) => entry.type === "conf-change");
    if (found?.type === "conf-change") return found;
  }
  return undefined;
}

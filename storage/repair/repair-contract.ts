/**
 * The interface to repair a damaged directory before there is a `RaftNode`: a survey of the
 * readable entries, a receiver for a peer's snapshot, and a rebuilt log. Types only.
 *
 * The order of calls: `openStorage` throws CorruptionError; `surveyDamage`; peers send the missing
 * entries, or a snapshot (`receiveRepairSnapshot`); `rebuildLog`; `openStorage` again. If the log
 * cannot be restored exactly, `rebuildLog` gets the entries before the first gap and
 * `isRecovering`.
 */
import type {
  Entry,
  EntryId,
  HardState,
  IndexedConfiguration,
  LogIndex,
  NodeId,
} from "../../raft/index.ts";
import type { Identity, ReceivedSnapshot, SnapshotDescription } from "../contract.ts";
import type { PreviousEntry } from "../encoding/entry-codec.ts";

export interface DamagePlace {
  readonly file: string;
  readonly offset: number;
  readonly reason: string;
}

/** An entry whose payload is lost. Index and term identify it; the checksum proves a copy of it. */
export interface LostEntry extends EntryId {
  /** What `entryChecksum` of the entry is; 0 when unknown. */
  readonly checksum: number;
  /** What its header says of the entry before it; undefined if the header is lost, too. */
  readonly previous: PreviousEntry | undefined;
}

/**
 * The beginning of the log: the entry before its first one. Index 0 means that the log is complete.
 */
export interface LogBase extends EntryId {
  /** 0 when unknown. */
  readonly checksum: number;
}

export interface DamageSurvey {
  readonly identity: Identity;
  /**
   * The better of the two copies. If both are damaged, there is a HardStateLostError instead of a
   * survey.
   */
  readonly hardState: HardState;
  /** The node was already recovering when the damage was found. */
  readonly isRecovering: boolean;
  readonly places: readonly DamagePlace[];

  /** The newest intact snapshot. */
  readonly snapshot: SnapshotDescription | undefined;
  readonly snapshotBytes: number;

  /** The beginning of the log on disk, which needs a snapshot of this index or above. */
  readonly start: LogBase;
  /**
   * The intact and linked entries from the snapshot, or from entry 1, up to the first gap. Its end
   * is not proven before a gap: a lost write may have replaced it, and then it does not fit the
   * entries that fill the gap.
   */
  readonly prefix: readonly Entry[];
  /** Intact and linked runs after the first gap, lowest first. Only the highest is proven. */
  readonly islands: readonly (readonly Entry[])[];
  /**
   * The entries between them whose identity is known, lowest first. They are proven as the runs
   * are.
   */
  readonly lost: readonly LostEntry[];
  /** The highest index that is known to have been in the log, or covered by a snapshot. */
  readonly lastKnownIndex: LogIndex;
  /** No durable entry is missing after `lastKnownIndex`. */
  readonly isTailKnown: boolean;

  /** The newest configuration in intact entries and the snapshot. */
  readonly configuration: IndexedConfiguration | undefined;
  /** The voters after the newest change that was ever in the log; empty if unknown. */
  readonly voters: readonly NodeId[];
}

export interface Rebuild {
  /** A snapshot from `receiveRepairSnapshot`; undefined to keep the one on disk. */
  readonly snapshot: ReceivedSnapshot | undefined;
  /**
   * The whole new log without gaps, beginning at the snapshot (or 1) or earlier; empty if the log
   * does not reach the snapshot.
   */
  readonly entries: readonly Entry[];
  /**
   * Must not be older than the one on disk. With `isRecovering` it must have a higher term, no
   * vote, and a commit index not above the snapshot: a lost write may have replaced the last
   * entries before the gap.
   */
  readonly hardState: HardState;
  readonly isRecovering: boolean;
}

/**
 * Files that are no longer part of the data are kept in the directory under `<name>-<old name>`,
 * one set of each name. "damaged": replaced by a rebuilt log. "diverged": a state that differed
 * from the majority's. "refounded": the data of a second cluster with the same name.
 */
export type EvidenceName = "damaged" | "diverged" | "refounded";

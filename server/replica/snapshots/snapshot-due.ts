/**
 * Decides when a snapshot is due. Each rule has a trigger, and a weight: how large the writes since
 * the last snapshot must be, as a multiple of that snapshot. So a small state is saved often, which
 * keeps starts short, and a large one is not saved for a few changes.
 *
 * For any size of the state, a start should not replay entries for longer than about a second. This
 * rule weighs time: at most a tenth of it may be used for snapshots. Pauses and stops have
 * their own rules (next-start.ts).
 */
import type { SnapshotPolicy } from "../options.ts";

/** The writes since the last snapshot, and its size. */
export interface Growth {
  /**
   * Applying the commands takes most of the time of a start. An entry without commands counts as
   * one.
   */
  readonly commands: number;
  readonly entryBytes: number;
  /** The part of these two that stands for the duration of long entries (`commandsWithin`). */
  readonly long?: Writes;
  /** The size of the written pages: a single entry of a hundred bytes uses 4 KiB. */
  readonly logBytes: number;
  readonly snapshotBytes: number;
  /** The time since the last snapshot was begun, and the time that it took; 0 without one. */
  readonly elapsedMs: number;
  readonly savingMs: number;
  /**
   * Whether a start does not need the snapshot, because the state is saved separately
   * (checkpoints.ts).
   */
  readonly isKept: boolean;
  /** Whether a lagging follower waits for a snapshot. */
  readonly isWanted?: boolean;
  /** The free space of the disk, if it is known. */
  readonly freeDiskBytes?: number;
}

interface Writes {
  readonly commands: number;
  readonly entryBytes: number;
}

const NO_WRITES: Writes = { commands: 0, entryBytes: 0 };

interface Rule {
  readonly reason: string;
  readonly isTriggered: (growth: Growth, policy: SnapshotPolicy) => boolean;
  readonly isWorthIt: (growth: Growth) => boolean;
}

/**
 * A start reads a page as fast as it applies an entry, so a log with many pages takes long. But an
 * earlier snapshot would rarely shorten the log, since this is the default size of a segment.
 */
const LONG_LOG_BYTES = 8 * 1024 * 1024;
const LONG_LOG_BYTES_PER_ENTRY = 400;

/** The time that a slow core needs to apply a command among a million keys, and to read a byte. */
const REPLAY_MS_PER_COMMAND = 0.004;
const REPLAY_MS_PER_BYTE = 3e-6;
const REPLAY_MS_MAX = 1_000;
const ELAPSED_PER_SAVING = 10;

/** The time that such a core needs to load a byte of a snapshot with small records. */
const LOAD_MS_PER_BYTE = 1.5e-5;

export function loadMs({ snapshotBytes }: Growth): number {
  return snapshotBytes * LOAD_MS_PER_BYTE;
}

export function replayMs({ commands, entryBytes }: Writes): number {
  return commands * REPLAY_MS_PER_COMMAND + entryBytes * REPLAY_MS_PER_BYTE;
}

/** Long work counts like the commands that a start could replay in its time. */
export function commandsWithin(durationMs: number): number {
  return Math.floor(durationMs / REPLAY_MS_PER_COMMAND);
}

function withoutDurations(growth: Growth): Growth {
  const { long = NO_WRITES } = growth;
  if (long.commands === 0) return growth;
  const commands = growth.commands - long.commands;
  return { ...growth, commands, entryBytes: growth.entryBytes - long.entryBytes, long: NO_WRITES };
}

/** Whether the writes since a snapshot began have taken more than half of its time. */
export function isStarved(writes: Writes, elapsedMs: number): boolean {
  return replayMs(writes) > REPLAY_MS_MAX + elapsedMs / 2;
}

export function isSeldom({ elapsedMs, savingMs }: Pick<Growth, "elapsedMs" | "savingMs">): boolean {
  return elapsedMs >= ELAPSED_PER_SAVING * savingMs;
}

/** From this average size on, a start replays the bytes of commands quickly. */
const LARGE_COMMAND_BYTES = 4 * 1024;
/** A disk is ample if it has room for so many of the longer logs, and a snapshot for each. */
const AMPLE_TIMES = 8;

/** The largest values take long to apply, which must not make them count as many small writes. */
export function areLarge(growth: Growth): boolean {
  const { commands, entryBytes } = withoutDurations(growth);
  return commands > 0 && entryBytes >= commands * LARGE_COMMAND_BYTES;
}

/** By how much the disk allows the log to be longer under large writes. */
export function extraLogBytes(growth: Growth, policy: SnapshotPolicy): number {
  const { everyBytes, everyLargeBytes = everyBytes } = policy;
  const { freeDiskBytes = 0, snapshotBytes } = growth;
  const isAmple = freeDiskBytes >= AMPLE_TIMES * (everyLargeBytes + snapshotBytes);
  return isAmple ? everyLargeBytes - everyBytes : 0;
}

/** Large writes fill the history, so each snapshot would write about as much as the log did. */
function bytesForLargeWrites(growth: Growth, policy: SnapshotPolicy): number {
  return areLarge(growth) ? extraLogBytes(growth, policy) : 0;
}

function isLongLog({ commands, logBytes }: Growth, { everyEntries }: SnapshotPolicy): boolean {
  const bytesMax = Math.max(LONG_LOG_BYTES, everyEntries * LONG_LOG_BYTES_PER_ENTRY);
  return commands >= everyEntries || logBytes >= bytesMax;
}

const RULES: readonly Rule[] = [
  {
    reason: "many entries",
    isTriggered: (growth, policy) =>
      growth.commands >= policy.everyEntries && bytesForLargeWrites(growth, policy) === 0,
    isWorthIt: ({ entryBytes, snapshotBytes }) => entryBytes >= 2 * snapshotBytes,
  },
  {
    reason: "many bytes",
    isTriggered: (growth, policy) =>
      growth.entryBytes >= policy.everyBytes + bytesForLargeWrites(growth, policy),
    isWorthIt: ({ entryBytes, snapshotBytes }) => entryBytes >= 0.5 * snapshotBytes,
  },
  {
    reason: "a long log",
    isTriggered: (growth, policy) =>
      isLongLog(growth, policy) && bytesForLargeWrites(growth, policy) === 0,
    isWorthIt: ({ logBytes, snapshotBytes }) => logBytes >= 4 * snapshotBytes,
  },
  {
    reason: "a long replay",
    isTriggered: (growth, { everyEntries }) =>
      !growth.isKept && growth.commands >= everyEntries && replayMs(growth) >= REPLAY_MS_MAX,
    isWorthIt: isSeldom,
  },
];

/**
 * Returns why a snapshot is due, or undefined. A separately saved state may be larger than memory
 * and takes long to read. So for a large one, the log must first reach the same size. Its
 * start repeats no long entry either, so their duration counts only while snapshots are seldom.
 */
export function snapshotReason(all: Growth, policy: SnapshotPolicy): string | undefined {
  const growth = all.isKept && !isSeldom(all) ? withoutDurations(all) : all;
  const { isKept, entryBytes, logBytes, snapshotBytes } = growth;
  if (growth.isWanted === true && isSeldom(growth)) return "a lagging follower";
  const isLarge = isKept && snapshotBytes >= policy.everyBytes;
  if (isLarge && entryBytes < snapshotBytes && logBytes < 4 * snapshotBytes) return undefined;
  return RULES.find(
    ({ isTriggered, isWorthIt }) => isTriggered(growth, policy) && isWorthIt(growth),
  )?.reason;
}

/**
 * Saves the log entries between two backups (`backup --journal`), and makes a backup of any moment
 * in between (`rewind`). The journal is fetched continuously, because under load the nodes keep
 * their log for only a few seconds. The caller decides how often it is written to a file.
 */
import { CompactedError } from "../errors.ts";
import type { CallOptions } from "../options.ts";
import { UsageError, type Values, wholeNumber } from "./arguments.ts";
import type { BackupPlace, BackupSummary, JournalWriter, Moment } from "./backup-port.ts";
import { type Context, complain } from "./context.ts";
import { isStoppedWithin } from "./waiting.ts";

const ASK_MS = 1_000;
/** The longest delay when the command is stopped. */
const LAST = { timeoutMs: 2_000 } as const;
/** After an answer of this size, there are more entries. */
const MORE_BYTES = 256 * 1024;
/** A journal that fails for so long counts as a failed backup. An election is over sooner. */
const FAILING_MS = 10_000;
const FILE_BYTES_MAX = 16 * 1024 * 1024;

export interface JournalOrder {
  readonly place: BackupPlace;
  /** How often a file is written. */
  readonly everyMs: number;
  /** Returns the last backup; undefined at the beginning. */
  readonly newest: () => BackupSummary | undefined;
  /** Makes another backup before its scheduled time. */
  readonly backUp: () => Promise<unknown>;
  /** Is called after each round: with the error while the journal keeps failing, else without. */
  readonly failing: (message: string | undefined) => void;
}

/** Repeats until it is interrupted. Errors are reported, and the next attempt follows. */
export async function keepJournal(context: Context, order: JournalOrder): Promise<void> {
  const { clock } = context.ports;
  let journal: JournalWriter | undefined;
  let publishedMs = clock.now();
  let publishFailure: string | undefined;
  let failingSinceMs: number | undefined;
  for (let isStopped = false; !isStopped; ) {
    isStopped = await isStoppedWithin(context, ASK_MS);
    const newest = order.newest();
    if (newest === undefined) continue;
    const options = isStopped ? LAST : { signal: context.signal };
    const askFailure = await orComplain(context, async () => {
      journal ??= await order.place.journal(newest);
      await ask(context, order, journal, options);
    });
    const isDue = isStopped || clock.now() - publishedMs >= order.everyMs;
    if (isDue || (journal?.bytes ?? 0) >= FILE_BYTES_MAX) {
      publishedMs = clock.now();
      // Writes the file even if no node answers any more, because it may be the only copy.
      publishFailure = await orComplain(context, async () => journal?.publish());
    }
    const failure = publishFailure ?? askFailure;
    failingSinceMs = failure === undefined ? undefined : (failingSinceMs ?? clock.now());
    order.failing(clock.now() - (failingSinceMs ?? Infinity) >= FAILING_MS ? failure : undefined);
  }
}

/** Returns the message of a failure. */
async function orComplain(context: Context, run: () => Promise<void>): Promise<string | undefined> {
  try {
    await run();
    return undefined;
  } catch (error) {
    const message = `the journal: ${error instanceof Error ? error.message : String(error)}`;
    await complain(context, { code: "JOURNAL_FAILED", message, outcome: "not_applied" });
    return message;
  }
}

async function ask(
  context: Context,
  order: JournalOrder,
  journal: JournalWriter,
  options: CallOptions,
): Promise<void> {
  // Without this limit, the entries would fill the memory if the disk is full.
  while (journal.bytes < FILE_BYTES_MAX) {
    try {
      const bytes = await context.client.journal(journal.after, options);
      journal.add(bytes);
      if (bytes.length < MORE_BYTES) return;
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
      await journal.publish();
      await beginAnew(context, order, journal);
    }
  }
}

/** The log no longer has the next entries, so only a new backup can close the gap. */
async function beginAnew(
  context: Context,
  { newest, backUp }: JournalOrder,
  journal: JournalWriter,
): Promise<void> {
  const from = journal.after;
  if ((newest()?.index ?? 0) <= from) await backUp();
  const index = newest()?.index ?? 0;
  if (index <= from)
    throw new Error("the journal has a gap, and no new backup could be made to continue from");
  const message = `the journal has a gap from entry ${from} to the backup at entry ${index}`;
  await complain(context, { code: "JOURNAL_GAP", message, outcome: "not_applied" });
  journal.skipTo(index);
}

/** A time without a zone would be local, while backups show theirs in UTC. */
const ZONE = /\b(?:UTC|GMT|[CEMP][DS]T)\b|:[\d.]+ ?(?:Z|[+-]\d)/u;
const DAY = /^\d{4}-\d\d-\d\d/u;

/** Returns the moment for `rewind`. */
export function momentOf({ revision, time }: Values): Moment {
  if ((revision === undefined) === (time === undefined)) {
    throw new UsageError("give the moment with --revision or --time, such as --time latest");
  }
  const number = wholeNumber("revision", revision);
  if (number !== undefined) return { revision: number };
  if (time === "latest") return { timeMs: Number.POSITIVE_INFINITY };
  const text = time ?? "";
  const timeMs = Date.parse(text);
  const [day] = DAY.exec(text) ?? [];
  // `Date.parse` takes February 31 for a day in March.
  const isDay = day === undefined || new Date(day).toJSON()?.startsWith(day);
  if (Number.isFinite(timeMs) && ZONE.test(text) && isDay) return { timeMs };
  throw new UsageError(
    `a time must be valid and have a zone, like 2026-01-31T12:00:00Z, not ${time}`,
  );
}

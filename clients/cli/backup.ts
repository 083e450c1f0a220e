/**
 * The commands for backups. A backup gets its name only once it is complete, checked and durable. A
 * failed one leaves no files, and a schedule continues with the next one. The results are recorded
 * in the cluster.
 */
import type { BackupTold } from "../contract/access-contract.ts";
import { shown } from "../encoding/escapes.ts";
import { ConnectionError, KvClientError } from "../errors.ts";
import { onAbort } from "../transport/aborts.ts";
import { UsageError, type Values, wholeNumber } from "./arguments.ts";
import type { BackupFiles, BackupPlace, BackupSummary, BackupWriter } from "./backup-port.ts";
import { type Context, complain, EXIT, endIfInterrupted, say } from "./context.ts";
import { intervalMs } from "./durations.ts";
import { jsonLine } from "./format.ts";
import { keepJournal, momentOf } from "./journal.ts";
import { write } from "./output.ts";
import { Progress } from "./progress.ts";
import { isStoppedWithin } from "./waiting.ts";

/** How many nodes may fail during a backup. */
const TRIES_MAX = 3;
/** After a failure, the next backup is made sooner than scheduled. */
const RETRY_MS = 60_000;
const MIB = 1024 * 1024;
/** The time limit to record the result in the cluster. */
const NOTE_MS = 10_000;
const NOTE_LOOK_MS = 1_000;
const NOTE_CHARACTERS_MAX = 1_000;

export async function backup(
  context: Context,
  [path]: readonly string[],
  values: Values,
): Promise<number> {
  if ((path === undefined) === (values.to === undefined)) {
    throw new UsageError("give either FILE or --to");
  }
  const everyMs = values.every === undefined ? undefined : intervalMs(values.every);
  const journalMs = values.journal === undefined ? undefined : intervalMs(values.journal);
  const keep = wholeNumber("keep", values.keep);
  if (values.to === undefined && (everyMs !== undefined || keep !== undefined)) {
    throw new UsageError("--every and --keep need --to");
  }
  if (journalMs !== undefined && everyMs === undefined) {
    throw new UsageError("--journal needs --every");
  }
  if (keep === 0) throw new UsageError("--keep must be at least 1");
  const files = await filesOf(context);
  const place = placeOf(files, path, values.to ?? "");
  let newest: BackupSummary | undefined;
  const made = (summary: BackupSummary): void => {
    newest = summary;
  };
  const results: Results = {};
  const order = {
    files,
    place,
    keep,
    everyMs,
    made,
    results,
    isOnce: path !== undefined,
    isStale: values.stale === true,
    isReadBack: values.verify === true,
  };
  if (everyMs === undefined) return await backUp(context, order);
  if (journalMs === undefined) {
    return await repeat(context, everyMs, () => backUp(context, order));
  }
  // Saves the rest of the journal before the process ends.
  const interruptible = { ...context, signal: context.signal ?? context.io.interrupted?.() };
  const run = (): Promise<number> => backUp(interruptible, order);
  const failing = (message: string | undefined): void => {
    results.journal = message === undefined ? undefined : (results.journal ?? failureOf(message));
  };
  const journal = { place, everyMs: journalMs, newest: () => newest, backUp: run, failing };
  const [code] = await Promise.all([
    repeat(interruptible, everyMs, run),
    keepJournal(interruptible, journal),
    noteJournal(interruptible, order),
  ]);
  return code;
}

/** A refused address is a mistake in the arguments, and nothing was tried. */
function placeOf(files: BackupFiles, path: string | undefined, to: string) {
  try {
    return path === undefined ? files.directory(to) : files.file(path);
  } catch (error) {
    throw new UsageError(words(error));
  }
}

export async function rewind(
  context: Context,
  [from = "", path = ""]: readonly string[],
  values: Values,
): Promise<number> {
  const moment = momentOf(values);
  const files = await filesOf(context);
  try {
    const { name: _, ...made } = await files.rewind(from, moment, path);
    await write(context.io.stdout, `${told(context, made, { file: path })}\n`);
    await tellOfPrevious(context, path, made.previous);
    return EXIT.ok;
  } catch (error) {
    await complain(context, { code: "NO_MOMENT", message: words(error), outcome: "not_applied" });
    return EXIT.absent;
  }
}

export async function verify(
  context: Context,
  [path = ""]: readonly string[],
  _values: Values,
): Promise<number> {
  const files = await filesOf(context);
  try {
    const summary = await files.verify(path);
    await write(context.io.stdout, `${told(context, summary, { file: path })}\n`);
    return EXIT.ok;
  } catch (error) {
    await complain(context, { code: "BAD_BACKUP", message: words(error), outcome: "not_applied" });
    return EXIT.absent;
  }
}

/** The backups and the journal of a place share one note in the cluster. */
interface Results {
  backup?: BackupTold;
  /** Set while the journal keeps failing. */
  journal?: BackupTold | undefined;
  /** The one of these that the cluster has; undefined if that is unknown. */
  noted?: BackupTold | undefined;
}

interface Order {
  readonly results: Results;
  readonly files: BackupFiles;
  readonly place: BackupPlace;
  readonly keep: number | undefined;
  readonly everyMs: number | undefined;
  /** Writes a single file, without a schedule. */
  readonly isOnce: boolean;
  readonly isStale: boolean;
  readonly isReadBack: boolean;
  readonly made: (summary: BackupSummary) => void;
}

/** Makes one backup and returns the exit code. */
async function backUp(context: Context, order: Order): Promise<number> {
  const { files, place, keep, isReadBack, made, results } = order;
  for (let tries = 1; ; tries += 1) {
    const writer = place.begin();
    try {
      await download(context, writer, order);
      const { name, previous, ...summary } = await writer.finish();
      await tellOfPrevious(context, name, previous);
      if (isReadBack) await files.verify(name);
      made(summary);
      const removed = keep === undefined ? [] : await place.keepNewest(keep, summary);
      await write(
        context.io.stdout,
        `${told(context, summary, { file: name, previous, removed })}\n`,
      );
      const { revision, keys } = summary;
      const time = Date.parse(summary.time);
      const kept = { file: name, time, revision, keys, verified: isReadBack };
      results.backup = await note(context, order, { kept });
      return EXIT.ok;
    } catch (error) {
      await writer.abandon();
      if (error instanceof ConnectionError && tries < TRIES_MAX) continue;
      const outcome = "not_applied";
      await complain(context, { code: "BACKUP_FAILED", message: words(error), outcome });
      results.backup = await note(context, order, failureOf(error));
      return error instanceof KvClientError ? EXIT.notApplied : EXIT.output;
    }
  }
}

async function tellOfPrevious(
  { io }: Context,
  name: string,
  previous: string | undefined,
): Promise<void> {
  if (previous === undefined) return;
  await say(io, `${shown(name)} existed; its former content is now in ${shown(previous)}`);
}

function failureOf(error: unknown): BackupTold {
  return { failure: words(error).slice(0, NOTE_CHARACTERS_MAX) };
}

/** Runs beside the journal, which would get a gap if it waited for a note. */
async function noteJournal(context: Context, order: Order): Promise<void> {
  const { results } = order;
  while (!(await isStoppedWithin(context, results.noted ? NOTE_LOOK_MS : NOTE_MS))) {
    const { backup, journal, noted } = results;
    const wanted = backup?.kept === undefined ? backup : (journal ?? backup);
    if (wanted !== undefined && wanted !== noted) await note(context, order, wanted);
  }
}

/** Records the result in the cluster, and returns the result. A survivor records nothing. */
async function note(context: Context, order: Order, told: BackupTold): Promise<BackupTold> {
  const { client, signal, io } = context;
  const { place, everyMs, isOnce, isStale, results } = order;
  if (isOnce || isStale || signal?.aborted === true) return told;
  try {
    const options = { signal, timeoutMs: NOTE_MS };
    await client.admin.noteBackup(place.address, { ...told, everyMs }, options);
    results.noted = told;
  } catch (error) {
    results.noted = undefined;
    await say(io, `the result could not be recorded in the cluster: ${words(error)}`);
  }
  return told;
}

async function download(context: Context, writer: BackupWriter, order: Order): Promise<void> {
  const { client, signal } = context;
  const progress = new Progress(context);
  const consistency = order.isStale ? ("stale" as const) : undefined;
  let length = 0;
  const ending = new AbortController();
  if (signal?.aborted) ending.abort();
  const ignore = onAbort(signal, () => ending.abort());
  try {
    for await (const bytes of client.backup({ consistency, signal: ending.signal })) {
      // A schedule that is stopped completes this backup, which its journal may need to continue.
      if (order.everyMs !== undefined) ignore();
      await writer.write(bytes);
      length += bytes.length;
      await progress.tell(`${Math.floor(length / MIB)} MiB`);
      endIfInterrupted(ending.signal);
    }
  } finally {
    ignore();
  }
}

/** Repeats until it is interrupted. */
async function repeat(
  context: Context,
  everyMs: number,
  run: () => Promise<number>,
): Promise<number> {
  const { clock } = context.ports;
  for (;;) {
    const beganMs = clock.now();
    const code = await run();
    const pauseMs = code === EXIT.ok ? everyMs : Math.min(everyMs, RETRY_MS);
    if (code !== EXIT.ok) await say(context.io, `retrying in ${pauseMs / 1_000} s`);
    if (await isStoppedWithin(context, beganMs + pauseMs - clock.now())) return EXIT.ok;
  }
}

async function filesOf({ io }: Context): Promise<BackupFiles> {
  if (io.backupFiles === undefined) throw new UsageError("this program has no access to files");
  return await io.backupFiles();
}

function told(
  { isJson }: Context,
  summary: BackupSummary,
  more: {
    readonly file: string;
    readonly previous?: string | undefined;
    readonly removed?: readonly string[];
  },
): string {
  if (isJson) return jsonLine({ ...more, ...summary });
  const { keys, revision, time, consistency, cluster } = summary;
  const what = `${keys === 1 ? "1 key" : `${keys} keys`} at revision ${revision}`;
  const doubt =
    consistency === "survivor" ? ", from a survivor: the last writes may be missing" : "";
  const removed = (more.removed ?? []).map((name) => `\nremoved ${shown(name)}`).join("");
  const source = `${time.slice(0, 19)}Z, cluster ${cluster}`;
  return `${shown(more.file)}: ${what}, ${source}${doubt}${removed}`;
}

/** The address of a place may contain a user name and a password. */
function words(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  return message.replaceAll(/\/\/[^/\s]*@/gu, "//");
}

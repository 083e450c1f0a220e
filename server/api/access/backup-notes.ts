/**
 * The results of backups, recorded in the cluster: for each place the result of the last attempt,
 * and the last successful backup. The command that makes backups reports them, because only it
 * knows the result. Each place has a record `backup/PLACE` in the system space.
 */
import * as z from "zod";
import type { SystemReader, SystemWrite } from "../../kv/index.ts";
import { bytesOf, textOf } from "../../kv/utf8.ts";
import type { Decide } from "./system-change.ts";

const NOTES = "backup/";
const PLACES_MAX = 100;

const kept = z.strictObject({
  file: z.string(),
  /** The wall-clock time of the node that made it. */
  time: z.number(),
  revision: z.number(),
  keys: z.number(),
  verified: z.boolean(),
});

const note = z.strictObject({
  /** Undefined if there is no schedule. */
  everyMs: z.number().optional(),
  triedAt: z.number(),
  /** The error of the last attempt; undefined if it was successful. */
  failure: z.string().optional(),
  kept: kept.optional(),
});

export type KeptBackup = z.output<typeof kept>;
export type BackupNote = z.output<typeof note> & { readonly place: string };

/** The result of one attempt: a backup or an error. */
export interface BackupTold {
  readonly everyMs?: number | undefined;
  readonly kept?: KeptBackup | undefined;
  readonly failure?: string | undefined;
}

/**
 * The last attempt failed, or twice the interval has passed, since a backup may take long or be
 * interrupted.
 */
export function isMissed({ everyMs, failure, kept: last }: BackupNote, wallMs: number): boolean {
  const ageMs = last === undefined ? Number.POSITIVE_INFINITY : wallMs - last.time;
  return failure !== undefined || (everyMs !== undefined && ageMs > 2 * everyMs);
}

export function backupsIn(system: SystemReader): readonly BackupNote[] {
  return system.list(NOTES).map(({ name, value }) => {
    return { place: textOf(name.slice(NOTES.length)), ...note.parse(JSON.parse(textOf(value))) };
  });
}

/** After a failure, the last successful backup is still recorded. */
export function tellBackup(place: string, told: BackupTold, triedAt: number): Decide<"too-many"> {
  return (system) => {
    const name = NOTES + bytesOf(place);
    const known = backupsIn(system);
    const last = known.find((each) => each.place === place);
    if (last === undefined && known.length >= PLACES_MAX) return { refusal: "too-many" };
    const value = bytesOf(JSON.stringify({ ...told, kept: told.kept ?? last?.kept, triedAt }));
    const compares = [{ name, revision: system.find(name)?.revision ?? 0 }];
    return { compares, changes: [{ name, value, ttlMs: 0 }] };
  };
}

/** Whether a write does nothing but record the result of a backup. */
export function isBackupNote({ changes: [change, ...others] }: SystemWrite): boolean {
  return others.length === 0 && change?.value !== undefined && change.name.startsWith(NOTES);
}

export function forgetBackups(place: string): Decide<"no-backups"> {
  return (system) => {
    const name = NOTES + bytesOf(place);
    if (system.find(name) === undefined) return { refusal: "no-backups" };
    return { compares: [], changes: [{ name, value: undefined, ttlMs: 0 }] };
  };
}

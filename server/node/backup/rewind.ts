/**
 * `raft-kv rewind`: the state of any moment, as a backup. Loads the last backup before it, and does
 * once more what the journal says (journal.ts), as a node does with its log: so it has not only the
 * keys of that moment but all there was, down to the hash of the state.
 *
 * What is missing in between is named, and then there is no file.
 */
import { basename, dirname } from "node:path";
import { type Entry, wallClockOf } from "../../../raft/index.ts";
import type { Archive } from "../../kv/5-machine/snapshot/archive.ts";
import { KvStateMachine } from "../../kv/index.ts";
import {
  follows,
  JournalParser,
  type Position,
  piecesOf,
  positionAt,
  positionOf,
} from "./journal.ts";
import { checkFounding, checkRevision } from "./keep.ts";
import { type BackupName, backupsIn, isNamedFor } from "./names.ts";
import type { Place, Written } from "./place.ts";
import { loadArchive, mayShareRevisions, readDescription } from "./restore.ts";
import { saveState } from "./save-state.ts";
import { placeAt, readBackup } from "./source.ts";

/** A revision, or a time on the leader's wall clock; infinite for the journal's end. */
export type Moment = { readonly revision: number } | { readonly timeMs: number };

const CHOOSE = "For its data, name that backup instead of the directory. Otherwise";

/** `from` is a place of backups, or one backup in it, with the journal next to it. */
export async function rewind(from: string, moment: Moment, file: string): Promise<Written> {
  const isOne = from.endsWith(".backup");
  const place = placeAt(isOne ? dirname(from) : from);
  const names = await place.list();
  const base = isOne ? basename(from) : await lastBefore(place, names, moment);
  const address = place.addressOf(base);
  const machine = new KvStateMachine();
  try {
    const archive = await loadArchive(address, machine);
    if (!isBefore(archive, moment)) throw new Error(`${from} was made after that moment`);
    const replay = new Replay(machine, moment, archive);
    const pieces = piecesOf(archive.cluster, names);
    const isLatest = "timeMs" in moment && !Number.isFinite(moment.timeMs);
    // The newest backup may be of an empty cluster, which nodes have bootstrapped on new disks.
    const isNewest = isLatest && !isOne;
    if (isNewest || (pieces.length > 0 && !(isOne && replay.isDone))) {
      const itself = `name ${address} with --revision ${archive.revision}`;
      await checkFounding(place, archive, `${CHOOSE} ${itself}`);
    }
    if (isNewest) await checkRevision(place, archive, `${CHOOSE} name ${address}`);
    const first = pieces.findLastIndex(({ after }) => after <= archive.index);
    for (const { name } of pieces.slice(Math.max(0, first))) {
      if (replay.isDone) break;
      await readPiece(place.addressOf(name), replay);
    }
    if (!isLatest) replay.finish();
    const { cluster, node, consistency } = archive;
    const { index, time } = replay;
    return await saveState(machine, { cluster, node, consistency, index, time }, file);
  } finally {
    machine.close();
  }
}

async function readPiece(address: string, replay: Replay): Promise<void> {
  const parser = new JournalParser(address, (entries) => {
    for (const entry of entries) replay.see(entry);
  });
  for await (const bytes of readBackup(address)) {
    parser.feed(bytes);
    if (replay.isDone) return;
  }
  parser.end();
}

async function lastBefore(place: Place, names: readonly string[], moment: Moment): Promise<string> {
  const backups = backupsIn(names);
  if (new Set(backups.map(({ digits }) => digits)).size > 1) throw severalClusters();
  const later: Archive[] = [];
  for (const [at, { name }] of [...backups.entries()].toReversed()) {
    const archive = await readDescription(place.addressOf(name));
    if (isBefore(archive, moment)) {
      const others = later.filter(({ cluster }) => cluster !== archive.cluster);
      const earlier = backups.slice(0, at);
      if (others.some((other) => hadMoment(other, moment, earlier))) throw severalClusters();
      return name;
    }
    later.push(archive);
  }
  throw new Error(backups.length === 0 ? "there is no backup" : "all backups were made later");
}

function severalClusters(): Error {
  return new Error("there are backups of several clusters: name the one to begin with");
}

/** Whether a cluster with a backup of a later moment existed at this one. */
function hadMoment(
  { cluster, revision }: Archive,
  moment: Moment,
  earlier: readonly BackupName[],
): boolean {
  if ("revision" in moment) return mayShareRevisions(revision, moment.revision);
  return earlier.some((backup) => isNamedFor(backup, cluster) === true);
}

function isBefore({ revision, time }: Archive, moment: Moment): boolean {
  return "revision" in moment ? revision <= moment.revision : Date.parse(time) <= moment.timeMs;
}

class Replay {
  readonly #machine: KvStateMachine;
  readonly #moment: Moment;
  #last: Position;
  #wallMs: number;
  #isDone = false;

  constructor(machine: KvStateMachine, moment: Moment, archive: Archive) {
    this.#machine = machine;
    this.#moment = moment;
    this.#last = positionAt(archive.index);
    this.#wallMs = Date.parse(archive.time);
    this.#isDone = "revision" in moment && machine.revision === moment.revision;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  get index(): number {
    return this.#last.index;
  }

  /** The time of the last applied change. */
  get time(): string {
    return new Date(this.#wallMs).toISOString();
  }

  see(entry: Entry): void {
    // Skips entries that are in the backup, and those after the moment.
    if (entry.index <= this.#last.index || this.#isDone) return;
    if (!follows(entry, this.#last)) {
      const gap = `entries ${this.#last.index + 1} to ${entry.index - 1}`;
      throw new Error(`the journal lacks ${gap}: it reaches ${this.#where}`);
    }
    const wallMs = wallClockOf(entry);
    if ("timeMs" in this.#moment && wallMs > this.#moment.timeMs) {
      this.#isDone = true;
      return;
    }
    if ("revision" in this.#moment) this.#applyUpTo(entry, this.#moment.revision);
    else this.#machine.apply([entry], () => {});
    this.#last = positionOf(entry);
    if (wallMs > 0) this.#wallMs = wallMs;
  }

  /**
   * The commands that a Redis client sent together are one entry, and may create several revisions.
   */
  #applyUpTo(entry: Entry, revision: number): void {
    const machine = this.#machine;
    let before = machine.revision;
    machine.applyUpTo(entry, revision, () => {
      if (machine.revision < revision) before = machine.revision;
    });
    this.#isDone = machine.revision >= revision;
    if (machine.revision === revision) return;
    if (!this.#isDone) return;
    const others = `${before} or ${machine.revision}`;
    throw new Error(`revision ${revision} was written together with others: use ${others}`);
  }

  finish(): void {
    if (this.#isDone) return;
    throw new Error(`the journal ends before that moment: it reaches ${this.#where}`);
  }

  get #where(): string {
    return `revision ${this.#machine.revision}, ${this.time}`;
  }
}

/**
 * The journal: what happened between two backups, as files beside them. Each holds entries of the
 * log as the nodes stored them, in the frames of storage/snapshots/snapshot-codec.ts. An entry
 * names the one before it by its term and checksum, so a piece that is missing, doubled or from
 * another cluster is noticed wherever it would stand.
 */
import * as z from "zod";
import type { Entry } from "../../../raft/index.ts";
import {
  decodeEntry,
  encodedEntryBytes,
  FrameParser,
  FrameWriter,
  isSameEntry,
  MalformedError,
  NO_PREVIOUS_ENTRY,
  nameOf,
  type PreviousEntry,
  previousOf,
  UnsupportedFormatError,
} from "../../../storage/index.ts";
import { parseJson } from "../../platform/json.ts";
import { clusterMark, namePrefix } from "./names.ts";

const FORMAT_VERSION = 1;
const SUFFIX = ".journal";
const INDEX_DIGITS = 16;

const descriptionSchema = z.object({
  /** The version of this format. */
  journal: z.literal(FORMAT_VERSION),
  cluster: z.string(),
  /** The index of the entry before its first. */
  after: z.int().min(0),
});

/** The position of an entry in the log, with which the next one is checked. */
export interface Position {
  readonly index: number;
  readonly name: PreviousEntry;
}

/** The position after a backup, which does not contain the identity of its last entry. */
export function positionAt(index: number): Position {
  return { index, name: NO_PREVIOUS_ENTRY };
}

export function positionOf(entry: Entry): Position {
  return { index: entry.index, name: nameOf(entry) };
}

export function follows(entry: Entry, { index, name }: Position): boolean {
  if (entry.index !== index + 1 || entry.encoded === undefined) return false;
  return name === NO_PREVIOUS_ENTRY || isSameEntry(previousOf(entry.encoded), name);
}

/** Returns all entries in the bytes, after checking each one. */
export function entriesIn(bytes: Uint8Array): readonly Entry[] {
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length; ) {
    const end = at + encodedEntryBytes(bytes, at);
    if (end > bytes.length) throw new MalformedError("the last entry is incomplete");
    entries.push(decodeEntry(bytes.subarray(at, end)));
    at = end;
  }
  return entries;
}

/** `runs` contain whole entries, of which the first has the index `after + 1`. */
export function* journalFile(
  cluster: string,
  after: number,
  runs: readonly Uint8Array[],
): Generator<Buffer, void> {
  const frames = new FrameWriter();
  const description = { journal: FORMAT_VERSION, cluster, after };
  yield frames.description(Buffer.from(`\n${JSON.stringify(description)}\n`));
  for (const run of runs) yield frames.chunk(run);
  yield frames.footer();
}

type JournalDescription = Readonly<z.output<typeof descriptionSchema>>;

export class JournalParser extends FrameParser<JournalDescription> {
  constructor(file: string, onEntries: (entries: readonly Entry[]) => void) {
    // The parser reuses its memory, and the bytes of an entry must never change.
    super(file, decodeJournalDescription, (run) => onEntries(entriesIn(Buffer.from(run))));
  }
}

function decodeJournalDescription(payload: Uint8Array): JournalDescription {
  const found = parseJson(Buffer.from(payload).toString());
  const version = z.object({ journal: z.number() }).safeParse(found);
  if (!version.success) throw new MalformedError("this is not a journal of raft-kv");
  if (version.data.journal !== FORMAT_VERSION) {
    throw new UnsupportedFormatError("journal version", version.data.journal);
  }
  const parsed = descriptionSchema.safeParse(found);
  if (!parsed.success) throw new MalformedError("the description is incomplete");
  return parsed.data;
}

/** `raft-kv-5d41402a-0badc0de-0000000000001234.journal` */
export function journalName(cluster: string, after: number): string {
  return `${journalPrefix(cluster)}${String(after).padStart(INDEX_DIGITS, "0")}${SUFFIX}`;
}

function journalPrefix(cluster: string): string {
  return `${namePrefix(cluster)}${clusterMark(cluster)}-`;
}

export interface JournalPiece {
  readonly name: string;
  readonly after: number;
}

/** Returns the files of one cluster, in the order of their entries. */
export function piecesOf(cluster: string, names: readonly string[]): readonly JournalPiece[] {
  const prefix = journalPrefix(cluster);
  return names
    .filter((name) => name.startsWith(prefix) && name.endsWith(SUFFIX))
    .map((name) => ({ name, after: Number(name.slice(prefix.length, -SUFFIX.length)) }))
    .filter(({ after }) => Number.isSafeInteger(after))
    .sort((one, other) => one.after - other.after);
}

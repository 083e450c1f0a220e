/**
 * A backup file: the frames of storage/snapshots/snapshot-codec.ts, whose description is one line
 * of JSON, and whose chunks are the whole state of one moment. Checksums cover every bit, so the
 * first bad frame reveals any damage.
 *
 * `grep -am1 backup FILE` shows the description without this program.
 */
import { createHash } from "node:crypto";
import * as z from "zod";
import {
  FrameParser,
  FrameWriter,
  MalformedError,
  StateGivenUpError,
  UnsupportedFormatError,
} from "../../../../storage/index.ts";
import { parseJson } from "../../../platform/json.ts";
import type { HeldState } from "../../4-read-only/reader/reader.ts";

export const ARCHIVE_TYPE = "application/vnd.raft-kv.backup";
const FORMAT_VERSION = 1;
/**
 * Zeros follow the reason of a backup that was given up. The connection is cut next, and `fetch`
 * then discards what it has received for a slow reader.
 */
const PADDING_BYTES = 1024 * 1024;

const descriptionSchema = z.object({
  /** The version of this format. */
  backup: z.number(),
  /** The cluster and the node that made the backup. */
  cluster: z.string(),
  node: z.int(),
  revision: z.int().min(0),
  /** The wall-clock time of the node. */
  time: z.iso.datetime(),
  /** The hash of the state, which the restored state must have, too. */
  hash: z.object({ version: z.int(), value: z.string() }),
  keys: z.int().min(0),
  /**
   * As in the node's status. Only a running node of 0.6.0 or later reports it, so a restore knows
   * the files of `rewind` and `recover` by its absence.
   */
  stateBytes: z.int().min(0).optional(),
  featureLevel: z.int().min(0),
  clusterTime: z.int().min(0),
  /** The index of the last log entry that the backup includes. */
  index: z.int().min(0),
  /** The version of raft-kv. */
  software: z.string(),
  /**
   * As in X-Raft-Kv-Consistency. A backup of a survivor may contain writes that were never
   * acknowledged.
   */
  consistency: z.string(),
});

export type ArchiveDescription = Readonly<z.output<typeof descriptionSchema>>;

export interface Archive extends ArchiveDescription {
  /** A unique mark of the backup, which becomes part of the id of a restored cluster. */
  readonly mark: string;
}

export function describeArchive(fields: Omit<ArchiveDescription, "backup">): ArchiveDescription {
  return { backup: FORMAT_VERSION, ...fields };
}

/**
 * Creates a backup. If the pinned state is given up before the end, the last frame contains the
 * reason.
 */
export function* archiveOf(
  held: HeldState,
  description: ArchiveDescription,
): Generator<Buffer, "cut" | undefined> {
  const frames = new FrameWriter();
  yield frames.description(Buffer.from(`\n${JSON.stringify(description)}\n`));
  try {
    for (const chunk of held.chunks()) yield frames.chunk(chunk);
  } catch (error) {
    if (!(error instanceof StateGivenUpError)) throw error;
    yield Buffer.concat([frames.brokenOff(error.message), Buffer.alloc(PADDING_BYTES)]);
    return "cut";
  }
  yield frames.footer();
  return undefined;
}

/** Clients of etcd only accept a snapshot of whole sectors, followed by a SHA-256 checksum. */
const SECTOR_BYTES = 512;
export const SUM_BYTES = 32;

/** Ends a backup like a snapshot of etcd: zero padding, then the checksum of all earlier bytes. */
export function* withChecksum(
  pieces: Generator<Buffer, "cut" | undefined>,
): Generator<Buffer, "cut" | undefined> {
  const hash = createHash("sha256");
  let size = 0;
  for (let next = pieces.next(); next.value !== undefined; next = pieces.next()) {
    if (next.value === "cut") return "cut";
    hash.update(next.value);
    size += next.value.length;
    yield next.value;
  }
  const zeros = Buffer.alloc(zerosAfter(size));
  yield Buffer.concat([zeros, hash.update(zeros).digest()]);
  return undefined;
}

function zerosAfter(size: number): number {
  return (SECTOR_BYTES - (size % SECTOR_BYTES)) % SECTOR_BYTES;
}

/**
 * Any damage is an error that names the file and the offset. Only the length of the trailer from
 * `withChecksum` is checked: the trailer has no data, and the frames have their own checksums.
 */
export class ArchiveParser extends FrameParser<Archive> {
  #ending = { at: 0, bytes: 0 };

  constructor(file: string, onChunk: (bytes: Uint8Array) => void = () => {}) {
    super(file, decodeArchiveDescription, onChunk);
  }

  protected override afterFooter(bytes: Buffer, offset: number): void {
    this.#ending = { at: offset, bytes: this.#ending.bytes + bytes.length };
    if (this.#ending.bytes > zerosAfter(offset) + SUM_BYTES) super.afterFooter(bytes, offset);
  }

  override end(): Archive {
    const { at, bytes } = this.#ending;
    if (bytes > 0 && bytes < zerosAfter(at) + SUM_BYTES) super.afterFooter(Buffer.alloc(0), at);
    return super.end();
  }
}

function decodeArchiveDescription(payload: Uint8Array): Archive {
  const found = parseJson(Buffer.from(payload).toString("utf8"));
  const version = z.object({ backup: z.number() }).safeParse(found);
  if (!version.success) throw new MalformedError("this is no backup of raft-kv");
  if (version.data.backup !== FORMAT_VERSION) {
    throw new UnsupportedFormatError("backup version", version.data.backup);
  }
  const parsed = descriptionSchema.safeParse(found);
  if (!parsed.success) throw new MalformedError("the description lacks something");
  return { ...parsed.data, mark: markOf(payload) };
}

const MARK_DIGITS = 8;

/** Returns the mark of a backup from bytes that no other backup has. */
export function markOf(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex").slice(0, MARK_DIGITS);
}

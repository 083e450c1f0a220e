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
} from "../../../storage/index.ts";
import type { HeldState } from "../index.ts";

export const ARCHIVE_TYPE = "application/vnd.raft-kv.backup";
const FORMAT_VERSION = 1;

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
  /** The number of keys. */
  keys: z.int().min(0),
  featureLevel: z.int().min(0),
  clusterTime: z.int().min(0),
  /** The index of the last log entry in it. */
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
 * Creates a backup. If the state cannot be held for long enough, the last frame contains this
 * error.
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
    yield frames.brokenOff(error.message);
    return "cut";
  }
  yield frames.footer();
  return undefined;
}

/** Any damage is an error with the file and the position. */
export class ArchiveParser extends FrameParser<Archive> {
  constructor(file: string, onChunk: (bytes: Uint8Array) => void = () => {}) {
    super(file, decodeArchiveDescription, onChunk);
  }
}

function decodeArchiveDescription(payload: Uint8Array): Archive {
  const found = asJson(Buffer.from(payload).toString("utf8"));
  const version = z.object({ backup: z.number() }).safeParse(found);
  if (!version.success) throw new MalformedError("this is no backup of raft-kv");
  if (version.data.backup !== FORMAT_VERSION) {
    throw new UnsupportedFormatError("backup version", version.data.backup);
  }
  const parsed = descriptionSchema.safeParse(found);
  if (!parsed.success) throw new MalformedError("the description lacks something");
  const mark = createHash("sha256").update(payload).digest("hex").slice(0, MARK_DIGITS);
  return { ...parsed.data, mark };
}

const MARK_DIGITS = 8;

function asJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Reads a snapshot file; damage is a CorruptionError that names file and offset. */
import { FrameParser } from "./frame-parser.ts";
import { type DescribedSnapshot, decodeDescription } from "./snapshot-codec.ts";

export class SnapshotParser extends FrameParser<DescribedSnapshot> {
  constructor(file: string, onChunk: (bytes: Uint8Array) => void) {
    super(file, decodeDescription, onChunk);
  }
}

/** Returns the damage that a call of a parser finds. Errors without a code are bugs. */
export function parseFailure(run: () => void): Error | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    if (error instanceof Error && "code" in error) return error;
    throw error;
  }
}

/** Turns the events of a watch's connections into those for the caller. */
import type { ClientClock } from "../clock.ts";
import { object, optional, whole } from "../contract/schema.ts";
import { decode } from "../encoding/decode.ts";
import { CompactedError } from "../errors.ts";
import type { WatchOptions } from "../options.ts";
import { readEvents, type ServerEvent } from "../transport/event-reader.ts";
import type { StreamReader } from "../transport/http-try.ts";
import type { WatchEvent } from "./watch-message.ts";
import { decodeMessage, type WatchedChange } from "./watch-message.ts";

const revisionSchema = object({ revision: whole });
const compactedSchema = object({
  oldestRevision: optional(whole),
});

/** Tracks which changes the caller has received. */
export class Progress {
  readonly #options: WatchOptions;
  /** Undefined until there is a revision from which to continue. */
  #revision: number | undefined;
  #isSynced = false;
  #hasRecords = false;
  /** The changes of a revision that comes in parts. */
  #parts: WatchedChange[] = [];

  constructor(options: WatchOptions) {
    this.#options = options;
    this.#revision = options.from;
  }

  get revision(): number | undefined {
    return this.#revision;
  }

  /** Reads one connection to its end. */
  async *read(
    reader: StreamReader,
    clock: ClientClock,
    signal: AbortSignal,
  ): AsyncGenerator<WatchEvent, void, undefined> {
    for await (const event of readEvents(reader, clock, signal)) {
      const told = this.#take(event);
      if (told === "leave") break;
      if (told !== undefined) yield told;
    }
    // An incomplete snapshot must be discarded.
    this.#parts = [];
    if (this.#hasRecords && this.#revision === undefined) yield this.#reset();
  }

  /** `leave`: another node may have more. */
  #take({ name, data }: ServerEvent): WatchEvent | "leave" | undefined {
    switch (name) {
      case "change":
        return this.#takeChange(data);
      case "synced": {
        const { revision } = decode(revisionSchema, data);
        this.#revision = revision;
        if (this.#isSynced) return undefined;
        this.#isSynced = true;
        return { kind: "synced", revision };
      }
      case "progress":
        this.#revision = decode(revisionSchema, data).revision;
        return Object(data).leader === false ? "leave" : undefined;
      case "reset":
        return this.#reset();
      case "compacted":
        if (this.#options.snapshot) return undefined;
        throw compactedError(decode(compactedSchema, data).oldestRevision, this.#revision);
      default:
        return undefined;
    }
  }

  #takeChange(data: unknown): WatchEvent | undefined {
    const { revision, time, part, isLast, isSnapshot, changes } = decodeMessage(data);
    if (isSnapshot) {
      this.#hasRecords = true;
      const entries = changes.flatMap((change) => (change.type === "put" ? [change.entry] : []));
      return { kind: "snapshot", revision, entries };
    }
    this.#parts = part === 1 ? [...changes] : [...this.#parts, ...changes];
    if (!isLast) return undefined;
    this.#revision = revision;
    return { kind: "change", revision, time: time || undefined, changes: this.#parts };
  }

  #reset(): WatchEvent {
    this.#revision = undefined;
    this.#isSynced = false;
    this.#hasRecords = false;
    return { kind: "reset" };
  }
}

function compactedError(oldest: number | undefined, from: number | undefined): CompactedError {
  const isBeyond = oldest !== undefined && from !== undefined && from >= oldest;
  const why = isBeyond ? notYet(from) : "changes are missing because they are no longer kept.";
  return lostError(why, oldest);
}

/** Programs list the keys again after a CompactedError, which is the remedy here, too. */
export function unknownRevisionError(from: number | undefined): CompactedError {
  return lostError(notYet(from), undefined);
}

function notYet(revision: number | undefined): string {
  return `revision ${revision} does not exist in this cluster yet. Does it belong to another cluster?`;
}

function lostError(why: string, oldestRevision: number | undefined): CompactedError {
  const message = `${why} List the keys again`;
  return new CompactedError(message, { outcome: "not_applied" }, { oldestRevision });
}

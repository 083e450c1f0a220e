/**
 * Watches keys over any number of connections and nodes: each change once, in order, and all
 * changes of a revision together.
 *
 * Invariant: a change that the caller has received is never requested again, and all later ones
 * are.
 */
import { onAbort } from "./aborts.ts";
import { WATCH } from "./arguments.ts";
import type { ClusterCaller } from "./caller.ts";
import { API_PREFIX } from "./contract.ts";
import { decode } from "./decode.ts";
import type { Entry } from "./entry.ts";
import { ClientClosedError, CompactedError, RefusedError } from "./errors.ts";
import { readEvents, type ServerEvent } from "./event-reader.ts";
import { type Key, type QueryParameters, withQuery } from "./key.ts";
import type { Range } from "./options.ts";
import { decimal } from "./request-options.ts";
import { object, optional, whole } from "./schema.ts";
import { decodeMessage, type WatchedChange } from "./watch-message.ts";

export interface WatchOptions extends Range {
  /** Single keys, in addition to or instead of a range. */
  readonly keys?: readonly Key[] | undefined;
  /** Begins after this revision; by default after the call. */
  readonly from?: number | undefined;
  /** Sends the existing records first. */
  readonly snapshot?: boolean | undefined;
  /** Adds the record that each change replaced. */
  readonly previous?: boolean | undefined;
  readonly types?: "put" | "delete" | undefined;
  /** Ends the watch with an AbortedError. Leaving the loop ends it, too. */
  readonly signal?: AbortSignal | undefined;
}

export type WatchEvent =
  | {
      readonly kind: "change";
      readonly revision: number;
      /** The time on the leader's clock; undefined if unknown. */
      readonly time: number | undefined;
      readonly changes: readonly WatchedChange[];
    }
  /** Some of the existing records, as they were at `revision`. */
  | { readonly kind: "snapshot"; readonly revision: number; readonly entries: readonly Entry[] }
  /** All records that existed when the watch began have been sent. */
  | { readonly kind: "synced"; readonly revision: number }
  /**
   * Changes are missing, or a snapshot was interrupted: discard everything, a new snapshot follows.
   */
  | { readonly kind: "reset" };

export async function* watch(
  caller: ClusterCaller,
  options: WatchOptions,
): AsyncGenerator<WatchEvent, void, undefined> {
  WATCH.check(options);
  const progress = new Progress(options);
  const ending = new AbortController();
  const ignore = [options.signal, caller.closing].map((signal) =>
    onAbort(signal, () => ending.abort(signal?.reason)),
  );
  try {
    for await (const reader of caller.streams(() => progress.path, ending.signal)) {
      for await (const event of readEvents(reader, caller.clock, ending.signal)) {
        const told = progress.take(event);
        if (told === "leave") break;
        if (told !== undefined) yield told;
      }
      yield* progress.cutOff();
    }
  } catch (error) {
    if (caller.closing.aborted) throw new ClientClosedError();
    // Programs list the keys again after a CompactedError, which is the remedy here, too.
    const isUnknown = error instanceof RefusedError && error.code === "UNKNOWN_REVISION";
    throw isUnknown ? lostError(notYet(progress.revision), undefined) : error;
  } finally {
    for (const each of ignore) each();
  }
}

const revisionSchema = object({ revision: whole });
const compactedSchema = object({
  oldestRevision: optional(whole),
});

/** Tracks which changes the caller has received. */
class Progress {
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

  get path(): string {
    const { keys = [], prefix, start, end, snapshot, previous, types } = this.#options;
    const parameters: QueryParameters = [
      ...keys.map((key) => ["key", key] as const),
      ["prefix", prefix],
      ["start", start],
      ["end", end],
      ["from", decimal(this.#revision)],
      ["snapshot", snapshot ? "true" : undefined],
      ["prev", previous ? "true" : undefined],
      ["types", types],
    ];
    return withQuery(`${API_PREFIX}/watch`, parameters);
  }

  /** `leave`: another node may have more. */
  take({ name, data }: ServerEvent): WatchEvent | "leave" | undefined {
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

  /** The connection ended. An incomplete snapshot must be discarded. */
  *cutOff(): IterableIterator<WatchEvent> {
    this.#parts = [];
    if (this.#hasRecords && this.#revision === undefined) yield this.#reset();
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

function notYet(revision: number | undefined): string {
  return `revision ${revision} does not exist in this cluster yet. Does it belong to another cluster?`;
}

function lostError(why: string, oldestRevision: number | undefined): CompactedError {
  const message = `${why} List the keys again`;
  return new CompactedError(message, { outcome: "not_applied" }, { oldestRevision });
}

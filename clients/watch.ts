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
import type { Entry } from "./entry.ts";
import { ClientClosedError, RefusedError } from "./errors.ts";
import { type Key, type QueryParameters, withQuery } from "./key.ts";
import type { Range } from "./options.ts";
import { decimal } from "./request-options.ts";
import type { WatchedChange } from "./watch-message.ts";
import type { Progress } from "./watch-progress.ts";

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
  // Loaded once there is an answer, so that the first request does not wait for it.
  const load = () => import("./watch-progress.ts");
  let progress: Progress | undefined;
  const from = () => (progress === undefined ? options.from : progress.revision);
  const ending = new AbortController();
  const ignore = [options.signal, caller.closing].map((signal) =>
    onAbort(signal, () => ending.abort(signal?.reason)),
  );
  try {
    for await (const reader of caller.streams(() => pathOf(options, from()), ending.signal)) {
      progress ??= new (await load()).Progress(options);
      yield* progress.read(reader, caller.clock, ending.signal);
    }
  } catch (error) {
    if (caller.closing.aborted) throw new ClientClosedError();
    const isUnknown = error instanceof RefusedError && error.code === "UNKNOWN_REVISION";
    throw isUnknown ? (await load()).unknownRevisionError(from()) : error;
  } finally {
    for (const each of ignore) each();
  }
}

function pathOf(options: WatchOptions, from: number | undefined): string {
  const { keys = [], prefix, start, end, snapshot, previous, types } = options;
  const parameters: QueryParameters = [
    ...keys.map((key) => ["key", key] as const),
    ["prefix", prefix],
    ["start", start],
    ["end", end],
    ["from", decimal(from)],
    ["snapshot", snapshot ? "true" : undefined],
    ["prev", previous ? "true" : undefined],
    ["types", types],
  ];
  return withQuery(`${API_PREFIX}/watch`, parameters);
}

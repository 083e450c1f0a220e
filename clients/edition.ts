/**
 * What each edition turns on. A client resolves its edition once, and all other code asks for a
 * default by its name. A released edition is final.
 */
import type { AnyEdition } from "./options.ts";

export interface Defaults {
  /** A collection stores the schema's output. */
  readonly storesParsed: boolean;
  /** A collection refuses a value that it could not read back. */
  readonly refusesUnreadable: boolean;
  readonly updateKeepsExpiry: boolean;
  readonly refusesIgnoredOptions: boolean;
  /** `close` ends waits at once, and releases locks, leases and claimed jobs. */
  readonly releasesAtClose: boolean;
  readonly forbidsCaching: boolean;
  /** On Node.js, requests do without the global `fetch`. */
  readonly hasOwnConnections: boolean;
  /** A worker runs its handler again if an `ifItem` fails. */
  readonly repeatsHandlers: boolean;
  readonly putItemKeepsExpiry: boolean;
  /** A transaction refuses a collection of another database. */
  readonly refusesOtherDatabases: boolean;
  /** A job is refused if JSON would change it. */
  readonly refusesChangedJobs: boolean;
}

const EDITIONS: readonly (AnyEdition | undefined)[] = [undefined, 2027, "2027b"];

export function isEdition(value: unknown): value is AnyEdition {
  return value !== undefined && EDITIONS.some((edition) => edition === value);
}

/** Each edition includes the earlier ones. */
export function defaultsOf(edition: AnyEdition | undefined): Defaults {
  const since = (first: AnyEdition) => EDITIONS.indexOf(edition) >= EDITIONS.indexOf(first);
  return {
    storesParsed: since(2027),
    refusesUnreadable: since(2027),
    updateKeepsExpiry: since(2027),
    refusesIgnoredOptions: since(2027),
    releasesAtClose: since(2027),
    forbidsCaching: since(2027),
    hasOwnConnections: since("2027b"),
    repeatsHandlers: since("2027b"),
    putItemKeepsExpiry: since("2027b"),
    refusesOtherDatabases: since("2027b"),
    refusesChangedJobs: since("2027b"),
  };
}

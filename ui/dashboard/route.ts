/**
 * The position in the page, after the `#` of the address. So one file serves all views, every key
 * has a link, and keys never appear in the logs of servers and proxies.
 */
import { type ByteString, escaped, unescaped } from "./bytes.ts";
import { type Search, searchOf } from "./keys/search.ts";

export type Route =
  | {
      readonly view:
        | "overview"
        | "timeline"
        | "clients"
        | "locks"
        | "quotas"
        | "members"
        | "backup";
    }
  | { readonly view: "keys"; readonly search: Search; readonly key: ByteString | undefined }
  | { readonly view: "queues" | "indexes"; readonly name: ByteString }
  | { readonly view: "watch"; readonly search: Search };

export function routeOf(hash: string): Route {
  const [, place = "", first = "", second] = hash.split("/");
  const [view] = place.split("@");
  const search = searchOf(first.split("*").map((part) => unescaped(part) ?? ""));
  switch (view) {
    case "keys":
      return { view, search, key: second === undefined ? undefined : unescaped(second) };
    case "queues":
    case "indexes":
      return { view, name: unescaped(first) ?? "" };
    case "watch":
      return { view, search };
    case "timeline":
    case "clients":
    case "locks":
    case "quotas":
    case "members":
    case "backup":
      return { view };
    default:
      return { view: "overview" };
  }
}

/** The database is part of the address, as in `#/keys@1/`. */
export function shownDatabase(): number {
  // Tests of this file run without a page.
  const hash = String(Reflect.get(globalThis, "location")?.hash);
  return Number(/^#\/(?:keys|queues|indexes|watch)@(\d+)/u.exec(hash)?.[1] ?? 0);
}

/** Adds the shown database to a path with a query. */
export function inDatabase(path: string): string {
  return shownDatabase() === 0 ? path : `${path}&db=${shownDatabase()}`;
}

/** The address of the list for a prefix or a search, and optionally of one of its keys. */
export function keysHash(
  listed: ByteString | Search,
  key?: ByteString,
  db = shownDatabase(),
): string {
  const path = `${viewHash("keys", db)}${searchPath(listed)}`;
  return key === undefined ? path : `${path}/${escaped(key)}`;
}

/** The address of a queue, or of all queues for the empty name. */
export function queuesHash(name: ByteString, db = shownDatabase()): string {
  return viewHash("queues", db) + escaped(name);
}

/** The address of the indexes, with the search in one of them unless the name is empty. */
export function indexesHash(name: ByteString, db = shownDatabase()): string {
  return viewHash("indexes", db) + escaped(name);
}

export function watchHash(watched: ByteString | Search, db = shownDatabase()): string {
  return viewHash("watch", db) + searchPath(watched);
}

function viewHash(view: Route["view"], db: number): string {
  return `#/${view}${db === 0 ? "" : `@${db}`}/`;
}

function searchPath(search: ByteString | Search): string {
  const parts = typeof search === "string" ? [search] : [search.prefix, ...search.parts];
  return parts.map(escaped).join("*");
}

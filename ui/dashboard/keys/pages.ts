/**
 * Loads a list of keys of all types page by page, with folders between the keys. Values and
 * elements are not loaded, so large ones do not matter. For a pattern, the page reads all keys with
 * the pattern's prefix, and keeps those that match.
 */
import type { DescriptionPage, JsonDescription } from "../../../clients/contract.ts";
import { call, look, type Refused } from "../api.ts";
import { type ByteString, escaped, keyOf } from "../bytes.ts";
import { inDatabase } from "../route.ts";
import { counted } from "../words.ts";
import { matches, type Search } from "./search.ts";

const PAGE_ITEMS = 500;
const SEARCHED_ITEMS = 1_000;

export interface Row {
  readonly key: ByteString;
  /** Undefined for a folder, which stands for all keys with this prefix. */
  readonly about: JsonDescription | undefined;
}

export interface Listed {
  readonly rows: readonly Row[];
  /** How many keys were compared with a pattern. */
  readonly searched: number;
  readonly revision: number;
  /** The databases that have keys. */
  readonly databases: readonly number[];
  /** True without a leader: then this is the node's own data. */
  readonly isStale: boolean;
  /** Undefined if the list is complete. */
  readonly cursor: string | undefined;
}

const NOTHING_LISTED: Listed = {
  rows: [],
  searched: 0,
  revision: 0,
  databases: [],
  isStale: false,
  cursor: undefined,
};

/** The listed range and its direction. */
export interface Asked {
  readonly search: Search;
  readonly isReverse: boolean;
}

/** Joins pages. All but the rows and their number is that of the last page. */
export function joined(pages: readonly Listed[]): Listed {
  return {
    ...(pages.at(-1) ?? NOTHING_LISTED),
    rows: pages.flatMap(({ rows }) => rows),
    searched: pages.reduce((sum, { searched }) => sum + searched, 0),
  };
}

export async function readKeys(
  { search, isReverse }: Asked,
  cursor: string | undefined,
  signal: AbortSignal,
): Promise<Listed | Refused> {
  const isPattern = search.parts.length > 0;
  const limit = isPattern ? SEARCHED_ITEMS : PAGE_ITEMS;
  const place =
    cursor === undefined
      ? `prefix=${escaped(search.prefix)}${isPattern ? "" : "&delimiter=/:"}&reverse=${isReverse}`
      : `cursor=${encodeURIComponent(cursor)}`;
  const answer = await look(inDatabase(`v1/keys?${place}&limit=${limit}`), { signal });
  if (answer.kind === "refused") return answer;
  const { isStale } = answer;
  const page: DescriptionPage = await answer.response.json();
  const keys = page.items
    .map((item) => ({ key: keyOf(item), about: item }))
    .filter(({ key }) => matches(search, key));
  const folders = (page.prefixes ?? []).map((item) => ({ key: keyOf(item), about: undefined }));
  const sorted = [...keys, ...folders].sort((one, other) =>
    one.key < other.key === isReverse ? 1 : -1,
  );
  const { revision, databases } = page;
  return {
    rows: sorted,
    searched: page.items.length,
    revision,
    databases,
    cursor: page.cursor,
    isStale,
  };
}

/**
 * Deletes all keys with this prefix, a few thousand at a time, and reports how many are deleted.
 */
export async function deleteAll(
  prefix: ByteString,
  tell: (deleted: number) => void,
): Promise<Refused | undefined> {
  // The user may open another database meanwhile.
  const path = inDatabase(`v1/kv?prefix=${escaped(prefix)}&collections=true&limit=2000`);
  let deleted = 0;
  for (;;) {
    const answer = await call(path, { method: "DELETE" });
    if (answer.kind === "refused") return answer;
    const step: { readonly deleted: number; readonly more: boolean } = await answer.response.json();
    deleted += step.deleted;
    tell(deleted);
    if (!step.more) return undefined;
  }
}

/** A node stops counting collections at this number. */
const COLLECTIONS_COUNTED_MAX = 2_000;

/** Returns the number of keys with this prefix, including those in folders, in words. */
export async function countOf(prefix: ByteString): Promise<string | Refused> {
  const answer = await look(inDatabase(`v1/kv?prefix=${escaped(prefix)}&count=true`));
  if (answer.kind === "refused") return answer;
  const { count, collections = 0 }: { count: number; collections?: number } =
    await answer.response.json();
  return `${collections < COLLECTIONS_COUNTED_MAX ? "" : "At least "}${counted(count + collections, "key")}`;
}

/** Returns the folder of a key or a prefix: everything up to its last `/` or `:`. */
export function folderOf(key: ByteString): ByteString {
  return key.slice(0, Math.max(key.lastIndexOf("/"), key.lastIndexOf(":")) + 1);
}

/** Lists the keys below a prefix or those that match a pattern, with links to other folders. */
import { type ComponentChild, h } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Refused } from "../api.ts";
import { type ByteString, shown } from "../bytes.ts";
import { massDeletion } from "../mass-deletion.ts";
import { keysHash, shownDatabase } from "../route.ts";
import { grouped } from "../words.ts";
import { type Asked, countOf, deleteAll, type Listed, NOTHING_LISTED, nextPage } from "./pages.ts";
import { rows } from "./rows.ts";
import { type Search, shownSearch, typedSearch } from "./search.ts";

interface ListProps {
  readonly search: Search;
  readonly selected: ByteString | undefined;
  /** Changes when the list must be loaded again. */
  readonly version: number;
}

export function keyList({ search, selected, version }: ListProps): ComponentChild {
  const [isReverse, setReverse] = useState(false);
  const [deletions, setDeletions] = useState(0);
  const asked = { search, isReverse };
  const text = shownSearch(search);
  const { listed, refused, loadMore } = usePages(asked, version + deletions);
  const isEmpty = listed.rows.length === 0 && listed.cursor === undefined;
  const isLoaded = listed !== NOTHING_LISTED;
  return h(
    "section",
    { class: "card keys", "aria-label": "Keys" },
    databaseLinks(listed),
    crumbs(search.prefix),
    h(jump, { text, key: `jump ${text}` }),
    refused && h("p", { class: "banner", role: "alert" }, refused.message),
    isLoaded && isEmpty && h("p", { class: "empty" }, "No keys here."),
    h(rows, { listed, search, selected, loadMore, key: `rows ${isReverse} ${text}` }),
    h(foot, {
      search,
      listed,
      isReverse,
      key: `foot ${text}`,
      turn: () => setReverse(!isReverse),
      changed: () => setDeletions(deletions + 1),
    }),
  );
}

/** Empty while only database 0 has keys. */
function databaseLinks({ databases }: Listed): ComponentChild {
  const all = [...new Set([0, shownDatabase(), ...databases])].sort((one, other) => one - other);
  const links = all.map((db) => {
    const current = db === shownDatabase() ? "true" : undefined;
    return h(
      "li",
      {},
      h("a", { href: keysHash("", undefined, db), "aria-current": current }, `Database ${db}`),
    );
  });
  return (
    all.length > 1 && h("nav", { class: "crumbs", "aria-label": "Databases" }, h("ol", {}, links))
  );
}

/** Loads one page at a time. Pages for an earlier list are ignored. */
function usePages({ search, isReverse }: Asked, version: number) {
  const [listed, setListed] = useState(NOTHING_LISTED);
  const [refused, setRefused] = useState<Refused>();
  const loading = useRef<AbortController | undefined>(undefined);
  const load = (from: Listed): void => {
    const controller = new AbortController();
    loading.current = controller;
    nextPage({ search, isReverse }, from, controller.signal).then(
      (next) => {
        if (loading.current !== controller) return;
        loading.current = undefined;
        if ("rows" in next) setListed(next);
        setRefused("rows" in next ? undefined : next);
      },
      // The request was aborted.
      () => undefined,
    );
  };
  useEffect(() => {
    setListed(NOTHING_LISTED);
    load(NOTHING_LISTED);
    return () => {
      loading.current?.abort();
      loading.current = undefined;
    };
  }, [shownSearch(search), isReverse, version]);
  const loadMore = (): void => {
    const isIdle = loading.current === undefined && refused === undefined;
    if (listed.cursor !== undefined && isIdle) load(listed);
  };
  return { listed, refused, loadMore };
}

function crumbs(prefix: ByteString): ComponentChild {
  const parts = prefix.split(/(?<=[/:])/u).filter((part) => part !== "");
  const links = parts.map((part, at) => {
    const path = parts.slice(0, at + 1).join("");
    return h("li", {}, h("a", { href: keysHash(path) }, shown(part)));
  });
  const all = h("li", {}, h("a", { href: keysHash("") }, "All keys"));
  return h("nav", { class: "crumbs", "aria-label": "Folders" }, h("ol", {}, all, links));
}

/** Lists the keys that begin with the typed text, or match it. */
function jump({ text }: { readonly text: string }): ComponentChild {
  const field = useRef<HTMLInputElement>(null);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    location.hash = keysHash(typedSearch(field.current?.value ?? ""));
  };
  const attributes = {
    ref: field,
    id: "find",
    type: "search",
    autocomplete: "off",
    spellcheck: false,
    defaultValue: text,
    placeholder: "Prefix or a:*:b ( / )",
    "aria-label": "Keys that begin with, or match",
  };
  return h("form", { class: "jump", onSubmit }, h("input", attributes), h("button", {}, "List"));
}

interface FootProps extends Asked {
  readonly listed: Listed;
  readonly turn: () => void;
  readonly changed: () => void;
}

/** Keys are only counted on request, because it takes long for millions. */
function foot({ search, isReverse, listed, turn, changed }: FootProps): ComponentChild {
  const { prefix } = search;
  const [count, setCount] = useState<string>();
  const ask = (): void => {
    setCount("Counting…");
    void countOf(prefix).then((found) => {
      setCount(typeof found === "string" ? `${found} in all` : found.message);
    });
  };
  const more = listed.cursor === undefined ? "" : "; more load as you scroll";
  const place = `at revision ${grouped(listed.revision)}`;
  const whose = listed.isStale ? ", as this node has them" : "";
  const isPattern = search.parts.length > 0;
  const found = isPattern ? `of ${grouped(listed.searched)} keys match` : "rows";
  const loaded = `${grouped(listed.rows.length)} ${found}${more}, ${place}${whose}`;
  return h(
    "footer",
    {},
    h("p", { class: "note", role: "status" }, count ?? loaded),
    h("button", { type: "button", "aria-pressed": isReverse, onClick: turn }, "Last first"),
    // The node counts and deletes by prefix, which would include keys that do not match.
    !isPattern && h("button", { type: "button", onClick: ask }, "Count"),
    !isPattern && prefix !== "" && folderDeletion(prefix, changed),
  );
}

function folderDeletion(prefix: ByteString, changed: () => void): ComponentChild {
  return h(massDeletion, {
    text: "Delete all…",
    name: shown(prefix),
    count: async () => {
      const found = await countOf(prefix);
      return typeof found === "string" ? `${found} have this prefix.` : found.message;
    },
    remove: (tell) => deleteAll(prefix, tell),
    changed,
  });
}

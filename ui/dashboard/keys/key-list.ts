/** Lists the keys below a prefix or those that match a pattern, with links to other folders. */
import { type ComponentChild, h } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { type ByteString, shown } from "../bytes.ts";
import { massDeletion } from "../mass-deletion.ts";
import { failedRead } from "../outcome.ts";
import { useLive, usePages } from "../reading.ts";
import { keysHash, shownDatabase } from "../route.ts";
import { counted, grouped } from "../words.ts";
import { type Asked, countOf, deleteAll, joined, type Listed, readKeys } from "./pages.ts";
import { rows } from "./rows.ts";
import { type Search, shownSearch, typedSearch } from "./search.ts";

interface ListProps {
  readonly search: Search;
  readonly selected: ByteString | undefined;
}

export function keyList({ search, selected }: ListProps): ComponentChild {
  const [isReverse, setReverse] = useState(false);
  const text = shownSearch(search);
  const { data, refused, isLoading, more } = usePages<Listed>(
    { read: (cursor, signal) => readKeys({ search, isReverse }, cursor, signal) },
    [text, isReverse],
  );
  const pages = isLoading ? undefined : data;
  const listed = useMemo(() => joined(pages ?? []), [pages]);
  const loadMore = (): void => {
    if (refused === undefined) more?.();
  };
  const isEmpty = listed.rows.length === 0 && listed.cursor === undefined;
  const isLoaded = pages !== undefined;
  return h(
    "section",
    { class: "card keys", "aria-label": "Keys" },
    databaseLinks(listed),
    crumbs(search.prefix),
    h(jump, { text, key: `jump ${text}` }),
    failedRead(refused),
    isLoaded && isEmpty && h("p", { class: "empty" }, "No keys here."),
    h(rows, { listed, search, selected, loadMore, key: `rows ${isReverse} ${text}` }),
    h(foot, {
      search,
      listed,
      isReverse,
      key: `foot ${text}`,
      turn: () => setReverse(!isReverse),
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
}

/** Keys are only counted on request, because it takes long for millions. */
function foot({ search, isReverse, listed, turn }: FootProps): ComponentChild {
  const { prefix } = search;
  const [isCounted, setCounted] = useState(false);
  const count = (): void => setCounted(!isCounted);
  const more = listed.cursor === undefined ? "" : "; more load as you scroll";
  const place = `at revision ${grouped(listed.revision)}`;
  const whose = listed.isStale ? ", as this node has them" : "";
  const isPattern = search.parts.length > 0;
  const { length } = listed.rows;
  const matching = `${grouped(length)} of ${counted(listed.searched, "key")} ${length === 1 ? "matches" : "match"}`;
  const loaded = `${isPattern ? matching : counted(length, "row")}${more}, ${place}${whose}`;
  return h(
    "footer",
    {},
    h("p", { class: "note" }, isCounted && h(total, { prefix }), loaded),
    h("button", { type: "button", "aria-pressed": isReverse, onClick: turn }, "Last first"),
    // The node counts and deletes by prefix, which would include keys that do not match.
    !isPattern &&
      h("button", { type: "button", "aria-pressed": isCounted, onClick: count }, "Count"),
    !isPattern && prefix !== "" && folderDeletion(prefix),
  );
}

function total({ prefix }: { readonly prefix: ByteString }): ComponentChild {
  const { data, refused } = useLive(() => countOf(prefix), [prefix]);
  const text = data === undefined ? "Counting…" : `${data} in all.`;
  return h("span", { role: "status" }, `${refused?.message ?? text} `);
}

function folderDeletion(prefix: ByteString): ComponentChild {
  return h(massDeletion, {
    text: "Delete all…",
    name: shown(prefix),
    count: async () => {
      const found = await countOf(prefix);
      return typeof found === "string"
        ? `${found} ${found === "1 key" ? "has" : "have"} this prefix.`
        : found;
    },
    remove: (tell) => deleteAll(prefix, tell),
  });
}

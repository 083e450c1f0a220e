/** Lists the indexes of a database with their state and size, and finds keys by one of them. */
import { type ComponentChild, h } from "preact";
import type { IndexInfo } from "../../../clients/contract.ts";
import { call, isRefused, jsonOf } from "../api.ts";
import { type ByteString, keyOf, shown, shownText } from "../bytes.ts";
import { databaseChoice } from "../controls.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { indexesHash, keysHash, shownDatabase } from "../route.ts";
import { scrollingTable } from "../table.ts";
import { grouped } from "../words.ts";
import { finder } from "./finder.ts";

const NAMES = ["Name", "Prefix", "Fields", "State", "Keys"];
const STATES = { building: "Building", ready: "Ready", failed: "Failed" } as const;

/** `name` is that of the index in which the user searches, or empty. */
export function indexesView({ name }: { readonly name: ByteString }): ComponentChild {
  const { data: indexes, refused } = useLive<readonly IndexInfo[]>(async () => {
    const list = await jsonOf<{ indexes: IndexInfo[] }>(call(`v1/indexes?db=${shownDatabase()}`));
    return isRefused(list) ? list : list.indexes;
  }, []);
  const chosen = indexes?.find((index) => nameOf(index) === name);
  const isMissing = indexes !== undefined && name !== "" && chosen === undefined;
  return h(
    "div",
    { class: "view indexes" },
    h(
      "header",
      { class: "heading" },
      h("h1", {}, "Indexes"),
      databaseChoice((db) => indexesHash("", db)),
    ),
    failedRead(refused),
    indexes &&
      h(
        "section",
        { class: "card", "aria-label": "All indexes" },
        indexes.length === 0
          ? h("p", { class: "empty" }, "No indexes here. Declare one with raft-kv index create.")
          : scrollingTable({ names: NAMES, hasActs: true }, indexes.map(row)),
      ),
    isMissing && h("p", { class: "banner" }, `There is no index ${shown(name)}.`),
    chosen && h(finder, { index: chosen, key: JSON.stringify([name, chosen.on]) }),
  );
}

function nameOf({ name }: IndexInfo): ByteString {
  return keyOf({ key: name });
}

function row(index: IndexInfo): ComponentChild {
  const { prefix, on, unique, optional, state, entries, failure } = index;
  const name = nameOf(index);
  const folder = keyOf({ key: prefix });
  const traits = [...(unique ? ["unique"] : []), ...(optional ? ["optional"] : [])].join(", ");
  const culprits = failure?.keys
    .map(keyOf)
    .map((key) => h("li", {}, h("a", { href: keysHash(folder, key) }, shown(key))));
  const find = { href: indexesHash(name), "aria-label": `Find keys: ${shown(name)}` };
  return h(
    "tr",
    { key: name },
    h("th", { scope: "row" }, shown(name)),
    h("td", {}, h("a", { class: "mono", href: keysHash(folder) }, shown(folder))),
    h("td", {}, on.map(shownText).join(", "), traits && ` (${traits})`),
    h(
      "td",
      {},
      h("span", { class: state === "failed" ? "failed" : "" }, STATES[state]),
      failure && [h("p", { class: "note" }, failure.message), h("ul", { class: "mono" }, culprits)],
    ),
    // The size needs the right to read the whole prefix.
    h("td", {}, entries === undefined ? "–" : grouped(entries)),
    h("td", {}, state === "ready" && h("a", find, "Find keys")),
  );
}

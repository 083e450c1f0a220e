/** Shows the groups of a queue and why they wait, and lets the user limit, pause or cancel one. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { ListedGroup } from "../../../clients/contract.ts";
import { type ByteString, keyOf, shown, typed } from "../bytes.ts";
import { onText, pager } from "../controls.ts";
import { massDeletion } from "../mass-deletion.ts";
import { failedRead } from "../outcome.ts";
import { useLive } from "../reading.ts";
import { grouped } from "../words.ts";
import { cancelGroup, readGroups } from "./calls.ts";
import { reasonView } from "./counts.ts";
import { controlsView } from "./limits.ts";

export function groupsView({ name }: { readonly name: ByteString }): ComponentChild {
  const [text, setText] = useState("");
  const [cursor, setCursor] = useState<string>();
  const place = cursor === undefined ? { after: typed(text) || undefined } : { cursor };
  const { data: page, refused, isLoading } = useLive(() => readGroups(name, place), [text, cursor]);
  if (page === undefined) return false;
  const isWhole = !isLoading && text === "" && (cursor ?? page.cursor) === undefined;
  if (isWhole && page.groups.length === 0) return false;
  const onInput = onText((given) => {
    setText(given);
    setCursor(undefined);
  });
  const field = { value: text, placeholder: "After the name", "aria-label": "After the name" };
  const items = page.groups.map((group) => groupItem(name, group));
  return h(
    "section",
    { class: "card", "aria-label": "Groups" },
    h("header", {}, h("h2", {}, "Groups"), h("input", { ...field, onInput })),
    failedRead(refused),
    items.length === 0
      ? h("p", { class: "empty" }, "No groups on this page.")
      : h("ul", { class: "jobs" }, items),
    pager(cursor, page.cursor, setCursor),
  );
}

function groupItem(name: ByteString, listed: ListedGroup): ComponentChild {
  const { waiting, delayed, claimed, paused, limits = {} } = listed;
  const group = keyOf({ key: listed.group });
  const jobs = `${grouped(waiting)} waiting, ${grouped(delayed)} delayed, ${grouped(claimed)} claimed`;
  const cancelling = h(massDeletion, {
    text: "Cancel its jobs…",
    name: shown(group),
    count: async () => "This deletes all jobs of the group, also running ones.",
    remove: (tell) => cancelGroup({ name, group }, tell),
  });
  const title = shown(group) || "(no group)";
  return h(
    "li",
    { key: group, "aria-label": title },
    h("div", { class: "about" }, h("b", { class: "mono" }, title), h("span", {}, jobs)),
    reasonView(listed),
    group !== "" &&
      h(controlsView, { target: { name, group }, limits, isPaused: paused === true }, cancelling),
  );
}

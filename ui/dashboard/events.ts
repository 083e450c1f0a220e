/** Shows the events of the node that serves this page, newest first. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import type { NodeEvent } from "../../clients/contract.ts";
import type { World } from "./model.ts";
import { clockTime, type EventKind, eventTitle, fieldsText, kindOf } from "./words.ts";

const KINDS: readonly (readonly [EventKind, string])[] = [
  ["leader", "Leaders"],
  ["election", "Elections"],
  ["members", "Members"],
  ["link", "Links"],
  ["slow", "Slow"],
  ["snapshot", "Snapshots"],
  ["trouble", "Trouble"],
  ["other", "Other"],
];

export function eventList({ events }: { readonly events: readonly NodeEvent[] }): ComponentChild {
  if (events.length === 0) return h("p", { class: "empty" }, "Nothing yet.");
  const items = events.map((event) =>
    h(
      "li",
      { key: event.id, class: event.code === "link-restored" ? "" : kindOf(event) },
      h("time", { dateTime: new Date(event.time).toISOString() }, clockTime(event.lastTime)),
      h("p", {}, h("b", {}, eventTitle(event)), " ", h("span", {}, fieldsText(event))),
    ),
  );
  return h("ol", { class: "events" }, items);
}

export function timeline({ world }: { readonly world: World }): ComponentChild {
  const [hidden, setHidden] = useState<ReadonlySet<EventKind>>(new Set());
  const { events, cluster } = world;
  const toggle = (kind: EventKind): void => {
    const next = new Set(hidden);
    if (!next.delete(kind)) next.add(kind);
    setHidden(next);
  };
  const filters = KINDS.map(([kind, name]) => {
    const count = events.filter((event) => kindOf(event) === kind).length;
    const pressed = { "aria-pressed": !hidden.has(kind), onClick: () => toggle(kind) };
    return h("button", { type: "button", ...pressed }, `${name} ${count}`);
  });
  return h(
    "div",
    { class: "view" },
    h("h1", {}, "Timeline"),
    h("p", { class: "note" }, `What happened to node ${cluster?.nodeId ?? ""} since it began.`),
    h("div", { class: "filters", role: "group", "aria-label": "What to show" }, filters),
    h(
      "section",
      { class: "card", "aria-label": "Events" },
      h(eventList, { events: events.filter((event) => !hidden.has(kindOf(event))) }),
    ),
  );
}

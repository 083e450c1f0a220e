/** Shows the schedules of a queue with their next dates, and lets the user end them. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import { type ByteString, shown } from "../bytes.ts";
import { wallMs } from "../clock.ts";
import { pager } from "../controls.ts";
import { useLive } from "../reading.ts";
import { sure } from "../sure.ts";
import { scrollingTable } from "../table.ts";
import { ago, ahead } from "../words.ts";
import type { Writer } from "../writing.ts";
import { endSchedule, readSchedules } from "./calls.ts";

interface SchedulesProps {
  readonly queue: ByteString;
  readonly send: Writer<never>["send"];
}

/** This machine's clock may differ from the leader's, and the page may be some seconds old. */
const OVERDUE_MS = 10_000;

export function schedulesView({ queue, send }: SchedulesProps): ComponentChild {
  const [after, setAfter] = useState<string>();
  const { data: page, refused } = useLive(() => readSchedules(queue, after), [after]);
  if (refused !== undefined) return card(h("p", { class: "empty" }, refused.message));
  if (page === undefined) return false;
  const { schedules, cursor } = page;
  if (schedules.length === 0 && after === undefined && cursor === undefined) return false;
  const rows = schedules.map(({ name, next }) => {
    const act = () => send(() => endSchedule(queue, name));
    return h(
      "tr",
      { key: name },
      h("th", { scope: "row", class: "mono" }, shown(name)),
      nextCell(next),
      h("td", {}, h(sure, { text: "End", name: shown(name), act })),
    );
  });
  return card([
    scrollingTable({ names: ["Name", "Next job"], hasActs: true }, rows),
    pager(after, cursor, setAfter),
  ]);
}

function card(content: ComponentChild): ComponentChild {
  const header = h("header", {}, h("h2", {}, "Schedules"));
  return h("section", { class: "card schedules", "aria-label": "Schedules" }, header, content);
}

function nextCell(next: number | undefined): ComponentChild {
  if (next === undefined) return h("td", {}, "no further date");
  const leftMs = next - wallMs();
  if (leftMs > -OVERDUE_MS) return h("td", {}, leftMs > 0 ? ahead(leftMs) : "now");
  return h("td", { class: "failed" }, `due ${ago(next)} ago: no process runs it, or its job fails`);
}

/** Shows the schedules of a queue with their next dates, and lets the user end them. */
import { type ComponentChild, h } from "preact";
import { useState } from "preact/hooks";
import { type ByteString, shown } from "../bytes.ts";
import { wallMs } from "../clock.ts";
import { pager } from "../controls.ts";
import { sure } from "../sure.ts";
import { scrollingTable } from "../table.ts";
import { ago, ahead } from "../words.ts";
import { endSchedule, readSchedules, useLive } from "./calls.ts";
import type { Write } from "./jobs.ts";

interface SchedulesProps {
  readonly queue: ByteString;
  /** Changes after each write. */
  readonly version: number;
  readonly write: Write;
}

/** This machine's clock may differ from the leader's, and the page may be some seconds old. */
const OVERDUE_MS = 10_000;

export function schedulesView({ queue, version, write }: SchedulesProps): ComponentChild {
  const [after, setAfter] = useState<string>();
  const page = useLive(() => readSchedules(queue, after), [after, version]);
  if (page === undefined) return false;
  if ("kind" in page) return card(h("p", { class: "empty" }, page.message));
  const { schedules, cursor } = page;
  if (schedules.length === 0 && after === undefined && cursor === undefined) return false;
  const rows = schedules.map(({ name, next }) => {
    const act = () => write(endSchedule(queue, name));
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

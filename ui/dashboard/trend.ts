/**
 * Shows the last five minutes of this node: charts with a common marked time, which the pointer or
 * the slider selects, and a table with the same data for people who cannot see the lines.
 */
import { type ComponentChild, h } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Sample } from "../../clients/contract.ts";
import { chart, SPAN_MS } from "./chart.ts";
import { plainKey } from "./shortcut.ts";
import { headOf } from "./table.ts";
import { type Figure, momentText, nearest, TREND, tableRows } from "./trend-figures.ts";
import { clockTime, grouped } from "./words.ts";

const SECONDS = SPAN_MS / 1_000;

interface TrendProps {
  readonly trend: readonly Sample[];
  /** The times of elections. */
  readonly marks: readonly number[];
  readonly nodeId: number | undefined;
}

export function trendCard({ trend, marks, nodeId }: TrendProps): ComponentChild {
  const [isTable, setTable] = useState(false);
  const toggle = (): void => setTable((before) => !before);
  useEffect(() => {
    const pressed = (event: KeyboardEvent): void => {
      if (plainKey(event) === "T") toggle();
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, []);
  return h(
    "section",
    { class: "card", "aria-labelledby": "trend" },
    h(
      "header",
      {},
      h("h2", { id: "trend" }, "Last five minutes"),
      h("span", { class: "note" }, `at node ${nodeId ?? ""}`),
      h("button", { type: "button", "aria-pressed": isTable, onClick: toggle }, "As a table"),
    ),
    isTable ? table(trend) : h(charts, { trend, marks }),
  );
}

function charts({ trend, marks }: Pick<TrendProps, "trend" | "marks">): ComponentChild {
  const [pointed, point] = useState<number | undefined>(undefined);
  const newest = trend.at(-1);
  const from = (newest?.time ?? 0) - SPAN_MS;
  // The marked time leaves the charts as time passes.
  const marked = pointed !== undefined && pointed > from ? pointed : undefined;
  const shown = marked === undefined ? newest : nearest(trend, marked);
  const at = marked === undefined ? SECONDS : Math.round((marked - from) / 1_000);
  const slide = (event: Event): void => {
    const seconds = event.target instanceof HTMLInputElement ? Number(event.target.value) : SECONDS;
    point(seconds >= SECONDS ? undefined : from + seconds * 1_000);
  };
  const when = marked === undefined ? "now" : clockTime(marked);
  return [
    h(
      "div",
      { class: "charts", onPointerLeave: () => point(undefined) },
      TREND.map((each) => h(chart, { ...each, trend, marks, shown, marked, point })),
    ),
    h(
      "label",
      { class: "moment" },
      h("span", {}, "Moment"),
      h("input", {
        type: "range",
        min: 0,
        max: SECONDS,
        value: at,
        onInput: slide,
        "aria-valuetext": `${when}: ${momentText(shown)}`,
      }),
      h("time", {}, when),
    ),
  ];
}

function table(trend: readonly Sample[]): ComponentChild {
  const cells = (figures: readonly Figure[]): ComponentChild =>
    figures.map(({ value }) => h("td", {}, grouped(value)));
  const rows = tableRows(trend).map(({ time, figures }) =>
    h("tr", { key: time }, h("th", { scope: "row" }, clockTime(time)), cells(figures)),
  );
  const names = TREND.flatMap(({ title, unit, lines }) =>
    lines.map(({ name }) => `${title}: ${name}, ${unit}`),
  );
  return h(
    "div",
    { class: "scroll trend", tabIndex: 0, role: "region", "aria-label": "Figures of five minutes" },
    h(
      "table",
      {},
      h(
        "caption",
        {},
        "Each row covers ten seconds: average rates per second, and the highest latencies.",
      ),
      headOf({ names: ["From", ...names] }),
      h("tbody", {}, rows),
    ),
  );
}

/**
 * Draws lines for the last five minutes, for trend.ts. Zero is at the bottom, and a second without
 * a sample is a gap. The lines differ in their dashes as well as in their colours.
 */
import { type ComponentChild, h } from "preact";
import type { Sample } from "../../clients/contract.ts";
import { GAP_MS, type Line } from "./trend-figures.ts";
import { grouped } from "./words.ts";

export const SPAN_MS = 300_000;
const WIDTH = 300;
const HEIGHT = 100;

interface ChartProps {
  readonly title: string;
  readonly unit: string;
  readonly lines: readonly Line[];
  readonly trend: readonly Sample[];
  /** The times of elections. */
  readonly marks: readonly number[];
  /** The sample whose values are shown above the lines. */
  readonly shown: Sample | undefined;
  /** The time of the vertical line through all charts. */
  readonly marked: number | undefined;
  /** Called when the pointer moves to another time. */
  readonly point: (time: number) => void;
}

/** Returns 1, 2, 3, 5 or 6 times a power of ten, so that the scale seldom changes. */
export function niceMaximum(value: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, value)));
  return [1, 2, 3, 5, 6, 10].map((step) => step * power).find((each) => each >= value) ?? value;
}

function pathOf(trend: readonly Sample[], { of }: Line, from: number, maximum: number): string {
  let last = 0;
  return trend
    .map((sample) => {
      const x = ((sample.time - from) / SPAN_MS) * WIDTH;
      const y = HEIGHT * (1 - Math.min(1, of(sample) / maximum));
      const command = sample.time - last > GAP_MS ? "M" : "L";
      last = sample.time;
      return `${command}${x.toFixed(1)} ${y.toFixed(1)}`;
    })
    .join("");
}

function upright(name: string, time: number, from: number): ComponentChild {
  const x = ((time - from) / SPAN_MS) * WIDTH;
  return h("path", { class: name, d: `M${x.toFixed(1)} 0V${HEIGHT}` });
}

export function chart(props: ChartProps): ComponentChild {
  const { title, unit, lines, trend, marks, shown, marked, point } = props;
  const from = (trend.at(-1)?.time ?? 0) - SPAN_MS;
  const drawn = trend.filter(({ time }) => time > from);
  const maximum = niceMaximum(
    Math.max(1, ...drawn.flatMap((each) => lines.map(({ of }) => of(each)))),
  );
  const newest = lines.map(({ name, of }, at) =>
    h(
      "span",
      {},
      h("i", { class: `swatch line-${at}`, "aria-hidden": "true" }),
      `${name} `,
      h("b", {}, shown === undefined ? "–" : grouped(of(shown))),
    ),
  );
  const plot = h(
    "svg",
    { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" },
    h("path", { class: "grid", d: `M0 0H${WIDTH}M0 ${HEIGHT / 2}H${WIDTH}M0 ${HEIGHT}H${WIDTH}` }),
    marks.filter((time) => time > from).map((time) => upright("election", time, from)),
    lines.map((line, at) =>
      h("path", { class: `line line-${at}`, d: pathOf(drawn, line, from, maximum) }),
    ),
    marked !== undefined && upright("marked", marked, from),
  );
  const moved = (event: PointerEvent): void => {
    if (!(event.currentTarget instanceof Element)) return;
    const { left, width } = event.currentTarget.getBoundingClientRect();
    point(from + ((event.clientX - left) / width) * SPAN_MS);
  };
  return h(
    "figure",
    { class: "chart" },
    h("figcaption", {}, h("h3", {}, title, h("em", {}, unit)), h("p", { class: "newest" }, newest)),
    h(
      "div",
      { class: "plot", onPointerMove: moved },
      h("span", { class: "top" }, grouped(maximum)),
      plot,
    ),
    h(
      "p",
      { class: "axis", "aria-hidden": "true" },
      h("span", {}, "5 min ago"),
      h("span", {}, "now"),
    ),
  );
}

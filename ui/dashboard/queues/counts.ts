/** The counts of a queue, and a small chart of its waiting jobs since the view was opened. */
import { type ComponentChild, h } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { ListedGroup, QueueCounts } from "../../../clients/contract.ts";
import { niceMaximum } from "../chart.ts";
import { ahead, duration, grouped } from "../words.ts";

/** Two minutes. */
const SAMPLES_MAX = 60;
const HEIGHT = 30;
/** A few jobs do not fill the chart. */
const SCALE_MIN = 10;

const REASONS = {
  pause: "Waits for the end of a pause.",
  concurrency: "Waits for a running job to end: the concurrency is reached.",
  rate: "Waits for the next window: the rate is reached.",
  order: "Waits for an earlier job, which runs or will be retried.",
  groups: "Waits because each group with jobs is paused or at a limit.",
} as const;

export function countsView({ counts }: { readonly counts: QueueCounts }): ComponentChild {
  const [backlog, setBacklog] = useState<readonly number[]>([]);
  useEffect(() => setBacklog((old) => [...old, counts.waiting].slice(-SAMPLES_MAX)), [counts]);
  const { waiting, delayed, claimed, dead, oldestMs } = counts;
  return h(
    "div",
    { class: "counts" },
    h(
      "dl",
      {},
      figure("Waiting", grouped(waiting)),
      figure("Delayed", grouped(delayed)),
      figure("Claimed", grouped(claimed)),
      figure("Dead", grouped(dead), dead > 0 ? "failed" : ""),
      figure("Longest wait", waiting > 0 ? duration(oldestMs) : "–"),
    ),
    backlogChart(backlog),
    reasonView(counts),
  );
}

/** Says why jobs wait. A pause also shows while no job waits. */
export function reasonView({
  limitedBy,
  paused,
  resumesInMs,
}: Pick<ListedGroup, "limitedBy" | "paused" | "resumesInMs">): ComponentChild {
  const pause =
    resumesInMs === undefined
      ? "Paused until it is resumed."
      : `Paused; resumes ${ahead(resumesInMs)}.`;
  const text = paused ? pause : limitedBy && REASONS[limitedBy];
  return text && h("p", { class: "reason" }, text);
}

function figure(name: string, text: string, tone = ""): ComponentChild {
  return h("div", {}, h("dt", {}, name), h("dd", { class: tone }, text));
}

/** The samples fill the whole width. A single one is a level line. */
function backlogChart(backlog: readonly number[]): ComponentChild {
  const [first = 0] = backlog;
  const samples = backlog.length > 1 ? backlog : [first, first];
  const most = niceMaximum(Math.max(SCALE_MIN, ...samples));
  const width = samples.length - 1;
  const line = samples.map((count, at) => `${at} ${HEIGHT * (1 - count / most)}`);
  const attributes = {
    class: "backlog",
    viewBox: `0 0 ${width} ${HEIGHT}`,
    preserveAspectRatio: "none",
    role: "img",
    "aria-label": `Waiting jobs: from ${grouped(first)} to ${grouped(samples.at(-1) ?? 0)}`,
  } as const;
  const plot = h(
    "svg",
    attributes,
    h("path", { class: "grid", d: `M0 0H${width}M0 ${HEIGHT}H${width}` }),
    h("path", { class: "area", d: `M0 ${HEIGHT}L${line.join("L")}V${HEIGHT}Z` }),
    h("path", { class: "line", d: `M${line.join("L")}` }),
  );
  const scale = h("p", { class: "scale" }, h("span", {}, grouped(most)), h("span", {}, "0"));
  return h("div", { class: "scaled" }, scale, plot);
}

/**
 * Checks whether an alert in docs/monitoring fires for the metrics of real nodes. Metrics from
 * before and during a problem are passed to Prometheus's own tool, as if it had scraped them for an
 * hour. Counters continue to increase at the rate between the two.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../cluster-process.ts";

const RULES = join(ROOT, "docs", "monitoring", "alerts.yml");
const MINUTES = 60;

/** A node's answer to `GET /metrics`; undefined if it does not answer. */
export type Scrape = string | undefined;

export interface Scrapes {
  readonly before: Scrape;
  readonly within: Scrape;
}

interface Series {
  readonly series: string;
  readonly values: string;
}

export const hasPromtool = spawnSync("promtool", ["--version"]).status === 0;

/** Returns the tool's output if the alert does not fire, or undefined if it does. */
export function silenceOf(alert: string, nodes: readonly Scrapes[]): string | undefined {
  const [, rule = ""] =
    new RegExp(`alert: ${alert}\\n(.*?)(?:- alert|$)`, "su").exec(readFileSync(RULES, "utf8")) ??
    [];
  const input = nodes.flatMap((node, at) => seriesOf(node, `10.0.0.${at + 1}:8001`, rule));
  const fired = `count_over_time(ALERTS{alertname="${alert}",alertstate="firing"}[1h])`;
  const expectation = {
    expr: `clamp_max(count(${fired}), 1) or vector(0)`,
    eval_time: `${MINUTES}m`,
    exp_samples: [{ labels: "{}", value: 1 }],
  };
  const tests = [{ interval: "1m", input_series: input, promql_expr_test: [expectation] }];
  const problem = problemWithRules(tests);
  return problem && `${problem}\n${JSON.stringify(input, undefined, 1)}`;
}

/** Runs tests in the format of `promtool test rules`. Returns the tool's output if one fails. */
export function problemWithRules(tests: readonly object[]): string | undefined {
  const folder = mkdtempSync(join(tmpdir(), "raft-kv-alerts-"));
  try {
    const file = join(folder, "test.yml");
    // JSON is also valid YAML.
    writeFileSync(file, JSON.stringify({ rule_files: [RULES], evaluation_interval: "1m", tests }));
    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file]);
    return status === 0 ? undefined : `promtool: ${stdout}${stderr}`;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the series that the rule uses. */
function seriesOf({ before, within }: Scrapes, instance: string, rule: string): readonly Series[] {
  const own = `job="raft-kv",instance="${instance}"`;
  const up = { series: `up{${own}}`, values: `1 ${Number(within !== undefined)}x${MINUTES}` };
  const text = within ?? "";
  const counts = new Set(
    Array.from(text.matchAll(/^# TYPE (\w+) (?:counter|histogram)$/gmu), ([, name]) => name),
  );
  const earlier = samplesOf(before ?? "");
  const samples = [...samplesOf(text)].flatMap(([sample, value]): Series[] => {
    const [, name = "", labels = ""] = /^(\w+)(?:\{(.*)\})?$/u.exec(sample) ?? [];
    if (!rule.includes(name)) return [];
    const first = earlier.get(sample) ?? value;
    const isCounted = counts.has(name.replace(/_(?:bucket|sum|count)$/u, ""));
    const series = `${name}{${labels === "" ? own : `${labels},${own}`}}`;
    const values = isCounted
      ? `${first}+${value - first}x${MINUTES}`
      : `${first} ${value}x${MINUTES}`;
    return [{ series, values }];
  });
  return [up, ...samples];
}

function samplesOf(text: string): ReadonlyMap<string, number> {
  const lines = text.matchAll(/^(\w+(?:\{.*\})?) (\S+)$/gmu);
  return new Map(Array.from(lines, ([, sample = "", value]) => [sample, Number(value)]));
}

/** Statistics of lost leaders, by the kind of loss and by which node had just returned. */
import { type Loss, RETURNS, WAYS } from "./run.ts";

/** The limits for 200 losses: 95 percent must be within the first, and all within the second. */
export const GAP_P95_MS = 700;
export const GAP_WORST_MS = 1_300;

export function describeLoss({ way, returned, gapMs, wastedTerms }: Loss, number: number): string {
  const before = returned === "nobody" ? "" : `, after ${returned} came back`;
  const wasted = wastedTerms === 0 ? "" : `, ${wastedTerms} elections without a winner`;
  const what = `leader ${way}${before}`.padEnd(52);
  return `${String(number).padStart(4)}  ${what} next write after ${gapMs.toFixed(0)} ms${wasted}`;
}

export function describeLosses(losses: readonly Loss[]): readonly string[] {
  const head = `${"the leader is".padEnd(40)}  count  median     p95   worst  without a winner`;
  const rows = [
    ...WAYS.map((way) => row(way, losses, (loss) => loss.way === way)),
    ...RETURNS.map((who) => row(`${who} came back`, losses, (loss) => loss.returned === who)),
    row("lost", losses, () => true),
  ];
  return ["", head, ...rows.filter((line) => line !== "")];
}

function row(name: string, losses: readonly Loss[], isMeant: (loss: Loss) => boolean): string {
  const meant = losses.filter(isMeant);
  if (meant.length === 0) return "";
  const gaps = meant.map(({ gapMs }) => gapMs);
  const figures = [quantile(gaps, 0.5), quantile(gaps, 0.95), quantile(gaps, 1)];
  const wasted = meant.reduce((sum, loss) => sum + loss.wastedTerms, 0);
  const columns = figures.map((ms) => ms.toFixed(0).padStart(7));
  const count = String(meant.length).padStart(6);
  return [name.padEnd(40), count, ...columns, String(wasted).padStart(17)].join(" ");
}

/** Returns the smallest value that at least this share of all values does not exceed. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0;
}

/** Returns descriptions of the limits that were exceeded. */
export function slowLosses(losses: readonly Loss[]): readonly string[] {
  const gaps = losses.map(({ gapMs }) => gapMs);
  const p95 = quantile(gaps, 0.95);
  const worst = quantile(gaps, 1);
  const problems: string[] = [];
  if (p95 > GAP_P95_MS) problems.push(`p95 is ${p95.toFixed(0)} ms, more than ${GAP_P95_MS}`);
  if (worst > GAP_WORST_MS) {
    problems.push(`the worst is ${worst.toFixed(0)} ms, more than ${GAP_WORST_MS}`);
  }
  return problems;
}

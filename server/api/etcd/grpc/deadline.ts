/** How long a client waits for a call: up to eight digits and a unit. */

const MS_PER_UNIT: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};
const FORM = /^(\d{1,8})([HMSmun])$/u;
/**
 * The client must time out first: clientv3 retries a call that the server ends before its deadline,
 * even a write.
 */
export const LATER_MS = 100;
/** Timers of Node.js can be no longer. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Returns when to end the call, from now on; undefined if the text has another form. */
export function deadlineMs(text: string): number | undefined {
  const [, digits = "", unit = ""] = FORM.exec(text) ?? [];
  const unitMs = MS_PER_UNIT[unit];
  if (unitMs === undefined) return undefined;
  return Math.min(Math.ceil(Number(digits) * unitMs) + LATER_MS, TIMER_MS_MAX);
}

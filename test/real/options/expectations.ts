/** The two forms in which most rows state what they expect. */
import assert from "node:assert/strict";
import { PATIENCE_MS, until } from "../support/cluster-process.ts";

export async function eventually(
  what: string,
  holds: () => boolean | Promise<boolean>,
  limitMs = PATIENCE_MS,
): Promise<void> {
  await until({ what, limitMs }, async () => ((await holds()) ? true : undefined));
}

/** `outcomes` has one text for each place at which an effect is expected. */
export function assertEach(outcomes: Readonly<Record<string, string>>, expected: RegExp): void {
  const others = Object.entries(outcomes).filter(([, outcome]) => !expected.test(outcome));
  assert.deepEqual(Object.fromEntries(others), {}, `not ${expected}: ${JSON.stringify(others)}`);
}

/**
 * Runs the scripts in files (`golden-script.ts` has the format). UPDATE_GOLDEN=1 replaces their
 * output; review the difference like code, because it is a claim about correctness.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { GoldenCluster } from "./golden-cluster.ts";
import { parseScript, runBlock } from "./golden-script.ts";

/** Runs a script and returns it with its current output. */
function runScript(text: string): string {
  const cluster = new GoldenCluster();
  const blocks = parseScript(text).map(({ input }) => {
    const trimmed = input.join("\n").trim();
    return `${trimmed}\n---\n${runBlock(cluster, input).join("\n")}\n`;
  });
  return blocks.join("\n");
}

/** Returns the text of the file, and the text that it should have. */
export function compareScript(path: string): {
  readonly expected: string;
  readonly actual: string;
} {
  const expected = readFileSync(path, "utf8");
  const actual = runScript(expected);
  if (process.env["UPDATE_GOLDEN"] === undefined) return { expected, actual };
  writeFileSync(path, actual);
  return { expected: actual, actual };
}

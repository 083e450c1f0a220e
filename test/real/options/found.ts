/** Founds a cluster of the one node that waits with `--discover`, as an operator does. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { PATIENCE_MS, serverScript } from "../support/cluster-process.ts";
import { flagsOf, type Options } from "./bench.ts";

/** `raft-kv found` names its options as a node does. */
export async function found(options: Options): Promise<void> {
  const words = [serverScript(), "found", "--nodes", "1", ...flagsOf(options)];
  await promisify(execFile)(process.execPath, words, { timeout: PATIENCE_MS });
}

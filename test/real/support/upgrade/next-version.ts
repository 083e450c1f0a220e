/**
 * A simulated next version for tests of upgrades. It has other formats for log entries, snapshots
 * and the state hash, and uses them from the next feature level on. It is built from the current
 * sources with a few edited lines, so that every change is also tested with a later version.
 *
 * If an edit no longer fits the sources, it must be rewritten. next-version.test.ts in test/meta
 * finds such edits.
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Plugin } from "esbuild";
import { buildCommand } from "../../../../scripts/build-command.mjs";
import { FEATURE_LEVEL_MAX } from "../../../../server/kv/index.ts";
import type { Edit } from "../../../meta/planted/planted-bug.ts";
import { edited, ROOT } from "../../../meta/planted/source-tree.ts";

export const NEXT_VERSION = "999.0.0";
export const NEXT_LEVEL = FEATURE_LEVEL_MAX + 1;

const COMMAND_LIST = "raft/command-list.ts";
const SNAPSHOT_FORMAT = "server/kv/5-machine/snapshot/snapshot-format.ts";

export const NEXT_EDITS: readonly Edit[] = [
  {
    file: "server/kv/5-machine/kv-state-machine.ts",
    find: `export const FEATURE_LEVEL_MAX = ${FEATURE_LEVEL_MAX};`,
    replace: `export const FEATURE_LEVEL_MAX = ${NEXT_LEVEL};`,
  },
  // Lists of commands begin with a 3, which the current build treats as an unknown command.
  {
    file: "server/replica/requests/proposer.ts",
    find: "const proposed = node.propose(data, nowMs, asOf);",
    replace:
      `if (this.#deps.machine.featureLevel >= ${NEXT_LEVEL}) data[0] = 3;\n` +
      "    const proposed = node.propose(data, nowMs, asOf);",
  },
  {
    file: COMMAND_LIST,
    find: "const LIST = 2;",
    replace:
      "const isList = (data: Uint8Array) => data[0] === 2 || data[0] === 3;\nconst LIST = 2;",
  },
  { file: COMMAND_LIST, find: "return data[0] === LIST ?", replace: "return isList(data) ?" },
  { file: COMMAND_LIST, find: "|| entry.data[0] !== LIST", replace: "|| !isList(entry.data)" },
  { file: COMMAND_LIST, find: "return data[0] === LIST &&", replace: "return isList(data) &&" },
  { file: COMMAND_LIST, find: "if (data[0] !== LIST) {", replace: "if (!isList(data)) {" },
  // One section of snapshots has a new version.
  {
    file: SNAPSHOT_FORMAT,
    find: "export const SESSIONS_VERSION = 4;",
    replace: "export const SESSIONS_VERSION = 5;",
  },
  {
    file: SNAPSHOT_FORMAT,
    find: "if (hasRequestFingerprints) return SESSIONS_VERSION;",
    replace: `if (hasRequestFingerprints) return featureLevel < ${NEXT_LEVEL} ? 4 : SESSIONS_VERSION;`,
  },
  // The hash includes the level again, so a member that raised its level at another entry has a
  // different hash.
  {
    file: "server/kv/1-store/hashes/state-hash.ts",
    find: "sum.uint(numbers.featureLevel);",
    replace:
      "sum.uint(numbers.featureLevel);\n" +
      `  if (numbers.featureLevel >= ${NEXT_LEVEL}) sum.uint(numbers.featureLevel);`,
  },
];

/** Builds the next version in the directory. Resolves with the path of its script. */
export async function buildNextVersion(directory: string): Promise<string> {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "package.json"), JSON.stringify({ version: NEXT_VERSION }));
  const home = join(directory, "dist", "bin");
  await buildCommand(home, [editing(NEXT_EDITS)]);
  return join(home, "raft-kv.cjs");
}

function editing(edits: readonly Edit[]): Plugin {
  return {
    name: "editing",
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const file = relative(ROOT, path);
        const own = edits.filter((edit) => edit.file === file);
        if (own.length === 0) return undefined;
        return { contents: own.reduce(edited, readFileSync(path, "utf8")), loader: "ts" };
      });
    },
  };
}

/**
 * The production core with accessible private fields, so that they can be read and copied. It is a
 * bundle of the same files in which `#name` is replaced by `$name`. The only other changes are the
 * faults that a test plants. So the core needs no special interface for the model checker.
 */
import { readFileSync } from "node:fs";
import { relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import type * as Core from "../../../raft/index.ts";
import type { Edit } from "../../meta/planted/planted-bug.ts";

export type OpenCore = typeof Core;

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const PRIVATE_NAME = /#(?=[a-zA-Z])/gu;

export async function openCore(edits: readonly Edit[] = []): Promise<OpenCore> {
  const left = new Set(edits);
  const { outputFiles } = await build({
    entryPoints: [`${ROOT}/raft/index.ts`],
    bundle: true,
    write: false,
    format: "esm",
    target: "node20",
    logLevel: "silent",
    plugins: [
      {
        name: "open",
        setup({ onLoad }) {
          onLoad({ filter: /\.ts$/ }, ({ path }) => {
            const file = relative(ROOT, path).replaceAll(sep, "/");
            const text = planted(readFileSync(path, "utf8"), file, left);
            return { contents: text.replaceAll(PRIVATE_NAME, "$$"), loader: "ts" };
          });
        },
      },
    ],
  });
  const [missed] = left;
  if (missed !== undefined) throw new Error(`${missed.file} is no part of the core`);
  const text = outputFiles[0]?.text ?? "";
  return (await import(`data:text/javascript,${encodeURIComponent(text)}`)) as OpenCore;
}

function planted(text: string, file: string, left: Set<Edit>): string {
  let changed = text;
  for (const edit of left) {
    if (edit.file !== file) continue;
    const parts = changed.split(edit.find);
    if (parts.length !== 2)
      throw new Error(`${file} holds ${parts.length - 1} times: ${edit.find}`);
    changed = parts.join(edit.replace);
    left.delete(edit);
  }
  return changed;
}

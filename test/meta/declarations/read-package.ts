/**
 * Reads everything that the `exports` of a built package reach. The compiler resolves the types, so
 * a field may move into a base interface, and a type may be derived from a schema.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { API, type Project, SymbolFlags } from "typescript/unstable/sync";
import { z } from "zod";
import { ROOT } from "../../real/support/cluster-process.ts";
import { ShapeReader } from "./shape-reader.ts";
import type { Declarations, Exported } from "./shapes.ts";

const manifestSchema = z.object({
  name: z.string(),
  exports: z.record(z.string(), z.object({ types: z.string() })),
});

/** Those of a strict program. They are fixed, because recorded declarations depend on them. */
const COMPILER_OPTIONS = {
  target: "es2023",
  module: "nodenext",
  strict: true,
  exactOptionalPropertyTypes: true,
  types: ["node"],
  typeRoots: [join(ROOT, "node_modules", "@types")],
  paths: { hono: [join(ROOT, "node_modules", "hono", "dist", "types", "index.d.ts")] },
};

export function readPackage(folder: string): Declarations {
  assert(!folder.includes("node_modules"), "types below node_modules are only named, not read");
  const manifest = readFileSync(join(folder, "package.json"), "utf8");
  const { name, exports } = manifestSchema.parse(JSON.parse(manifest));
  const entries = Object.entries(exports).map(([path, { types }]) => {
    return { name: `${name}${path.slice(1)}`, file: resolve(folder, types) };
  });
  const home = mkdtempSync(join(tmpdir(), "raft-kv-declarations-"));
  const api = new API({ cwd: home });
  try {
    const config = join(home, "tsconfig.json");
    const files = entries.map(({ file }) => file);
    writeFileSync(config, JSON.stringify({ compilerOptions: COMPILER_OPTIONS, files }));
    const [project] = api.updateSnapshot({ openProjects: [config] }).getProjects();
    assert(project !== undefined, "the compiler has opened the project");
    const reader = new ShapeReader(project);
    const exported = entries.flatMap((entry) => exportsOf(entry, project, reader));
    return { exports: exported, shapes: reader.shapes };
  } finally {
    api.close();
    rmSync(home, { recursive: true, force: true });
  }
}

function exportsOf(
  entry: { readonly name: string; readonly file: string },
  { program, checker }: Project,
  reader: ShapeReader,
): readonly Exported[] {
  const source = program.getSourceFile(entry.file);
  const module = source && checker.getSymbolAtLocation(source);
  assert(module !== undefined, `${entry.file} is no module; is the package built?`);
  return checker.getExportsOfModule(module).flatMap((exported) => {
    const name = `${entry.name} ${exported.name}`;
    const isAlias = (exported.flags & SymbolFlags.Alias) !== 0;
    const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
    const meanings: Exported[] = [];
    if (symbol.flags & SymbolFlags.Type) {
      const type = reader.read(checker.getDeclaredTypeOfSymbol(symbol));
      const typeParameters = reader.typeParametersOf(symbol.declarations[0]?.resolve());
      meanings.push({ name, meaning: "type", typeParameters, type });
    }
    // A class that is exported with `export type` is no value for a program.
    if (symbol.flags & SymbolFlags.Value && !reader.isTypeOnly(exported)) {
      const type = reader.read(checker.getTypeOfSymbol(symbol));
      meanings.push({ name, meaning: "value", typeParameters: [], type });
    }
    return meanings;
  });
}

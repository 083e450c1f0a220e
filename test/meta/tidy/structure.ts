/**
 * Rules that keep the tree readable from the bottom up: the layers of server/kv, the size of import
 * circles, and the size of folders. Imports of types count like all others. Tests are exempt from
 * the layers and the size of folders.
 */
import { posix } from "node:path";
import { isTestSupport, resolve, type SourceFile, type Violation } from "./layout.ts";
import { codeOf, importsOf } from "./scan.ts";

const CIRCLE_FILES_MAX = 12;
const CIRCLE_FOLDERS_MAX = 3;
const LOOSE_FILES_MAX = 40;

const KV = "server/kv/";
/** These stand above all layers. */
const KV_ENTRIES: readonly string[] = [`${KV}index.ts`, `${KV}utf8.ts`];

/** The folder of a layer begins with its number. Returns undefined for a file in no layer. */
function layerOf(path: string): number | undefined {
  if (KV_ENTRIES.includes(path)) return Number.POSITIVE_INFINITY;
  const number = /^server\/kv\/(\d)-[^/]+\//u.exec(path)?.[1];
  return number === undefined ? undefined : Number(number);
}

function targetsOf({ path, text }: SourceFile): readonly { target: string; line: number }[] {
  return importsOf(text, codeOf(text))
    .filter(({ specifier, isFileName }) => specifier.startsWith(".") && !isFileName)
    .map(({ specifier, line }) => ({ target: resolve(path, specifier), line }));
}

export function upwardImports(files: readonly SourceFile[]): readonly Violation[] {
  const inKv = files.filter(({ path }) => path.startsWith(KV) && !isTestSupport(path));
  return inKv.flatMap((file) => {
    const { path } = file;
    const layer = layerOf(path);
    if (layer === undefined) return [{ path, line: 0, message: "the file is in no layer" }];
    return targetsOf(file)
      .filter(({ target }) => (layerOf(target) ?? 0) > layer)
      .map(({ target, line }) => ({ path, line, message: `${target} is in a higher layer` }));
  });
}

export function largeCircles(files: readonly SourceFile[]): readonly Violation[] {
  const graph = new Map(
    files.map((file) => [file.path, targetsOf(file).map(({ target }) => target)]),
  );
  return circlesOf(graph)
    .filter((circle) => circle.length > CIRCLE_FILES_MAX)
    .map((circle) => ({
      path: circle[0] ?? "",
      line: 0,
      message: `an import circle of ${circle.length} files, more than ${CIRCLE_FILES_MAX}: ${circle.join(" ")}`,
    }));
}

/** The folders of the layers above the stores, each with its subfolders. */
export function folderCircles(files: readonly SourceFile[]): readonly Violation[] {
  const folderOf = (path: string): readonly string[] =>
    /^server\/kv\/[2-9]-[^/]+\/[^/]+\//u.exec(path) ?? [];
  const graph = new Map<string, string[]>();
  for (const file of files.filter(({ path }) => !isTestSupport(path))) {
    for (const folder of folderOf(file.path)) {
      const targets = targetsOf(file).flatMap(({ target }) => folderOf(target));
      graph.set(folder, [...(graph.get(folder) ?? []), ...targets]);
    }
  }
  return circlesOf(graph)
    .filter((circle) => circle.length > CIRCLE_FOLDERS_MAX)
    .map((circle) => ({
      path: circle[0] ?? "",
      line: 0,
      message: `an import circle of more than ${CIRCLE_FOLDERS_MAX} folders: ${circle.join(" ")}`,
    }));
}

/** Returns the strongly connected components, by Tarjan's algorithm. */
function circlesOf(graph: ReadonlyMap<string, readonly string[]>): readonly (readonly string[])[] {
  const order = new Map<string, number>();
  const finished = new Set<string>();
  const stack: string[] = [];
  const circles: string[][] = [];
  /** Returns the earliest unfinished file that this one leads to. */
  const visit = (path: string): number => {
    if (finished.has(path)) return Number.POSITIVE_INFINITY;
    const known = order.get(path);
    if (known !== undefined) return known;
    const own = order.size;
    order.set(path, own);
    const depth = stack.push(path) - 1;
    const earliest = Math.min(own, ...(graph.get(path) ?? []).map(visit));
    if (earliest === own) {
      const circle = stack.splice(depth);
      for (const member of circle) finished.add(member);
      circles.push(circle);
    }
    return earliest;
  };
  for (const path of graph.keys()) visit(path);
  return circles;
}

export function crowdedFolders(files: readonly SourceFile[]): readonly Violation[] {
  const counts = new Map<string, number>();
  for (const { path } of files) {
    if (!path.startsWith("server/") || isTestSupport(path)) continue;
    const folder = posix.dirname(path);
    counts.set(folder, (counts.get(folder) ?? 0) + 1);
  }
  return [...counts]
    .filter(([, count]) => count > LOOSE_FILES_MAX)
    .map(([path, count]) => ({
      path,
      line: 0,
      message: `${count} loose source files, more than ${LOOSE_FILES_MAX}`,
    }));
}

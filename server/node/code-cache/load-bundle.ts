/**
 * Loads a CommonJS bundle with V8's code cache, so that a start need not parse it
 * (docs/design/build.md). No problem with the cache keeps the bundle from loading.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { Script } from "node:vm";
import { cacheHome, privateDirectory } from "./cache-directory.ts";
import { keyOf, readEntry, writeEntry } from "./cache-entries.ts";

export type CacheOutcome =
  | { readonly cache: "used" | "written" }
  | { readonly cache: "unavailable"; readonly problem: string };

export interface LoadedBundle<Exports> {
  readonly exports: Exports;
  readonly outcome: CacheOutcome;
  /** Evaluates the compiled bundle once more, and returns the new exports. */
  readonly evaluate: () => Exports;
}

type OpenCache =
  | { readonly code: Buffer | undefined; readonly write: (code: Uint8Array) => void }
  | { readonly code?: undefined; readonly problem: string };

/** Without a line break, so that stack traces have the lines of the file. */
const WRAPPER = "(function (exports, require, module, __filename, __dirname) { ";

export function loadBundle<Exports>(
  path: string,
  environment: NodeJS.ProcessEnv,
): LoadedBundle<Exports> {
  // Reading the file as text would free large blocks before the parser runs. glibc then raises its
  // thresholds, and never returns the parser's memory.
  const source = readFileSync(path);
  const cache = openCache(source, environment);
  const text = `${WRAPPER}${source.toString()}\n})`;
  const script = new Script(text, { filename: path, cachedData: cache.code });
  const evaluate = evaluator<Exports>(script, path);
  return { exports: evaluate(), outcome: keep(script, cache), evaluate };
}

/** A closure in `loadBundle` would keep the source and the cache's entry in memory. */
function evaluator<Exports>(script: Script, path: string): () => Exports {
  return () => {
    const module = { exports: {} };
    script.runInThisContext()(module.exports, createRequire(path), module, path, dirname(path));
    return module.exports as Exports;
  };
}

function openCache(source: Uint8Array, environment: NodeJS.ProcessEnv): OpenCache {
  const user = process.geteuid?.();
  if (user === undefined) return { problem: "this system does not tell who can write to a file" };
  try {
    const directory = privateDirectory(cacheHome(environment), user);
    const key = keyOf(source);
    const write = (code: Uint8Array): void => writeEntry(directory, key, code);
    return { code: readEntry(directory, key, user), write };
  } catch (error) {
    return { problem: String(error) };
  }
}

/** The script has run by now, so its entry also has the functions that loading it calls. */
function keep(script: Script, cache: OpenCache): CacheOutcome {
  if ("problem" in cache) return { cache: "unavailable", problem: cache.problem };
  if (script.cachedDataRejected === false) return { cache: "used" };
  try {
    cache.write(script.createCachedData());
    return { cache: "written" };
  } catch (error) {
    return { cache: "unavailable", problem: String(error) };
  }
}

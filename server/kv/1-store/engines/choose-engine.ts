/** Finds the engine for the value of `--engine`. */
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { cwd } from "node:process";
import type { EngineFiles } from "./durable/durable-engines.ts";
import type { OpenEngine } from "./engine.ts";
import { type Lmdb, LmdbFiles } from "./lmdb.ts";
import { SkipListEngine } from "./skip-list.ts";

/** An engine cannot be used. The message contains the reason and the solution. */
export class EngineError extends Error {
  override readonly name = "EngineError";
  readonly code = "ENGINE";
}

export type EngineChoice =
  /** The default store, which needs no engine. */
  | { readonly kind: "memory" }
  | { readonly kind: "engine"; readonly open: OpenEngine }
  /** An engine whose data survives the process: see durable/. */
  | { readonly kind: "durable"; readonly files: EngineFiles };

/**
 * `choice` is `memory`, `skip-list`, `disk` or the path of a module. Engines on a disk may use
 * `directory`, which no other code uses, for as long as `confirmLock` allows it.
 */
export function chooseEngine(
  choice: string,
  directory: string,
  confirmLock = (): boolean => true,
): EngineChoice {
  switch (choice) {
    case "memory":
      return { kind: "memory" };
    case "skip-list":
      return { kind: "engine", open: () => new SkipListEngine() };
    case "disk":
      return { kind: "durable", files: new LmdbFiles(requireLmdb(), directory, confirmLock) };
    default:
      return { kind: "engine", open: ownEngine(resolve(choice)) };
  }
}

function requireLmdb(): Lmdb {
  // Searches beside this program, and in the project in which it was started.
  for (const place of [import.meta.url, join(cwd(), "package.json")]) {
    try {
      const lmdb: Lmdb = createRequire(place)("lmdb");
      return lmdb;
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }
  throw new EngineError(
    "--engine disk needs the package lmdb: npm install lmdb, with --global if raft-kv was installed so",
  );
}

function ownEngine(path: string): OpenEngine {
  let loaded: unknown;
  try {
    loaded = createRequire(import.meta.url)(path);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new EngineError(`--engine ${path} cannot be loaded: ${reason}`, { cause: error });
  }
  const open = isObject(loaded) && "default" in loaded ? loaded.default : loaded;
  if (!isOpenEngine(open)) {
    throw new EngineError(`--engine ${path} exports no function that makes an engine`);
  }
  return open;
}

/** Checks only the type. The author of an engine tests its behaviour with `checkEngine`. */
function isOpenEngine(value: unknown): value is OpenEngine {
  return typeof value === "function";
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function isNotFound(error: unknown): boolean {
  return isObject(error) && "code" in error && error.code === "MODULE_NOT_FOUND";
}

/**
 * Runs scripts in one state of Lua, in which they leave nothing behind. A state that has needed
 * much memory, or that may be damaged, is replaced.
 */

import type { ByteString } from "../../../kv/index.ts";
import { ownCopyOf } from "../wire/own-copy.ts";
import type { Protocol } from "../wire/reply.ts";
import { BIT_LIBRARY } from "./lua/bits.ts";
import { pushCjson } from "./lua/cjson.ts";
import { FORMAT_FUNCTIONS } from "./lua/format.ts";
import { DEFAULT_SETTINGS, type JsonSettings } from "./lua/json-settings.ts";
import { type HostFunction, Lua, TYPE } from "./lua/lua.ts";
import { Randomness } from "./lua/mathematics.ts";
import { MESSAGE_PACK_LIBRARY } from "./lua/message-pack.ts";
import { OS_LIBRARY } from "./lua/os.ts";
import { PRELUDE } from "./lua/prelude.ts";
import { RedisLibrary, type Surroundings } from "./lua/redis-library.ts";
import { inOneLine, ResultWriter } from "./lua/reply-values.ts";
import { KEPT_BYTES_MAX, STEPS_MAX, TOO_LONG } from "./lua/step-counter.ts";
import { STRING_FUNCTIONS } from "./lua/strings.ts";
import { STRUCT_LIBRARY } from "./lua/struct.ts";

export interface Program {
  readonly sha: string;
  readonly text: ByteString;
}

export interface Invocation extends Surroundings {
  readonly keys: readonly ByteString[];
  readonly values: readonly ByteString[];
  /** The version of the protocol that the client speaks. */
  readonly protocol: Protocol;
  /** Whether the script has taken too long. */
  readonly isLate: () => boolean;
}

export type Ended =
  | { readonly kind: "reply"; readonly text: ByteString }
  /** The script ran too long or needed too much memory, so its changes must be undone. */
  | { readonly kind: "excess"; readonly text: ByteString };

const LIBRARIES = {
  bit: BIT_LIBRARY,
  cmsgpack: MESSAGE_PACK_LIBRARY,
  os: OS_LIBRARY,
  struct: STRUCT_LIBRARY,
} as const;
const COMPILED_MAX = 1_000;
const BROKEN = "ERR the script ended with an error of the interpreter; nothing was done";

/** Scripts by their hash, as functions that a state keeps. */
interface Loaded {
  readonly lua: Lua;
  readonly redis: RedisLibrary;
  readonly json: JsonSettings;
  readonly compiled: Map<string, number>;
  /** The table of the globals. */
  readonly globals: number;
  /** The function that adds the line to an error. */
  readonly explain: number;
}

export class Interpreter {
  #loaded: Loaded | undefined;
  /** How much the last script did. */
  steps = 0;
  readonly #hasRoom: () => boolean;

  /** `hasRoom` says whether a script may take much memory now. */
  constructor(hasRoom = (): boolean => true) {
    this.#hasRoom = hasRoom;
  }

  get isLoaded(): boolean {
    return this.#loaded !== undefined;
  }

  /** Loads Lua, unless that was done before. This takes longer than most scripts. */
  load(): void {
    this.#loaded ??= load(this.#hasRoom);
  }

  /** Returns why the text is no program, or undefined. */
  check(program: Program, isLate: () => boolean): ByteString | undefined {
    if (isLate()) return TOO_LONG;
    return this.#guarded(
      (loaded) => {
        const compiled = compile(loaded, program);
        return typeof compiled === "string" ? compiled : undefined;
      },
      (error) => error,
      STEPS_MAX,
      isLate,
    );
  }

  /** `steps` limits the steps of Lua. */
  run(program: Program, invocation: Invocation, steps: number): Ended {
    return this.#guarded(
      (loaded): Ended => {
        const compiled = compile(loaded, program);
        if (typeof compiled === "string") return { kind: "reply", text: `-${compiled}\r\n` };
        return call(loaded, program.sha, compiled, invocation);
      },
      (error) => ({ kind: "excess", text: `-${error}\r\n` }),
      steps,
      invocation.isLate,
    );
  }

  /** Ends the running script at its present command. */
  end(reason: string): void {
    this.#loaded?.lua.counter.end(reason);
  }

  /** An exception here means that the state of Lua may be damaged. */
  #guarded<Result>(
    work: (loaded: Loaded) => Result,
    broken: (error: ByteString) => Result,
    steps: number,
    isLate: () => boolean,
  ): Result {
    this.#loaded ??= load(this.#hasRoom);
    const loaded = this.#loaded;
    try {
      loaded.lua.restart(steps, isLate);
      const result = work(loaded);
      loaded.lua.cut(0);
      if (loaded.lua.memoryBytes > KEPT_BYTES_MAX) this.#loaded = undefined;
      return result;
    } catch {
      this.#loaded = undefined;
      return broken(loaded.lua.counter.excess ?? BROKEN);
    } finally {
      this.steps = loaded.lua.counter.used;
    }
  }
}

function load(hasRoom: () => boolean): Loaded {
  const lua = new Lua();
  lua.counter.hasRoom = hasRoom;
  const redis = new RedisLibrary();
  lua.restart(STEPS_MAX, () => false);
  const { api } = lua;
  lua.openLibrary(api.luaopen_base, "");
  lua.openLibrary(api.luaopen_table, "table");
  lua.openLibrary(api.luaopen_string, "string");
  lua.openLibrary(api.luaopen_math, "math");
  if (!lua.compile(PRELUDE, "@prelude")) throw new Error(lua.textAt(-1));
  lua.pushTable();
  lua.pushFunction(spend);
  lua.setField(-2, "spend");
  lua.pushFunction(FORMAT_FUNCTIONS.numberWithBase);
  lua.setField(-2, "numberWithBase");
  pushFunctions(lua, { ...STRING_FUNCTIONS, format: FORMAT_FUNCTIONS.format });
  lua.setField(-2, "string");
  pushFunctions(lua, new Randomness().functions);
  lua.setField(-2, "math");
  lua.pushTable();
  redis.push(lua);
  lua.setField(-2, "redis");
  const json = { ...DEFAULT_SETTINGS };
  pushCjson(lua, json);
  lua.setField(-2, "cjson");
  for (const [name, library] of Object.entries(LIBRARIES)) {
    pushFunctions(lua, library);
    lua.setField(-2, name);
  }
  lua.setField(-2, "libraries");
  lua.openLibrary(api.luaopen_debug, "debug");
  lua.pushGlobal("debug");
  if (!lua.tryCall(2, 3, 0)) throw new Error(lua.textAt(-1));
  const explain = lua.keep();
  const globals = lua.keep();
  lua.useGlobals();
  return { lua, redis, json, compiled: new Map(), globals, explain };
}

function pushFunctions(lua: Lua, functions: Readonly<Record<string, HostFunction>>): void {
  lua.pushTable();
  for (const [name, work] of Object.entries(functions)) {
    lua.pushFunction(work);
    lua.setField(-2, name);
  }
}

/** Counts the bytes that a function of Lua handles in one step. */
function spend(lua: Lua): number {
  lua.spendBytes(lua.numberAt(1));
  return 0;
}

/** Returns the number of the kept function, or the error. */
function compile({ lua, compiled }: Loaded, { sha, text }: Program): number | ByteString {
  const known = compiled.get(sha);
  if (known !== undefined) return known;
  if (text.startsWith("\x1b")) return "ERR compiled programs are refused";
  if (!lua.compile(text, "@user_script")) {
    return `ERR Error compiling script (new function): ${lua.textAt(-1)}`;
  }
  for (const [oldest, kept] of compiled) {
    if (compiled.size < COMPILED_MAX) break;
    compiled.delete(oldest);
    lua.forget(kept);
  }
  const kept = lua.keep();
  compiled.set(ownCopyOf(sha), kept);
  return kept;
}

function call(
  { lua, redis, json, globals, explain }: Loaded,
  sha: string,
  compiled: number,
  invocation: Invocation,
): Ended {
  redis.use(invocation);
  Object.assign(json, DEFAULT_SETTINGS);
  lua.pushKept(globals);
  pushTexts(lua, invocation.keys);
  lua.setField(-2, "KEYS");
  pushTexts(lua, invocation.values);
  lua.setField(-2, "ARGV");
  lua.cut(0);
  lua.pushKept(explain);
  lua.pushKept(compiled);
  const isDone = lua.tryCall(0, 1, 1);
  const { excess } = lua.counter;
  if (excess !== undefined) return { kind: "excess", text: `-${excess}\r\n` };
  const text = isDone
    ? new ResultWriter(lua, invocation.protocol, redis.protocol).take()
    : `-${inOneLine(lua, errorText(lua, sha))}\r\n`;
  return { kind: "reply", text };
}

function pushTexts(lua: Lua, texts: readonly ByteString[]): void {
  lua.pushTable(texts.length);
  for (let index = 0; index < texts.length; index += 1) {
    lua.pushText(texts[index] ?? "");
    lua.setItem(-2, index + 1);
  }
}

/** The error on top is a table, unless Lua had no memory left for it. */
function errorText(lua: Lua, sha: string): string {
  if (lua.typeAt(-1) !== TYPE.table) return `ERR ${lua.textAt(-1)}`;
  const [message, source, line] = ["err", "source", "line"].map((name) => {
    lua.pushField(-1, name);
    const text = lua.textAt(-1);
    lua.cut(-2);
    return text;
  });
  const place = source === "" ? "" : ` script: ${sha}, on ${source}:${line}.`;
  return `${message}${place}`;
}

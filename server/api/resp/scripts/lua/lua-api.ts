/**
 * Loads Lua 5.1, which is its own C code compiled to WebAssembly. The module can reach nothing but
 * its own memory: it has no files, no environment and no clock.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { metered } from "./metering.ts";
import { type FunctionTable, Instance, type Memory, Module } from "./web-assembly.ts";

/** The build defines this for the entries that programs embed, and may bundle again. */
declare const LUA_BASE64: string | undefined;

/** A pointer in the memory of the module, or a position on Lua's stack. */
type Int = number;

/** The functions of Lua that are used here, as its manual describes them. */
export interface LuaApi {
  readonly memory: Memory;
  readonly __indirect_function_table: FunctionTable;
  __wasm_call_ctors(): void;
  emscripten_stack_init(): void;
  stackSave(): Int;
  stackRestore(at: Int): void;
  setThrew(threw: Int, value: Int): void;
  malloc(bytes: Int): Int;
  free(at: Int): void;
  luaL_newstate(): Int;
  luaL_loadbuffer(state: Int, text: Int, length: Int, name: Int): Int;
  luaL_ref(state: Int, table: Int): Int;
  luaL_unref(state: Int, table: Int, reference: Int): void;
  luaL_where(state: Int, level: Int): void;
  lua_call(state: Int, parameters: Int, results: Int): void;
  lua_checkstack(state: Int, slots: Int): Int;
  lua_concat(state: Int, count: Int): void;
  lua_createtable(state: Int, items: Int, fields: Int): void;
  lua_error(state: Int): void;
  lua_gettable(state: Int, at: Int): void;
  lua_isnumber(state: Int, at: Int): Int;
  lua_next(state: Int, at: Int): Int;
  lua_objlen(state: Int, at: Int): Int;
  lua_pcall(state: Int, parameters: Int, results: Int, handler: Int): Int;
  lua_pushcclosure(state: Int, work: Int, upvalues: Int): void;
  lua_pushlightuserdata(state: Int, pointer: Int): void;
  lua_pushlstring(state: Int, text: Int, length: Int): void;
  lua_pushnumber(state: Int, value: number): void;
  lua_pushvalue(state: Int, at: Int): void;
  lua_rawget(state: Int, at: Int): void;
  lua_rawgeti(state: Int, at: Int, place: Int): void;
  lua_rawset(state: Int, at: Int): void;
  lua_rawseti(state: Int, at: Int, place: Int): void;
  lua_replace(state: Int, at: Int): void;
  lua_sethook(state: Int, hook: Int, mask: Int, count: Int): Int;
  lua_settop(state: Int, at: Int): void;
  lua_toboolean(state: Int, at: Int): Int;
  lua_tolstring(state: Int, at: Int, length: Int): Int;
  lua_tonumber(state: Int, at: Int): number;
  luaopen_base: unknown;
  luaopen_debug: unknown;
  luaopen_math: unknown;
  luaopen_string: unknown;
  luaopen_table: unknown;
}

/** The functions that the WebAssembly module imports. */
export interface LuaHost {
  /** Reports a `memcpy`. */
  copied(bytes: number): void;
  /** Returns the new size of the heap. If it is below `bytes`, the allocation fails. */
  sizeFor(bytes: number): number;
  /** The memory was replaced by a larger one. */
  grown(): void;
  /** Called periodically. Throwing aborts the script, and leaves the Lua state unusable. */
  looped(): void;
}

const PAGE_BYTES = 64 * 1024;
const PLACES = ["./lua.wasm", "../bin/lua.wasm"];

/** Less than a millisecond in most loops. */
const ITERATIONS_PER_LOOK = 100_000;
/** Only `os.clock`, which is not loaded, calls this import, so the loops can use it. */
const LOOPED = { name: "_emscripten_get_now_is_monotonic", index: 5 } as const;

let module: Module | undefined;

/** The build puts the module beside the program; the sources use the package. */
function luaModule(): Module {
  module ??= new Module(metered(hashingAllBytes(luaBytes()), LOOPED.index));
  return module;
}

/** `length >> 5` in `luaS_newlstr`: how many bytes the hash skips behind each one that it reads. */
const SKIPPED_BYTES = { code: Buffer.from("200241057622054b", "hex"), shiftAt: 3 } as const;

/**
 * Lua 5.1 hashes at most 32 bytes of a text, so that many similar long texts, such as the keys or
 * the data of jobs, take quadratic time. Redis hashes all bytes since version 7, too.
 */
function hashingAllBytes(bytes: Buffer): Buffer {
  const at = bytes.indexOf(SKIPPED_BYTES.code);
  if (at === -1) throw new Error("this build of Lua has another hash function");
  bytes[at + SKIPPED_BYTES.shiftAt] = 31;
  return bytes;
}

function luaBytes(): Buffer {
  const base64 = typeof LUA_BASE64 === "string" ? LUA_BASE64 : undefined;
  if (base64 !== undefined) return Buffer.from(base64, "base64");
  for (const place of PLACES) {
    try {
      return readFileSync(new URL(place, import.meta.url));
    } catch (error) {
      if (Object(error).code !== "ENOENT") throw error;
    }
  }
  const { resolve } = createRequire(import.meta.url);
  return readFileSync(resolve("wasmoon-lua5.1/dist/liblua5.1.wasm"));
}

/** How Lua leaves a function after an error: its C code uses `longjmp`. */
const JUMP = new Error("longjmp");

export function loadLua(host: LuaHost): LuaApi {
  /** Everything else concerns files and time zones, which no script can reach. */
  const absent = (): number => {
    throw new Error("Lua has no access to the system here");
  };
  const own: Readonly<Record<string, unknown>> = {
    invoke_vii: (work: Int, first: Int, second: Int) => {
      const stack = lua.stackSave();
      try {
        const call = lua.__indirect_function_table.get(work) as (first: Int, second: Int) => void;
        call(first, second);
      } catch (error) {
        lua.stackRestore(stack);
        if (error !== JUMP) throw error;
        lua.setThrew(1, 0);
      }
    },
    _emscripten_throw_longjmp: () => {
      throw JUMP;
    },
    emscripten_memcpy_js: (to: Int, from: Int, length: Int) => {
      host.copied(length);
      new Uint8Array(lua.memory.buffer).copyWithin(to, from, from + length);
    },
    emscripten_resize_heap: (wanted: Int) => {
      const { byteLength } = lua.memory.buffer;
      // Sizes from 2 GiB on arrive as negative numbers.
      const size = host.sizeFor(wanted >>> 0);
      if (size < wanted >>> 0) return 0;
      lua.memory.grow(Math.ceil((size - byteLength) / PAGE_BYTES));
      host.grown();
      return 1;
    },
    [LOOPED.name]: () => {
      host.looped();
      return ITERATIONS_PER_LOOK;
    },
    environ_sizes_get: () => 0,
    environ_get: () => 0,
  };
  const imports = new Proxy(own, { get: (known, name) => known[String(name)] ?? absent });
  const { exports } = new Instance(luaModule(), { env: imports, wasi_snapshot_preview1: imports });
  // V8 looks up the many exports in a hash table, unless they belong to a prototype.
  const lua: LuaApi = Object.create(exports);
  lua.emscripten_stack_init();
  lua.__wasm_call_ctors();
  return lua;
}

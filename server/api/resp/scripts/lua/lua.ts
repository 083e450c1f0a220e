/**
 * A Lua state: its stack and its functions, with texts as byte strings. Errors of Lua leave a
 * function as exceptions of the C code, so nothing here may catch them.
 */
import { type ByteString, writeBytes } from "../../../../kv/index.ts";
import { type LuaApi, loadLua } from "./lua-api.ts";
import { LuaTexts, STRING } from "./lua-texts.ts";
import { StepCounter } from "./step-counter.ts";
import { callable } from "./web-assembly.ts";

export const TYPE = {
  nil: 0,
  boolean: 1,
  light: 2,
  number: 3,
  string: 4,
  table: 5,
  function: 6,
} as const;

const TYPE_NAMES = [
  "no value",
  "nil",
  "boolean",
  "userdata",
  "number",
  "string",
  "table",
  "function",
  "userdata",
  "thread",
];

/** Places beside the stack. */
const REGISTRY = -10_000;
const GLOBALS = -10_002;
const FIRST_UPVALUE = -10_003;

/**
 * Offsets in the C structures of Lua 5.1 with 32-bit pointers (lstate.h and lobject.h).
 * The most frequent accesses use them, because a call into WebAssembly costs more.
 */
const STATE = { top: 8, base: 12, call: 20 } as const;
const VALUE = { type: 8, size: 16 } as const;
const CALL = { top: 8, results: 16 } as const;
const TABLE = { nodeBits: 7, nodes: 16 } as const;
const NO_VALUE = -1;

/** A function for Lua. Its arguments are on the stack; it returns how many results it pushed. */
export type HostFunction = (lua: Lua) => number;

/** An error of the script, which it can catch. Lua adds the line to a message. */
export class LuaError extends Error {
  /** Pushes the error, if it is not only a message. */
  readonly push: ((lua: Lua) => void) | undefined;

  constructor(message: string, push?: (lua: Lua) => void) {
    super(message);
    this.push = push;
  }
}

const SCRATCH_BYTES = 16 * 1024;
const HOOK_COUNT = 8;
/** The steps between two checks of the counter. */
const STEPS_PER_LOOK = 500;
/** The cost of serializing one value. */
const STEPS_PER_VALUE = 20;
const BYTES_PER_VALUE = 64;
/** Enough for the arguments of any function here. */
const SLOTS = 40;

export class Lua {
  readonly api: LuaApi;
  readonly counter = new StepCounter();
  readonly #functions: HostFunction[] = [];
  /** How many of them, at the end, are forgotten with the running script. */
  #oneTime = 0;
  readonly #names = new Map<string, number>();
  readonly #texts = new LuaTexts();
  readonly #host: number;
  readonly #hook: number;
  readonly #scratch: number;
  #memory: Buffer;
  #words: Int32Array;
  /** The bytes that the running function has copied from Lua, possibly one text many times. */
  #heldBytes = 0;
  /** The running thread: the main one or a coroutine. */
  #state: number;
  readonly #main: number;

  constructor() {
    const { counter } = this;
    this.api = loadLua({
      copied: (bytes) => {
        if (!counter.spendBytes(bytes)) this.#watch(1);
      },
      sizeFor: (bytes) => {
        const size = counter.memoryFor(bytes);
        if (size === 0) this.#watch(1);
        return size;
      },
      looped: () => {
        if (!counter.look(0)) throw new Error("the script was interrupted");
      },
      grown: () => {
        this.#memory = Buffer.from(this.api.memory.buffer);
        this.#words = new Int32Array(this.api.memory.buffer);
      },
    });
    this.#memory = Buffer.from(this.api.memory.buffer);
    this.#words = new Int32Array(this.api.memory.buffer);
    this.#main = this.api.luaL_newstate();
    this.#state = this.#main;
    this.#scratch = this.api.malloc(SCRATCH_BYTES);
    this.#host = this.#place(callable((state = 0) => this.#called(state), 1, true));
    this.#hook = this.#place(callable((state = 0) => this.#looked(state), 2, false));
  }

  /** The memory in use, which never shrinks. */
  get memoryBytes(): number {
    return this.#memory.length;
  }

  /** Makes a function of WebAssembly known to Lua. */
  #place(work: unknown): number {
    const table = this.api.__indirect_function_table;
    const at = table.grow(1);
    table.set(at, work);
    return at;
  }

  #watch(steps: number): void {
    this.api.lua_sethook(this.#state, this.#hook, HOOK_COUNT, steps);
  }

  /** Begins to count the steps. */
  restart(steps: number, isLate: () => boolean): void {
    if (this.#oneTime > 0) this.#functions.length -= this.#oneTime;
    this.#oneTime = 0;
    this.#heldBytes = 0;
    this.counter.restart(steps, isLate);
    this.#state = this.#main;
    this.#watch(STEPS_PER_LOOK);
  }

  #looked(state: number): undefined {
    if (this.counter.look(STEPS_PER_LOOK)) return;
    // From now on every step fails, so that the script cannot go on by catching the error.
    this.api.lua_sethook(state, this.#hook, HOOK_COUNT, 1);
    this.#state = state;
    this.pushText(this.counter.excess ?? "");
    this.api.lua_error(state);
  }

  /** Ends the script if it has done too much. Every loop of a function here must count its work. */
  spend(steps: number): void {
    if (!this.counter.spend(steps)) throw new LuaError(this.counter.excess ?? "");
  }

  /** Ends the script if it has handled too many bytes. */
  spendBytes(bytes: number): void {
    if (!this.counter.spendBytes(bytes)) throw new LuaError(this.counter.excess ?? "");
  }

  /**
   * Must be called before the value on top is written out: a table can contain another one, or
   * itself, many times.
   */
  spendValue(): void {
    this.#hold(BYTES_PER_VALUE);
    this.spend(STEPS_PER_VALUE);
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes;
    this.counter.hold(this.#heldBytes);
  }

  #called(state: number): number {
    const caller = this.#state;
    const heldBytes = this.#heldBytes;
    this.#state = state;
    let error: LuaError;
    try {
      const work = this.#functions[this.api.lua_tonumber(state, FIRST_UPVALUE)];
      if (work === undefined) throw new Error("Lua calls an unknown function");
      const results = work(this);
      this.#state = caller;
      return results;
    } catch (thrown) {
      this.#state = caller;
      if (!(thrown instanceof LuaError)) throw thrown;
      error = thrown;
    } finally {
      this.#heldBytes = heldBytes;
    }
    this.#state = state;
    if (error.push !== undefined) error.push(this);
    else {
      this.api.luaL_where(state, 1);
      this.pushText(error.message);
      this.api.lua_concat(state, 2);
    }
    this.#state = caller;
    this.api.lua_error(state);
    return 0;
  }

  // ---- The stack -------------------------------------------------------------------------------

  get top(): number {
    return (this.#addressOf(0) - this.#addressOf(1)) / VALUE.size;
  }

  /** False if the running function was called as a statement. */
  get wantsResults(): boolean {
    return this.#wordAt(this.#wordAt(this.#state + STATE.call) + CALL.results) !== 0;
  }

  /** False for a table that certainly has only the items of a list. */
  mayHaveFields(at: number): boolean {
    const table = this.#wordAt(this.#addressOf(at));
    if (this.#memory[table + TABLE.nodeBits] !== 0) return true;
    return this.#wordAt(this.#wordAt(table + TABLE.nodes) + VALUE.type) !== TYPE.nil;
  }

  #wordAt(address: number): number {
    return this.#words[address >> 2] ?? 0;
  }

  /** Returns the address of a stack slot. Index 0 is the first free slot. */
  #addressOf(at: number): number {
    return at > 0
      ? this.#wordAt(this.#state + STATE.base) + (at - 1) * VALUE.size
      : this.#wordAt(this.#state + STATE.top) + at * VALUE.size;
  }

  /** Removes what is above this place, or counted from the top if it is negative. */
  cut(at: number): void {
    if (at < 0) this.#words[(this.#state + STATE.top) >> 2] = this.#addressOf(at + 1);
    else this.api.lua_settop(this.#state, at);
  }

  /** Pushes a value that is no object of Lua. */
  #pushPlain(type: number, word: number): void {
    const address = this.#addressOf(0);
    this.#words[address >> 2] = word;
    this.#words[(address + VALUE.type) >> 2] = type;
    this.#words[(this.#state + STATE.top) >> 2] = address + VALUE.size;
  }

  typeAt(at: number): number {
    const address = this.#addressOf(at);
    return address < this.#wordAt(this.#state + STATE.top)
      ? this.#wordAt(address + VALUE.type)
      : NO_VALUE;
  }

  typeNameAt(at: number): string {
    return TYPE_NAMES[this.typeAt(at) + 1] ?? "no value";
  }

  /**
   * Returns a text or a number as text, and counts its bytes. Lua turns the number on the stack
   * into a text, too.
   */
  textAt(at: number): ByteString {
    if (this.typeAt(at) !== TYPE.string && this.api.lua_tolstring(this.#state, at, 0) === 0)
      return "";
    const text = this.#wordAt(this.#addressOf(at));
    const length = this.#wordAt(text + STRING.length);
    this.#hold(length);
    this.spendBytes(length);
    return this.#texts.at(this.#memory, text, length);
  }

  numberAt(at: number): number {
    return this.api.lua_tonumber(this.#state, at);
  }

  /** Whether the value is a number, or a text that Lua converts to a number. */
  isNumberAt(at: number): boolean {
    return this.api.lua_isnumber(this.#state, at) !== 0;
  }

  booleanAt(at: number): boolean {
    return this.api.lua_toboolean(this.#state, at) !== 0;
  }

  /** The length of a text or a table. */
  lengthAt(at: number): number {
    return this.api.lua_objlen(this.#state, at);
  }

  /** Makes room on the stack. Returns false if there cannot be more. */
  reserve(slots = SLOTS): boolean {
    const end = this.#wordAt(this.#wordAt(this.#state + STATE.call) + CALL.top);
    if (this.#addressOf(0) + slots * VALUE.size <= end) return true;
    return this.api.lua_checkstack(this.#state, slots) !== 0;
  }

  /** Must be called before each value that is decoded: the input decides how many there are. */
  expectValue(slots = 2): void {
    this.spend(1);
    if (!this.reserve(slots)) throw new LuaError("stack overflow (too many values at once)");
  }

  pushText(text: ByteString): void {
    const { api } = this;
    const isLong = text.length > SCRATCH_BYTES;
    const at = isLong ? api.malloc(text.length) : this.#scratch;
    if (at === 0) throw new LuaError("not enough memory");
    writeBytes(this.#memory, text, at);
    api.lua_pushlstring(this.#state, at, text.length);
    if (isLong) api.free(at);
  }

  /** Pushes a part of a text on the stack, without copying it out of Lua's memory. */
  pushSlice(at: number, from: number, length: number): void {
    const text = this.#wordAt(this.#addressOf(at));
    this.api.lua_pushlstring(this.#state, text + STRING.bytes + from, length);
  }

  pushNumber(value: number): void {
    this.api.lua_pushnumber(this.#state, value);
  }

  pushBoolean(value: boolean): void {
    this.#pushPlain(TYPE.boolean, value ? 1 : 0);
  }

  pushNil(): void {
    this.#pushPlain(TYPE.nil, 0);
  }

  /** A value that equals only itself. */
  pushNull(): void {
    this.api.lua_pushlightuserdata(this.#state, 0);
  }

  pushTable(items = 0, fields = 0): void {
    // Nested tables need a place each.
    this.reserve();
    this.api.lua_createtable(this.#state, items, fields);
  }

  pushCopy(at: number): void {
    this.api.lua_pushvalue(this.#state, at);
  }

  pushFunction(work: HostFunction): void {
    this.pushNumber(this.#functions.push(work) - 1);
    this.api.lua_pushcclosure(this.#state, this.#host, 1);
  }

  /** Pushes a function that only the running script can use. */
  pushOneTimeFunction(work: HostFunction): void {
    this.#oneTime += 1;
    this.pushFunction(work);
  }

  /** Moves the value on top to another place. */
  replace(at: number): void {
    this.api.lua_replace(this.#state, at);
  }

  /** Pushes an item of a list. */
  pushItem(table: number, place: number): void {
    this.api.lua_rawgeti(this.#state, table, place);
  }

  /** Moves the value on top into a list. */
  setItem(table: number, place: number): void {
    this.api.lua_rawseti(this.#state, table, place);
  }

  /** Replaces the key on top by its value. */
  get(table: number): void {
    this.api.lua_rawget(this.#state, table);
  }

  /** Replaces the key on top by its value, as the script would get it. */
  getField(table: number): void {
    this.api.lua_gettable(this.#state, table);
  }

  /** Moves the key and the value on top into a table. */
  set(table: number): void {
    this.api.lua_rawset(this.#state, table);
  }

  pushField(table: number, name: string): void {
    this.#pushName(name);
    this.get(table < 0 && table > REGISTRY ? table - 1 : table);
  }

  /** Moves the value on top into a field. */
  setField(table: number, name: string): void {
    this.#pushName(name);
    // The name comes before the value.
    this.api.lua_pushvalue(this.#state, -2);
    this.set(table < 0 && table > REGISTRY ? table - 2 : table);
    this.cut(-2);
  }

  #pushName(name: string): void {
    const known = this.#names.get(name);
    if (known !== undefined) {
      this.api.lua_rawgeti(this.#state, REGISTRY, known);
      return;
    }
    this.pushText(name);
    this.#names.set(name, this.keep());
    this.#pushName(name);
  }

  /** Replaces the key on top by the next key and its value; by nothing after the last one. */
  next(table: number): boolean {
    return this.api.lua_next(this.#state, table) !== 0;
  }

  // ---- Functions -------------------------------------------------------------------------------

  /** Removes the value on top, and returns a number under which it is kept. */
  keep(): number {
    return this.api.luaL_ref(this.#state, REGISTRY);
  }

  pushKept(kept: number): void {
    this.api.lua_rawgeti(this.#state, REGISTRY, kept);
  }

  forget(kept: number): void {
    this.api.luaL_unref(this.#state, REGISTRY, kept);
  }

  /** Pushes the function that a program is, and returns true; or the error, and returns false. */
  compile(text: ByteString, name: string): boolean {
    const { api } = this;
    const at = api.malloc(text.length + name.length + 1);
    if (at === 0) throw new LuaError("not enough memory");
    this.#memory.write(text + name, at, "latin1");
    this.#memory[at + text.length + name.length] = 0;
    const status = api.luaL_loadbuffer(this.#state, at, text.length, at + text.length);
    api.free(at);
    return status === 0;
  }

  /** Calls the function below its arguments. An error passes through the caller. */
  call(parameters: number, results: number): void {
    this.api.lua_call(this.#state, parameters, results);
  }

  /** Calls the function below its arguments. Returns false if the error is on top. */
  tryCall(parameters: number, results: number, handler: number): boolean {
    return this.api.lua_pcall(this.#state, parameters, results, handler) === 0;
  }

  /** Pushes the table of a library of Lua, which it also puts among the globals. */
  openLibrary(open: unknown, name: string): void {
    this.api.lua_pushcclosure(this.#state, this.#place(open), 0);
    this.pushText(name);
    this.call(1, 0);
  }

  pushGlobal(name: string): void {
    this.pushField(GLOBALS, name);
  }

  /** Makes the table on top the globals of all programs that are compiled later. */
  useGlobals(): void {
    this.api.lua_replace(this.#state, GLOBALS);
  }
}

/** The table `redis` of scripts. */
import { createHash } from "node:crypto";
import type { ByteString } from "../../../../kv/index.ts";
import { REDIS_VERSION } from "../../version.ts";
import type { Protocol } from "../../wire/reply.ts";
import { type HostFunction, type Lua, TYPE } from "./lua.ts";
import { numberText } from "./number-text.ts";
import { failure, pushFailure, ReplyReader } from "./reply-values.ts";
import { STEPS_PER_CALL } from "./step-counter.ts";

/** What the running script may do. */
export interface Surroundings {
  /** Returns the reply to a command. `isIgnored`: it only matters if it is an error. */
  readonly call: (
    words: readonly ByteString[],
    protocol: Protocol,
    isIgnored: boolean,
  ) => ByteString;
  /** Whether the caller has the rights for a command. Undefined if there is no such command. */
  readonly allows: (words: readonly ByteString[]) => boolean | undefined;
  readonly log: (text: ByteString) => void;
}

const LOG_LEVELS = { LOG_DEBUG: 0, LOG_VERBOSE: 1, LOG_NOTICE: 2, LOG_WARNING: 3 } as const;
/** Effects always reach all nodes. */
const REPLICATION = { REPL_NONE: 0, REPL_AOF: 1, REPL_SLAVE: 2, REPL_REPLICA: 2, REPL_ALL: 3 };
const STEPS_PER_LINE = 10_000;
/** A long script has no limit on its steps, so its further lines are dropped. */
export const LOG_LINES_MAX = 500;
/** As in Redis. */
const LINE_BYTES_MAX = 1_024;
/** The lookbehind keeps the search linear. */
const OUTER_LINE_ENDS = /^[\r\n]+|(?<![\r\n])[\r\n]+$/gu;
const VERSION_NUMBER = REDIS_VERSION.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);

export class RedisLibrary {
  protocol: Protocol = 2;
  #surroundings: Surroundings | undefined;
  #lines = 0;

  /** Begins a script. */
  use(surroundings: Surroundings): void {
    this.protocol = 2;
    this.#lines = 0;
    this.#surroundings = surroundings;
  }

  /** Pushes the table. */
  push(lua: Lua): void {
    const constants = { ...LOG_LEVELS, ...REPLICATION, REDIS_VERSION_NUM: VERSION_NUMBER };
    lua.pushTable();
    for (const [name, value] of Object.entries(constants)) {
      lua.pushNumber(value);
      lua.setField(-2, name);
    }
    lua.pushText(REDIS_VERSION);
    lua.setField(-2, "REDIS_VERSION");
    for (const [name, work] of Object.entries(this.#functions())) {
      lua.pushFunction(work);
      lua.setField(-2, name);
    }
  }

  #functions(): Readonly<Record<string, HostFunction>> {
    return {
      call: (lua) => this.#call(lua, true),
      pcall: (lua) => this.#call(lua, false),
      acl_check_cmd: (lua) => {
        const words = wordsOf(lua);
        if (typeof words === "string") throw failure(words);
        lua.spend(STEPS_PER_CALL);
        const isAllowed = this.#surroundings?.allows(words);
        if (isAllowed === undefined) {
          throw failure("ERR Invalid command passed to redis.acl_check_cmd()");
        }
        lua.pushBoolean(isAllowed);
        return 1;
      },
      error_reply: (lua) => {
        const text = onlyText(lua)?.replaceAll(OUTER_LINE_ENDS, "");
        if (text === undefined) pushFailure(lua, "ERR wrong number or type of arguments");
        else pushFailure(lua, text.startsWith("-") ? text.slice(1) : withCode(text));
        return 1;
      },
      status_reply: (lua) => {
        const text = onlyText(lua);
        if (text === undefined) {
          pushFailure(lua, "ERR wrong number or type of arguments");
          return 1;
        }
        lua.pushTable(0, 1);
        lua.pushText(text);
        lua.setField(-2, "ok");
        return 1;
      },
      sha1hex: (lua) => {
        if (lua.top !== 1) throw failure("ERR wrong number of arguments");
        const text = lua.textAt(1);
        lua.pushText(createHash("sha1").update(text, "latin1").digest("hex"));
        return 1;
      },
      setresp: (lua) => {
        if (lua.top !== 1) throw failure("ERR redis.setresp() requires one argument.");
        const wanted = lua.numberAt(1);
        if (wanted !== 2 && wanted !== 3) throw failure("ERR RESP version must be 2 or 3.");
        this.protocol = wanted;
        return 0;
      },
      log: (lua) => this.#log(lua),
      replicate_commands: (lua) => {
        lua.pushBoolean(true);
        return 1;
      },
      set_repl: () => 0,
      breakpoint: (lua) => {
        lua.pushBoolean(false);
        return 1;
      },
      debug: () => 0,
    };
  }

  #log(lua: Lua): number {
    if (lua.top < 2) throw failure("ERR redis.log() requires two arguments or more.");
    if (lua.typeAt(1) !== TYPE.number) {
      throw failure("ERR First argument must be a number (log level).");
    }
    const severity = lua.numberAt(1);
    if (severity < 0 || severity > LOG_LEVELS.LOG_WARNING)
      throw failure("ERR Invalid debug level.");
    const parts: ByteString[] = [];
    for (let at = 2; at <= lua.top; at += 1) parts.push(lua.textAt(at));
    if (severity !== LOG_LEVELS.LOG_WARNING) return 0;
    if (!lua.counter.spend(STEPS_PER_LINE)) throw failure(lua.counter.excess ?? "");
    this.#lines += 1;
    if (this.#lines > LOG_LINES_MAX) return 0;
    this.#surroundings?.log(parts.join(" ").slice(0, LINE_BYTES_MAX));
    return 0;
  }

  #call(lua: Lua, isRaising: boolean): number {
    const surroundings = this.#surroundings;
    if (surroundings === undefined) throw new Error("no script runs");
    const words = wordsOf(lua);
    const isIgnored = !lua.wantsResults;
    const reply =
      typeof words === "string"
        ? `-${words}\r\n`
        : surroundings.call(words, this.protocol, isIgnored);
    if (!lua.counter.spend(STEPS_PER_CALL) || !lua.counter.spendBytes(reply.length)) {
      throw failure(lua.counter.excess ?? "");
    }
    if (isRaising && reply.startsWith("-")) throw failure(reply.slice(1, -2));
    if (isIgnored) return 0;
    new ReplyReader(lua, reply).push();
    return 1;
  }
}

/** Returns the arguments as the words of a command, or the error. */
function wordsOf(lua: Lua): readonly ByteString[] | string {
  const count = lua.top;
  if (count === 0) return "ERR Please specify at least one argument for this redis lib call";
  const words: ByteString[] = [];
  for (let at = 1; at <= count; at += 1) {
    const type = lua.typeAt(at);
    if (type === TYPE.string) words.push(lua.textAt(at));
    else if (type === TYPE.number) words.push(numberText(lua.numberAt(at), 17));
    else return "ERR Lua redis lib command arguments must be strings or integers";
  }
  return words;
}

function onlyText(lua: Lua): ByteString | undefined {
  return lua.top === 1 && lua.typeAt(1) === TYPE.string ? lua.textAt(1) : undefined;
}

/** An error begins with a code. */
function withCode(text: ByteString): ByteString {
  return text.includes(" ") ? text : `ERR ${text}`;
}

/** Executes one script, or a transaction with scripts, on a draft of the state. */

import type { ByteString, Clocks, Draft, KvReader } from "../../../kv/index.ts";
import type { Caller } from "../../access/keyring.ts";
import type { Outbox } from "../channels/outbox.ts";
import type { CommandTable } from "../command-table.ts";
import { isUnchanged } from "../execution/found.ts";
import { type Protocol, Reply } from "../wire/reply.ts";

import type { Unit } from "./call-text.ts";
import { Dispatcher, type DispatcherParts, type DispatchOptions } from "./dispatch.ts";
import type { Interpreter } from "./interpreter.ts";
import { STEPS_PER_CALL, TOO_LARGE, TOO_LONG } from "./lua/step-counter.ts";
import type { ScriptTexts } from "./script-texts.ts";
import { shebangOf } from "./shebang.ts";
import type { WorkLimit } from "./work-limit.ts";

interface UnitRunParts extends Pick<DispatcherParts, "limits" | "onWrite" | "replies" | "written"> {
  readonly draft: Draft;
  readonly caller: Caller;
  readonly protocol: Protocol;
  readonly reader: KvReader;
  readonly table: CommandTable;
  readonly interpreter: Interpreter;
  readonly scripts: ScriptTexts;
  /** Makes all nodes forget their scripts. */
  readonly flushScripts: () => void;
  readonly outbox: Outbox;
  readonly limit: WorkLimit;
  /** The limit on the steps of Lua. */
  readonly stepsMax: number;
  readonly replyBytesMax: number;
  readonly log: (text: ByteString) => void;
  /** The time that scripts see, in microseconds since 1970. */
  readonly timeUs: number;
  /** The present readings, by which dates are converted. `timeUs` may be ahead of them. */
  readonly clocks: Clocks;
}

const TOO_MUCH = "ERR the script reads or writes too much; nothing was done";
/** In EVALSHA, behind the hash and the number of keys. */
const KEYS_AT = 3;
const NO_SCRIPT = "NOSCRIPT No matching script. Please use EVAL.";

export class UnitRun {
  readonly #parts: UnitRunParts;
  readonly #dispatcher: Dispatcher;
  /** The error if a limit has ended a script or a command: then nothing of the unit may count. */
  excess: ByteString | undefined;
  /** How much was done, in steps of Lua. */
  steps = 0;

  constructor(parts: UnitRunParts) {
    this.#parts = parts;
    const { table, draft, caller, outbox, limits, written, replies, clocks } = parts;
    this.#dispatcher = new Dispatcher({
      table,
      draft,
      caller,
      clocks,
      outbox,
      limits,
      written,
      replies,
      onWrite: parts.onWrite,
    });
  }

  /** Returns its complete reply, which is the error of `excess` if the unit must be undone. */
  execute(unit: Unit): ByteString {
    const reply = this.#dispatcher.within(() => this.#execute(unit), unit.database);
    return this.excess ?? reply;
  }

  #execute({ commands, watched }: Unit): ByteString {
    const [only = []] = commands;
    if (watched === undefined) return this.#one(only);
    const reply = new Reply();
    reply.protocol = this.#parts.protocol;
    const isSame = [...watched].every(([key, revision]) => this.#isUnchanged(key, revision));
    if (!isSame) {
      reply.noList();
      return reply.take();
    }
    reply.list(commands.length);
    for (const command of commands) {
      reply.whole(this.#one(command));
      if (this.excess !== undefined) return this.excess;
      // The host refuses such a reply, so the other commands need not add to it.
      if (reply.length > this.#parts.replyBytesMax) break;
    }
    return reply.take();
  }

  /** The log checks the rest: that the key is still the same as now. */
  #isUnchanged(key: ByteString, revision: number): boolean {
    const { draft, reader } = this.#parts;
    draft.get(key, "length");
    return !draft.hasChanged(key) && isUnchanged(reader, key, revision);
  }

  /**
   * A command that meets one of our limits undoes the whole unit: Redis has no such limit, so no
   * program expects that only a part is done. A script that catches the refusal continues.
   */
  #one(words: readonly ByteString[]): ByteString {
    const { limitsMet } = this.#dispatcher;
    const reply = this.#replyTo(words);
    if (this.#dispatcher.limitsMet > limitsMet && reply.startsWith("-")) this.excess ??= reply;
    return reply;
  }

  #replyTo(words: readonly ByteString[]): ByteString {
    const { protocol } = this.#parts;
    switch (words[0]) {
      case "evalsha":
        return this.#dispatcher.within(() => this.#script(words, false));
      case "evalsha_ro":
        return this.#dispatcher.within(() => this.#script(words, true));
      case "script":
        return this.#manage(words);
      default:
        this.steps += STEPS_PER_CALL;
        return this.#carryOut(words, { protocol, isReadOnly: false, isScript: false });
    }
  }

  /** Ends the unit behind a command with which it did too much. */
  #carryOut(words: readonly ByteString[], options: DispatchOptions): ByteString {
    const { draft, limit, interpreter, outbox } = this.#parts;
    const before = outbox.bytes;
    const reply = this.#dispatcher.carryOut(words, options);
    // The messages of all scripts that run together wait for one entry.
    if (outbox.bytes > before) draft.meter.spendBytes(outbox.bytes - before);
    const isLarge =
      draft.hasSeenTooMuch ||
      outbox.bytes + this.#dispatcher.writtenBytes > this.#parts.limits.scriptKeptBytesMax;
    // Reading the clock costs as much as such a command. Lua checks the time of many of them.
    const isLate = !this.#dispatcher.wasInstant && limit.isOver;
    // The error of a command that was half done names the limit, such as a quota.
    const ofCommand = this.#dispatcher.isHalfDone ? errorIn(reply) : undefined;
    const ofUnit = isLarge ? TOO_LARGE : isLate ? TOO_LONG : undefined;
    const excess = draft.isFull ? TOO_MUCH : (ofCommand ?? ofUnit);
    if (excess !== undefined) {
      this.excess = `-${excess}\r\n`;
      interpreter.end(excess);
    }
    return reply;
  }

  #script(command: readonly ByteString[], isReading: boolean): ByteString {
    const sha = command[1] ?? "";
    const valuesAt = KEYS_AT + Number(command[2]);
    const { scripts, interpreter, protocol, log, timeUs, limit } = this.#parts;
    const text = scripts.find(sha);
    if (text === undefined) return `-${NO_SCRIPT}\r\n`;
    const heading = shebangOf(text);
    if (typeof heading === "string") return `-${heading}\r\n`;
    const isReadOnly = isReading || heading.isReadOnly;
    const ended = interpreter.run(
      { sha, text: heading.program },
      {
        keys: command.slice(KEYS_AT, valuesAt),
        values: command.slice(valuesAt),
        protocol,
        log,
        isLate: () => limit.isFarOver,
        allows: (words) => this.#dispatcher.allows(words),
        call: (words, version, isIgnored) =>
          words.length === 1 && words[0]?.toLowerCase() === "time"
            ? timeReply(timeUs)
            : this.#carryOut(words, { protocol: version, isReadOnly, isScript: true, isIgnored }),
      },
      this.#parts.stepsMax - this.steps,
    );
    this.steps += interpreter.steps;
    if (ended.kind === "excess") this.excess = ended.text;
    return ended.text;
  }

  #manage([, what, ...shas]: readonly ByteString[]): ByteString {
    const { scripts, interpreter, limit } = this.#parts;
    const reply = new Reply();
    if (what === "flush") {
      this.#parts.flushScripts();
      reply.ok();
    } else if (what === "exists") {
      reply.list(shas.length);
      for (const sha of shas) reply.flag(scripts.has(sha));
    } else {
      const [sha = ""] = shas;
      const text = scripts.find(sha);
      const heading = shebangOf(text ?? "");
      const problem =
        typeof heading === "string"
          ? heading
          : interpreter.check({ sha, text: heading.program }, () => limit.isFarOver);
      if (problem === undefined && text !== undefined) scripts.load(text);
      if (problem === undefined) reply.bulk(sha);
      else reply.error(problem);
    }
    return reply.take();
  }
}

function errorIn(reply: ByteString): ByteString {
  return reply.startsWith("-") ? reply.slice(1, -"\r\n".length) : TOO_MUCH;
}

function timeReply(us: number): ByteString {
  const reply = new Reply();
  reply.bulks([String(Math.floor(us / 1_000_000)), String(Math.floor(us % 1_000_000))]);
  return reply.take();
}

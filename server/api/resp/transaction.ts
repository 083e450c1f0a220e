/** MULTI and WATCH: the commands and keys that a connection collects until EXEC. */

import type { ByteString } from "../../kv/index.ts";
import {
  type Action,
  type Call,
  fail,
  now,
  type Queueable,
  type Take,
  UNSEEN,
  weightOf,
} from "./action.ts";
import type { ChosenDatabase } from "./chosen-database.ts";
import { RESP_LIMITS } from "./limits.ts";
import type { ScriptTexts } from "./scripts/script-texts.ts";
import { nowOf } from "./streams/reading.ts";

const QUEUED = now((reply) => reply.simple("QUEUED"));
const ABORTED = fail("EXECABORT Transaction discarded because of previous errors.");

export class TransactionState {
  /** The database of a queued SELECT, which counts for the connection only if it is executed. */
  selected: number | undefined;
  #queued: Queueable[] | undefined;
  /** The words of the queued commands. */
  #commands: (readonly ByteString[])[] = [];
  /** Set if it has scripts. */
  #scripts: ScriptTexts | undefined;
  #sent: ByteString[] = [];
  /** One of its commands was refused when it arrived. */
  #isBroken = false;
  #bytes = 0;
  #keys = 0;
  #watched = new Map<ByteString, number>();

  get isOpen(): boolean {
    return this.#queued !== undefined;
  }

  reset(): void {
    this.#queued = undefined;
    this.selected = undefined;
    this.#commands = [];
    this.#scripts = undefined;
    this.#sent = [];
    this.#isBroken = false;
    this.#bytes = 0;
    this.#keys = 0;
    this.#watched = new Map();
  }

  begin(): Action {
    if (this.isOpen) return fail("ERR MULTI calls can not be nested");
    this.#queued = [];
    return now((reply) => reply.ok());
  }

  discard(): Action {
    if (!this.isOpen) return fail("ERR DISCARD without MULTI");
    this.reset();
    return now((reply) => reply.ok());
  }

  /** The command is valid. EXEC returns its reply. */
  queue(action: Action, bytes: number, words: readonly ByteString[]): Action {
    this.#bytes += bytes;
    if (this.#bytes > RESP_LIMITS.commandBytesMax) {
      return this.refuse(fail("ERR the transaction is too large"));
    }
    this.#keys += weightOf(action);
    if (this.#keys > RESP_LIMITS.keysPerCommandMax) {
      const most = `ERR a transaction can have at most ${RESP_LIMITS.keysPerCommandMax} keys`;
      return this.refuse(fail(most));
    }
    if (action.kind === "call") {
      this.#scripts = action.texts;
      this.#sent.push(...action.sent);
      this.#commands.push(action.words);
      return QUEUED;
    }
    const queueable = queueableOf(action);
    if (queueable === "never") {
      return this.refuse(fail("ERR this command cannot be part of a transaction"));
    }
    if (queueable !== "at-leader") this.#queued?.push(queueable);
    this.#commands.push(words);
    return QUEUED;
  }

  /** An unknown command cancels the whole transaction. */
  refuse(refusal: Action): Action {
    if (this.isOpen) this.#isBroken = true;
    return refusal;
  }

  exec(chosen: ChosenDatabase): Action {
    const actions = this.#queued;
    if (actions === undefined) return fail("ERR EXEC without MULTI");
    const [isBroken, watched, commands] = [this.#isBroken, this.#watched, this.#commands];
    const [texts, sent] = [this.#scripts, this.#sent];
    const { number: database } = chosen;
    const { selected = database } = this;
    this.reset();
    if (isBroken) return ABORTED;
    const call = { kind: "call-transaction", database, texts, sent, commands, watched } as const;
    if (selected !== database) {
      return { ...call, isLast: true, onExecuted: () => chosen.select(selected) };
    }
    // The leader has to execute the whole transaction if a command has no action here, or would
    // need a step of the log that reads all keys.
    const has = (kind: Queueable["kind"]): boolean => actions.some((one) => one.kind === kind);
    return actions.length === commands.length && !(has("look") && has("write"))
      ? { kind: "exec", actions, watched }
      : call;
  }

  watch(keys: readonly ByteString[]): Action {
    if (this.isOpen) return fail("ERR WATCH inside MULTI is not allowed");
    const watched = this.#watched;
    if (watched.size + keys.length > RESP_LIMITS.keysPerCommandMax) {
      return fail(`ERR a connection can watch at most ${RESP_LIMITS.keysPerCommandMax} keys`);
    }
    for (const key of keys) if (!watched.has(key)) watched.set(key, UNSEEN);
    return {
      kind: "look",
      look: (reader, reply) => {
        for (const key of keys) {
          if (watched.get(key) === UNSEEN) watched.set(key, reader.revision);
        }
        reply.ok();
      },
    };
  }

  unwatch(): Action {
    if (!this.isOpen) this.#watched = new Map();
    return now((reply) => reply.ok());
  }
}

/** `at-leader`: its writes depend on what the commands before it have done. */
function queueableOf(action: Exclude<Action, Call>): Queueable | "at-leader" | "never" {
  switch (action.kind) {
    case "long":
    case "exec":
    case "call-transaction":
      return "never";
    case "derived":
      return "at-leader";
    case "take":
      return action.keys.length === 1 ? takeNow(action) : "at-leader";
    case "follow":
      return nowOf(action);
    case "write":
      return action.isOver === undefined || action.stopsRun === true ? action : "never";
    default:
      return action;
  }
}

/** Within a transaction, nothing waits. */
function takeNow({ keys: [key = ""], operation, answer, answerNone }: Take): Queueable {
  return {
    kind: "write",
    step: { kind: "operation", operation: operation(key) },
    answer: (result, reply) => {
      if (result.kind === "elements" && result.items.length > 0) answer(key, result, reply);
      else answerNone(reply);
    },
  };
}

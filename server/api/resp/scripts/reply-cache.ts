/**
 * The scripts that share a draft send the same commands again and again, for example to read the
 * settings of a queue. A command on elements that changes nothing has the same reply until
 * the draft changes its key. The first execution has made that key a condition of the effects.
 */

import type { ByteString, Draft } from "../../../kv/index.ts";
import { TextMap } from "../../../platform/text-map.ts";
import type { Action } from "../action.ts";
import type { Command } from "../commands/command.ts";
import type { Protocol } from "../wire/reply.ts";

const KEYS_MAX = 256;
const COMMANDS_PER_KEY = 8;
const WORDS_MAX = 16;
const TEXT_BYTES_MAX = 256;

/** The name of a command, its key with the database, and its arguments. */
type Words = readonly ByteString[];

interface Cached {
  readonly words: Words;
  readonly protocol: Protocol;
  readonly reply: ByteString;
}

/** Scripts seldom repeat a command on a list or a stream that stays unchanged. */
export function isCachedGroup({ group }: Command): boolean {
  return group === "hash" || group === "set" || group === "sorted-set";
}

export class ReplyCache {
  readonly #draft: Pick<Draft, "hasChanged">;
  readonly #byKey = new TextMap<Cached[]>();

  constructor(draft: Pick<Draft, "hasChanged">) {
    this.#draft = draft;
  }

  find(words: Words, protocol: Protocol): ByteString | undefined {
    const key = words[1] ?? "";
    const cached = this.#byKey
      .get(key)
      ?.find((one) => one.protocol === protocol && areSame(one.words, words));
    return cached === undefined || this.#draft.hasChanged(key) ? undefined : cached.reply;
  }

  /** Gets a command that was just executed, and keeps the reply if it can be used again. */
  offer(words: Words, protocol: Protocol, action: Action, reply: ByteString): void {
    const key = words[1] ?? "";
    if (!dependsOnlyOn(key, action) || this.#draft.hasChanged(key)) return;
    if (words.length > WORDS_MAX || words.some(isLong) || isLong(reply) || reply[0] === "-") return;
    const cached = this.#byKey.get(key) ?? [];
    if (cached.length === COMMANDS_PER_KEY) cached.pop();
    cached.push({ words, protocol, reply });
    if (this.#byKey.size < KEYS_MAX) this.#byKey.set(key, cached);
  }

  /** Must follow `Draft.undo`, which may drop conditions. */
  clear(): void {
    this.#byKey.clear();
  }
}

/** The replies of other actions may depend on chance, the time or other keys. */
function dependsOnlyOn(key: ByteString, action: Action): boolean {
  if (action.kind === "write" && action.step.kind === "operation") {
    const { operation } = action.step;
    return operation.kind === "set-elements" && operation.key === key;
  }
  if (action.kind !== "ask" || action.operations.length > 1) return false;
  const read = action.operations[0];
  return (
    read?.kind === "elements" &&
    read.pick.by !== "random" &&
    read.shows !== "count" &&
    read.key === key
  );
}

function areSame(one: Words, other: Words): boolean {
  return one.length === other.length && one.every((word, at) => word === other[at]);
}

function isLong({ length }: ByteString): boolean {
  return length > TEXT_BYTES_MAX;
}

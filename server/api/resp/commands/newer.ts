/**
 * Commands that are newer than the tested version of Redis. They follow its documentation (8.4),
 * without digests.
 */
import type { ByteString } from "../../../kv/index.ts";
import { type Action, type Bytes, fail, type Write } from "../action.ts";
import type { Session } from "../connection/session.ts";
import { safeInteger } from "../wire/numbers.ts";
import type { Commands } from "./command.ts";
import { answerDeleted, remove } from "./keys.ts";
import { overwrite, pairsOf, withExpiredNames, writeOptionsOf } from "./strings.ts";

function deleteIf(words: readonly ByteString[]): Action {
  const [key = "", option, value = ""] = words;
  if (option === undefined) return remove([key]);
  if (words.length !== 3) return fail("ERR wrong number of arguments for 'delex' command");
  const name = option.toUpperCase();
  const deletion = { kind: "delete", key: key as Bytes, wantPrevious: false } as const;
  if (name === "IFEQ") {
    const operation = { ...deletion, condition: { kind: "value", value } } as const;
    return { kind: "write", step: { kind: "operation", operation }, answer: answerDeleted };
  }
  if (name !== "IFNE") return fail("ERR Invalid condition. Use IFEQ or IFNE");
  const transaction = {
    compares: [{ kind: "value", key, operator: "!=", operand: value }],
    whenMet: [{ ...deletion, condition: { kind: "none" } }],
    otherwise: [],
  } as const;
  return { kind: "write", step: { kind: "transaction", transaction }, answer: answerDeleted };
}

function setManyIf([count, ...words]: readonly ByteString[], session: Session): Action {
  const pairCount = safeInteger(count);
  if (pairCount === undefined || pairCount < 1) return fail("ERR invalid numkeys value");
  if (words.length < 2 * pairCount) return fail("ERR wrong number of key-value pairs");
  const options = writeOptionsOf(words.slice(2 * pairCount), "msetex", session);
  if (!("wantPrevious" in options)) return options;
  const { condition, expiry } = options;
  const pairs = pairsOf(words.slice(0, 2 * pairCount));
  const isConditional = condition.kind !== "none";
  const operand = condition.kind === "exists";
  const transaction = {
    compares: isConditional
      ? pairs.map(({ key }) => ({ kind: "exists", key, operand }) as const)
      : [],
    whenMet: pairs.map((pair) => overwrite({ ...pair, expiry }, options)),
    otherwise: [],
  };
  const action: Write = {
    kind: "write",
    step: { kind: "transaction", transaction },
    answer: (result, reply) => reply.flag(result.kind === "transaction" && result.succeeded),
  };
  const keys = pairs.map(({ key }) => key);
  return withExpiredNames(action, keys, options);
}

export const NEWER_COMMANDS: Commands = {
  delex: {
    group: "string",
    keys: [1, 1, 1],
    arity: -2,
    flags: ["write", "fast"],
    summary: "Deletes a key if its value is equal, or not equal, to another one.",
    compile: deleteIf,
  },
  msetex: {
    group: "string",
    keys: [2, -1, 2],
    keyCountAt: 1,
    arity: -4,
    flags: ["write", "denyoom", "movablekeys"],
    summary: "Writes several keys with one expiry, if all of them exist, or none.",
    compile: setManyIf,
  },
};

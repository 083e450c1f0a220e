/** INCR and similar commands: numbers in decimal digits. */
import type { ByteString, StepResult } from "../../../kv/index.ts";
import { type Action, fail, NOT_AN_INTEGER } from "../action.ts";
import { double } from "../wire/doubles.ts";
import { integer } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";

const MIN = -(2n ** 63n);

function add(key: ByteString, by: bigint): Action {
  const operation = { kind: "add", key, by } as const;
  return { kind: "write", step: { kind: "operation", operation }, answer: answerSum };
}

function answerSum(result: StepResult, reply: Reply): void {
  const record = result.kind === "record" ? result.record : undefined;
  reply.integer(BigInt(typeof record === "object" ? record.value.toString() : 0));
}

function addDecimal([key = "", by = ""]: readonly ByteString[]): Action {
  if (Math.abs(double(by) ?? 0) === Number.POSITIVE_INFINITY) {
    return fail("ERR increment would produce NaN or Infinity");
  }
  const operation = { kind: "add-decimal", key, by } as const;
  return {
    kind: "write",
    step: { kind: "operation", operation },
    refusals: { "not-a-number": (reply) => reply.error("ERR value is not a valid float") },
    answer: (result, reply) => {
      const record = result.kind === "record" ? result.record : undefined;
      reply.bulkOrNone(typeof record === "object" ? record.value : undefined);
    },
  };
}

const counter = { group: "string", keys: [1, 1, 1], flags: ["write", "denyoom", "fast"] } as const;

export const COUNTER_COMMANDS: Commands = {
  incr: {
    ...counter,
    arity: 2,
    summary: "Adds one to a number.",
    compile: ([key = ""]) => add(key, 1n),
  },
  decr: {
    ...counter,
    arity: 2,
    summary: "Subtracts one from a number.",
    compile: ([key = ""]) => add(key, -1n),
  },
  incrby: {
    ...counter,
    arity: 3,
    summary: "Adds to a number.",
    compile: ([key = "", by]) => {
      const amount = integer(by);
      return amount === undefined ? NOT_AN_INTEGER : add(key, amount);
    },
  },
  decrby: {
    ...counter,
    arity: 3,
    summary: "Subtracts from a number.",
    compile: ([key = "", by]) => {
      const amount = integer(by);
      if (amount === undefined) return NOT_AN_INTEGER;
      return amount === MIN ? fail("ERR decrement would overflow") : add(key, -amount);
    },
  },
  incrbyfloat: {
    ...counter,
    arity: 3,
    summary: "Adds a decimal fraction exactly.",
    compile: addDecimal,
  },
};

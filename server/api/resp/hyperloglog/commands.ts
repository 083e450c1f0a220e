/** PFADD, PFCOUNT and PFMERGE: estimates of the number of distinct elements, kept in strings. */
import type { ByteString, Operation } from "../../../kv/index.ts";
import { type Action, type Bytes, type Derived, TOO_MUCH_TO_READ } from "../action.ts";
import type { Commands } from "../commands/command.ts";
import { valuesIn, writeIf } from "../commands/derived.ts";
import { put } from "../commands/strings.ts";
import {
  cachedCount,
  decode,
  EMPTY,
  encode,
  HEADER_BYTES,
  isDense,
  isHyperLogLog,
} from "./format.ts";
import { addElement, estimate, mergeInto, type Registers } from "./registers.ts";

type Values = readonly (ByteString | undefined)[];

const OTHER_STRING = "WRONGTYPE Key is not a valid HyperLogLog string value.";
const CORRUPTED = "INVALIDOBJ Corrupted HLL object detected";

/** Returns the registers of the union, or the error. */
function unionOf(values: Values): Registers | string {
  let union: Registers | undefined;
  for (const value of new Set(values)) {
    if (value !== undefined && !isHyperLogLog(value)) return OTHER_STRING;
    const registers = decode(value ?? EMPTY);
    if (registers === undefined) return CORRUPTED;
    if (union === undefined) union = registers;
    else mergeInto(union, registers);
  }
  return union ?? CORRUPTED;
}

/** A counter is typically written by many clients at once. */
function update(
  keys: readonly ByteString[],
  then: (union: Registers, values: Values) => ReturnType<Derived["then"]>,
): Action {
  return {
    kind: "derived",
    isAtLeader: true,
    reads: keys.map((key) => ({ kind: "get", key })),
    then: (results) => {
      const values = valuesIn(results);
      if (values === undefined) return (reply) => reply.error(TOO_MUCH_TO_READ);
      const union = unionOf(values);
      return typeof union === "string" ? (reply) => reply.error(union) : then(union, values);
    },
  };
}

/** The log gets only the changed bytes of a dense value, which has 12 KiB. */
function changesOf(
  key: ByteString,
  before: ByteString | undefined,
  value: ByteString,
): readonly Operation<Bytes>[] {
  if (before === undefined || !isDense(before))
    return [put({ key, value, expiry: { kind: "keep" } })];
  const range = (offset: number, end: number): Operation<Bytes> => ({
    ...{ kind: "set-range", key, offset, value: value.slice(offset, end) },
  });
  let [from, end] = [HEADER_BYTES, value.length];
  while (from < end && before.charCodeAt(from) === value.charCodeAt(from)) from += 1;
  while (from < end && before.charCodeAt(end - 1) === value.charCodeAt(end - 1)) end -= 1;
  if (from === end) return [range(0, HEADER_BYTES)];
  return [range(cachedCount(before) === undefined ? from : 0, end)];
}

function add([key = "", ...elements]: readonly ByteString[]): Action {
  return update([key], (registers, [before]) => {
    const raised = elements.filter((element) => addElement(registers, element));
    if (raised.length === 0 && before !== undefined) return (reply) => reply.integer(0);
    const value = encode(registers, before ?? EMPTY, !isDense(before ?? EMPTY));
    return writeIf([], changesOf(key, before, value), (reply) => reply.integer(1));
  });
}

function merge(keys: readonly ByteString[]): Action {
  return update(keys, (union, values) => {
    const [[key = ""], [before]] = [keys, values];
    const value = encode(union, before ?? EMPTY, !values.some((one) => isDense(one ?? EMPTY)));
    return writeIf([], changesOf(key, before, value), (reply) => reply.ok());
  });
}

/** Unlike in Redis, this does not store the count in the value, so that it remains a read. */
function count(keys: readonly ByteString[]): Action {
  return {
    kind: "read",
    keys,
    answer: (found, reply) => {
      const values = found.map((record) => record?.value);
      const [only = ""] = values;
      const cached = keys.length === 1 && isHyperLogLog(only) ? cachedCount(only) : undefined;
      if (cached !== undefined) return reply.integer(cached);
      const union = unionOf(values);
      if (typeof union === "string") return reply.error(union);
      // Registers that somebody has filled by hand can stand for more than a reply can say.
      return reply.integer(Math.min(estimate(union), Number.MAX_SAFE_INTEGER));
    },
  };
}

const counting = { group: "hyperloglog", keys: [1, -1, 1], arity: -2 } as const;

export const HYPERLOGLOG_COMMANDS: Commands = {
  pfadd: {
    ...counting,
    keys: [1, 1, 1],
    flags: ["write", "denyoom", "fast"],
    summary: "Adds elements to a HyperLogLog.",
    compile: add,
  },
  pfcount: {
    ...counting,
    flags: ["readonly"],
    summary: "Estimates the number of distinct elements in HyperLogLogs.",
    compile: count,
  },
  pfmerge: {
    ...counting,
    flags: ["write", "denyoom"],
    summary: "Adds the elements of other HyperLogLogs to the first one.",
    compile: merge,
  },
};

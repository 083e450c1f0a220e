/**
 * Redis commands as JSON arrays. The whole body is checked first, so an invalid request has no
 * effect. It is converted to RESP only as fast as it is executed, since RESP is up to 3.5 times as
 * long.
 */
import * as z from "zod";
import { assert } from "../../../../raft/index.ts";
import { type ByteString, JsonReader } from "../../../kv/index.ts";
import { type BodyFormat, inSlices, jsonText } from "../request/body.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { andThen } from "../routing/awaitable.ts";

export interface Commands {
  readonly json: Buffer;
  /** False if the body is a single command. */
  readonly isList: boolean;
  /** The number of words of each command. */
  readonly lengths: readonly number[];
}

export const COMMANDS_MAX = 100_000;
const PORTION_BYTES = 32 * 1024;
const PORTION_WORDS = 2_000;

/** These commands outlast a request, or change its caller or the number or form of its replies. */
const NEEDS_CONNECTION =
  /^(?:[ps]?(?:un)?subscribe|auth|hello|quit|reset|multi|exec|discard|(?:un)?watch|client reply)$/iu;
const NO_COMMAND = badRequest(
  'A command must be an array of Unicode strings, numbers and booleans, such as ["GET","a"]. ' +
    "/pipeline and /multi-exec take an array of commands.",
);
const WRONG_COUNT = badRequest(`A request must have 1 to ${COMMANDS_MAX} commands.`);

const command = z.array(z.union([z.string(), z.number(), z.boolean()])).min(1);
export const ONE_COMMAND = formatOf(command, false);
export const COMMAND_LIST = formatOf(z.array(command).min(1).max(COMMANDS_MAX), true);

function formatOf(schema: z.ZodType, isList: boolean): BodyFormat<Commands> {
  const text = jsonText(schema);
  return {
    ...text,
    parse: (bytes, deps, request) =>
      andThen(text.parse(bytes, deps, request), (json) =>
        json instanceof RequestRefusal
          ? json
          : inSlices(deps.work, checkCommands(json, isList, deps.valueBytesMax())),
      ),
  };
}

function* checkCommands(
  json: Buffer,
  isList: boolean,
  valueBytesMax: number,
): Generator<undefined, Commands | RequestRefusal> {
  const reader = new JsonReader(json);
  const lengths: number[] = [];
  let words = 0;
  if (reader.kind !== "array") return NO_COMMAND;
  if (isList) reader.enter();
  while (isList ? reader.hasMore() : lengths.length === 0) {
    if (reader.kind !== "array") return NO_COMMAND;
    reader.enter();
    let [name, length] = ["", 0];
    for (; reader.hasMore(); length += 1) {
      const word = nextWord(reader);
      if (word === undefined) return NO_COMMAND;
      if (word.length > valueBytesMax) {
        const message = `An argument can have at most ${valueBytesMax} bytes here.`;
        return new RequestRefusal("BODY_TOO_LARGE", message);
      }
      if (length === 0) name = word;
      else if (length === 1 && /^client$/iu.test(name)) name += ` ${word}`;
      words += 1;
      if (words % PORTION_WORDS === 0) yield;
    }
    if (length === 0) return NO_COMMAND;
    if (NEEDS_CONNECTION.test(name)) {
      const advice = "Use the Redis port, or /multi-exec for a transaction.";
      return badRequest(`${name.toUpperCase()} needs a connection. ${advice}`);
    }
    if (lengths.push(length) > COMMANDS_MAX) return WRONG_COUNT;
  }
  return lengths.length === 0 ? WRONG_COUNT : { json, isList, lengths };
}

/** A number keeps its digits, which a double may not hold. Returns undefined for other values. */
function nextWord(reader: JsonReader): ByteString | undefined {
  const { kind } = reader;
  if (kind === "array" || kind === "object") return undefined;
  const range = kind === "string" ? reader.text(reader.value()) : reader.value();
  const word = range?.bytes.toString("latin1", range.from, range.to);
  return kind === "other" && word === "null" ? undefined : word;
}

/** Returns the commands in RESP, in portions. The last portion is the generator's result. */
export function* respOf({ json, isList, lengths }: Commands): Generator<ByteString, ByteString> {
  const reader = new JsonReader(json);
  let text = "";
  if (isList) reader.enter();
  for (const length of lengths) {
    // This skips the comma between two commands.
    reader.hasMore();
    reader.enter();
    text += `*${length}\r\n`;
    while (reader.hasMore()) {
      if (text.length >= PORTION_BYTES) {
        yield text;
        text = "";
      }
      const word = nextWord(reader);
      assert(word !== undefined, "the commands were checked");
      text += `$${word.length}\r\n${word}\r\n`;
    }
  }
  return text;
}

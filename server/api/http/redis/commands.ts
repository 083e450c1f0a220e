/**
 * Redis commands as JSON arrays. The whole body is checked first, so a refused request has no
 * effect. It is converted to RESP only as fast as it is executed, since RESP is up to 3.5 times as
 * long.
 *
 * In a pipeline, an invalid argument fails only its own command, because clients join unrelated
 * calls in one request.
 */

import * as z from "zod";
import { assert } from "../../../../raft/index.ts";
import { type ByteString, JsonReader } from "../../../kv/index.ts";
import type { Deps } from "../deps.ts";
import { type BodyFormat, inSlices, jsonText, withAdvice } from "../request/body.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { andThen } from "../routing/awaitable.ts";

export interface Commands {
  readonly json: Buffer;
  /** False if the body is a single command. */
  readonly isList: boolean;
  /** The number of words of each command. */
  readonly lengths: readonly number[];
  /** The errors of the commands that are not executed, by position. */
  readonly errors: ReadonlyMap<number, RequestRefusal>;
}

type Form = "command" | "pipeline" | "transaction";

interface CheckedCommand {
  readonly name: string;
  readonly length: number;
  readonly refusal: RequestRefusal | undefined;
}

export const COMMANDS_MAX = 100_000;
/** As much as Upstash takes. A higher limit on values raises it. */
export const BODY_BYTES_MAX = 10 * 1024 * 1024;
const PORTION_BYTES = 32 * 1024;
const PORTION_WORDS = 2_000;

/** These commands outlast a request, or change its caller or the number or form of its replies. */
const NEEDS_CONNECTION =
  /^(?:[ps]?(?:un)?subscribe|auth|hello|quit|reset|multi|exec|discard|(?:un)?watch|client reply)$/iu;
const NO_COMMAND = badRequest(
  'A command must be an array of Unicode strings, numbers and booleans, such as ["GET","a"]. ' +
    "/pipeline and /multi-exec take an array of commands.",
);
const BAD_ARGUMENT = badRequest(
  "An argument must be a string, a number or a boolean. " +
    "Null, undefined, NaN and strings with half a surrogate pair are not allowed.",
);
const WRONG_COUNT = badRequest(`A request must have 1 to ${COMMANDS_MAX} commands.`);

const command = z.array(z.union([z.string(), z.number(), z.boolean()])).min(1);
const commandInPipeline = z
  .array(z.unknown())
  .describe("Strings, numbers and booleans. With anything else, only this command fails.");
export const ONE_COMMAND = formatOf(command, "command");
export const PIPELINE = formatOf(listOf(commandInPipeline), "pipeline");
export const TRANSACTION = formatOf(listOf(command), "transaction");

function listOf(schema: z.ZodType): z.ZodType {
  return z.array(schema).min(1).max(COMMANDS_MAX);
}

function formatOf(schema: z.ZodType, form: Form): BodyFormat<Commands> {
  const text = jsonText(schema);
  return {
    ...text,
    bytesMax: BODY_BYTES_MAX,
    parse: (bytes, deps, request) =>
      andThen(text.parse(bytes, deps, request), (json) =>
        json instanceof RequestRefusal
          ? json
          : inSlices(deps.work, checkCommands(json, form, deps)),
      ),
  };
}

function* checkCommands(
  json: Buffer,
  form: Form,
  deps: Deps,
): Generator<undefined, Commands | RequestRefusal> {
  const reader = new JsonReader(json);
  const isList = form !== "command";
  const lengths: number[] = [];
  const errors = new Map<number, RequestRefusal>();
  const valueBytesMax = deps.valueBytesMax();
  let words = 0;
  if (reader.kind !== "array") return NO_COMMAND;
  if (isList) reader.enter();
  while (isList ? reader.hasMore() : lengths.length === 0) {
    if (reader.kind !== "array") return NO_COMMAND;
    const { name, length, refusal } = yield* checkCommand(reader, valueBytesMax, words);
    words += length;
    // Without such a command, the others would have another meaning.
    if (NEEDS_CONNECTION.test(name)) {
      const advice = "Use the Redis port, or /multi-exec for a transaction.";
      return badRequest(`${name.toUpperCase()} needs a connection. ${advice}`);
    }
    if (refusal !== undefined) {
      if (form !== "pipeline") return withAdvice(refusal, deps);
      errors.set(lengths.length, withAdvice(refusal, deps));
    }
    if (lengths.push(length) > COMMANDS_MAX) return WRONG_COUNT;
  }
  return lengths.length === 0 ? WRONG_COUNT : { json, isList, lengths, errors };
}

function* checkCommand(
  reader: JsonReader,
  valueBytesMax: number,
  wordsBefore: number,
): Generator<undefined, CheckedCommand> {
  let name = "";
  let length = 0;
  let refusal: RequestRefusal | undefined;
  reader.enter();
  for (; reader.hasMore(); length += 1) {
    const word = nextWord(reader);
    if (word === undefined) refusal ??= length === 0 ? NO_COMMAND : BAD_ARGUMENT;
    else if (word.length > valueBytesMax) {
      const message = `An argument can have at most ${valueBytesMax} bytes here.`;
      refusal ??= new RequestRefusal("BODY_TOO_LARGE", message);
    } else if (length === 0) name = word;
    else if (length === 1 && /^client$/iu.test(name)) name += ` ${word}`;
    if ((wordsBefore + length + 1) % PORTION_WORDS === 0) yield;
  }
  return { name, length, refusal: length === 0 ? NO_COMMAND : refusal };
}

/** A number keeps its digits, which a double may not hold. Returns undefined for other values. */
function nextWord(reader: JsonReader): ByteString | undefined {
  const { kind } = reader;
  const value = reader.value();
  if (kind === "array" || kind === "object") return undefined;
  const range = kind === "string" ? reader.text(value) : value;
  const word = range?.bytes.toString("latin1", range.from, range.to);
  return kind === "other" && word === "null" ? undefined : word;
}

/** Returns the commands in RESP, in portions. The last portion is the generator's result. */
export function* respOf(commands: Commands): Generator<ByteString, ByteString> {
  const { json, isList, lengths, errors } = commands;
  const reader = new JsonReader(json);
  let text = "";
  if (isList) reader.enter();
  for (const [at, length] of lengths.entries()) {
    // This skips the comma between two commands.
    reader.hasMore();
    if (errors.has(at)) {
      reader.value();
      continue;
    }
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

/**
 * Parses the valid JSON of a transaction in one pass; keys and values stay in the body. Refuses
 * unknown fields, and keys that are written twice.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { type Compare, JsonReader, type Operation, type Transaction } from "../../../kv/index.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { Fields, shownName, type Words, wordAt } from "./fields.ts";
import { compareFrom, operationFrom } from "./steps.ts";
import { isAcknowledgedTwice, isWrittenTwice } from "./written-twice.ts";

type ListName = "compare" | "then" | "else";
const LISTS: Words<ListName> = ["compare", "then", "else"];

/** The size of a portion, which takes a few hundred microseconds. */
const PORTION_BYTES = 32 * 1024;

/** Pauses after each portion, so that other work can run. */
export function* parseTransaction(
  body: Buffer,
  valueBytesMax: number,
  database = 0,
  hasStrictConditions = true,
): Generator<undefined, Transaction | RequestRefusal> {
  const reader = new JsonReader(body);
  const fields = new Fields(reader, valueBytesMax, database);
  const compares: Compare[] = [];
  const whenMet: Operation[] = [];
  const otherwise: Operation[] = [];
  const steps = {
    compare: () => compares.push(compareFrom(fields, hasStrictConditions)),
    then: () => whenMet.push(operationFrom(fields)),
    else: () => otherwise.push(operationFrom(fields)),
  } as const;
  const given = new Set<ListName>();
  if (reader.kind !== "object") return badRequest("A transaction must be a JSON object.");
  reader.enter();
  while (reader.hasMore()) {
    const span = reader.name();
    const name = wordAt(span, LISTS);
    if (name === undefined) return badRequest(`Unknown field${shownName(span)}. ${KNOWN}`);
    if (given.has(name)) return badRequest(`The field ${name} is given twice.`);
    given.add(name);
    const refusal = yield* parseList(reader, fields, name, steps[name]);
    if (refusal !== undefined) return refusal;
  }
  for (const operations of [whenMet, otherwise]) {
    if (isWrittenTwice(operations))
      return badRequest("A transaction can write each key only once.");
    if (isAcknowledgedTwice(operations))
      return badRequest("A transaction can acknowledge each job only once.");
  }
  return { compares, whenMet, otherwise };
}

const KNOWN = `Known here: ${LISTS.join(", ")}.`;

function* parseList(
  reader: JsonReader,
  fields: Fields,
  name: ListName,
  take: () => number,
): Generator<undefined, RequestRefusal | undefined> {
  if (reader.kind !== "array") return badRequest(`The field ${name} must be a list.`);
  let pauseAt = reader.position + PORTION_BYTES;
  let count = 0;
  reader.enter();
  while (reader.hasMore()) {
    fields.read();
    count = take();
    fields.finish();
    const { refusal } = fields;
    if (refusal !== undefined) return placed(refusal, name, count);
    if (count > LIMITS.transactionStepsMax) {
      return badRequest(
        `The field ${name} can have at most ${LIMITS.transactionStepsMax} elements.`,
      );
    }
    if (reader.position < pauseAt) continue;
    pauseAt = reader.position + PORTION_BYTES;
    yield;
  }
  return undefined;
}

/** Adds the position of the operation, from 0, to the message. */
function placed({ code, message }: RequestRefusal, name: ListName, count: number): RequestRefusal {
  return new RequestRefusal(code, `${name}[${count - 1}]: ${message}`);
}

/** Converts the fields of the operations on jobs. */
import {
  isInSeconds,
  isLikeDate,
  NOT_A_DATE,
  NOT_SECONDS,
} from "../../../../clients/contract/queue-contract.ts";
import { LIMITS } from "../../../../clients/contract.ts";
import { type Operation, rangeOf, textOf, withLane } from "../../../kv/index.ts";
import { entryOf, receiptFrom } from "../queues/jobs.ts";
import { A_GROUP, isGroupName } from "../queues/queue-queries.ts";
import { A_DATE, DATE_MS_MAX, dateMs, dateText } from "../request/dates.ts";
import type { Fields } from "./fields.ts";

const AT_ONCE = { delayMs: 0, atMs: 0 } as const;
const NO_RECEIPT = { id: "", revision: 0 } as const;

export function additionFrom(fields: Fields): Operation {
  const key = fields.key();
  const { value, type } = fields.value();
  if (value.from === value.to) fields.refuse("A job cannot be empty.");
  const { delayMs, atMs } = dueFrom(fields);
  const entry = withLane(laneFrom(fields), entryOf(textOf(value), type));
  return { kind: "add-job", key, value: rangeOf(entry), delayMs, atMs };
}

function laneFrom(fields: Fields): string {
  if (!fields.has("group")) return "";
  const name = fields.text("group");
  if (!isGroupName(name)) fields.refuse(`Its group ${A_GROUP}.`);
  return name;
}

export function acknowledgementFrom(fields: Fields): Operation {
  const key = fields.key();
  const receipt = receiptFrom(fields.text("receipt"));
  if (receipt === undefined) {
    fields.refuse("It needs the receipt that a claim with ?receipts returned, not the job's id.");
  }
  return { kind: "acknowledge-job", key, receipt: receipt ?? NO_RECEIPT };
}

function dueFrom(fields: Fields): { readonly delayMs: number; readonly atMs: number } {
  switch (fields.oneOf(["delay", "delayMs", "at", "atMs"])) {
    case "delay":
      return { ...AT_ONCE, delayMs: fields.time("delay", 0, LIMITS.ttlMsMax) };
    case "delayMs": {
      const delayMs = fields.whole("delayMs", 0, LIMITS.ttlMsMax);
      if (isLikeDate(delayMs)) fields.refuse(`Its delayMs ${NOT_A_DATE}.`);
      return { ...AT_ONCE, delayMs };
    }
    case "atMs": {
      const atMs = fields.whole("atMs", 0, DATE_MS_MAX);
      if (isInSeconds(atMs)) fields.refuse(`Its atMs ${NOT_SECONDS}.`);
      return { ...AT_ONCE, atMs };
    }
    case "at": {
      const { data } = dateText.safeParse(fields.text("at"));
      if (data !== undefined) return { ...AT_ONCE, atMs: dateMs(data) };
      fields.refuse(`Its at must be ${A_DATE}.`);
      return AT_ONCE;
    }
    default:
      return AT_ONCE;
  }
}

/**
 * The ETag of the limits of a queue or a group. Limits have no revision, so the tag spells them
 * out, and the node that gets it back needs no read to know what the writer saw.
 */
import * as z from "zod";
import type { AllLimits, JobLimits } from "../../../kv/index.ts";
import { guardHeaders } from "../keys/conditions.ts";
import { unsupported } from "../request/parameters.ts";

const ORDERS = [undefined, false, true] as const;
const PART = String.raw`\d{1,7}\.\d{1,7}\.\d{1,13}\.[0-2]`;
const TAG = new RegExp(`^"${PART}-${PART}"$`, "u");
const ADVICE = "send the ETag of the limits as If-Match";

export const limitsHeaders = guardHeaders.safeExtend({
  "If-None-Match": unsupported(ADVICE),
  "If-Unmodified-Since": unsupported(ADVICE),
  "If-Match": z
    .string()
    .regex(TAG, "must be the ETag of a GET of these limits")
    .transform(limitsInTag)
    .optional()
    .describe("Writes only if the limits are still those that had this ETag."),
});

export function tagOfLimits({ limits, eachLane }: AllLimits): string {
  const partOf = ({ concurrency = 0, rate, ordered }: JobLimits): string =>
    [concurrency, rate?.count ?? 0, rate?.perMs ?? 0, ORDERS.indexOf(ordered)].join(".");
  return `"${partOf(limits)}-${partOf(eachLane)}"`;
}

function limitsInTag(tag: string): AllLimits {
  const [limits = {}, eachLane = {}] = tag.slice(1, -1).split("-").map(limitsInPart);
  return { limits, eachLane };
}

function limitsInPart(part: string): JobLimits {
  const [concurrency, count = 0, perMs = 0, order = 0] = part.split(".").map(Number);
  const rate = count === 0 ? undefined : { count, perMs };
  return { concurrency: concurrency || undefined, rate, ordered: ORDERS[order] };
}

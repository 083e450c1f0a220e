/** The limits of a queue and of its groups in JSON, which an import and an export use, too. */
import * as z from "zod";
import { JOB_LIMIT_MAX } from "../../../../clients/contract/queue-contract.ts";
import { A_DURATION, durationMs, LIMITS, type StoredLimits } from "../../../../clients/contract.ts";
import type { ByteString, JobLimits, LimitSetting } from "../../../kv/index.ts";
import { whole } from "../request/field-schemas.ts";
import { parseFields } from "../request/json-fields.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";

const PER = `is ${A_DURATION}, from 1ms to 100 years`;

const fields = z.strictObject(
  {
    concurrency: whole(1, JOB_LIMIT_MAX)
      .optional()
      .describe("How many jobs may be claimed at once."),
    rate: whole(1, JOB_LIMIT_MAX).optional().describe("How many jobs may start within `per`."),
    per: z
      .string({ error: PER })
      .transform(durationMs)
      .pipe(whole(1, LIMITS.ttlMsMax, PER))
      .optional()
      .describe("The length of the window: `1s`."),
    perMs: whole(1, LIMITS.ttlMsMax).optional().describe("The same in milliseconds."),
    ordered: z
      .boolean({ error: "is true or false" })
      .optional()
      .describe("Only for groups: one job at a time, in order, also across retries."),
  },
  { error: "is an object with limits" },
);
type Fields = z.output<typeof fields>;

const fitting = z.superRefine<Fields>(({ concurrency = 1, rate, per, perMs, ordered }, context) => {
  const refuse = (field: keyof Fields, message: string): void =>
    context.addIssue({ code: "custom", path: [field], message });
  if (per !== undefined && perMs !== undefined) refuse("per", "cannot be given with perMs");
  if (rate === undefined && (per ?? perMs) !== undefined) refuse("per", "needs a rate");
  if (rate !== undefined && (per ?? perMs) === undefined)
    refuse("rate", 'needs a window, such as "per":"1s"');
  if (ordered === true && concurrency > 1)
    refuse("ordered", "runs one job at a time, so leave out concurrency");
});

export const limitsBody = fields
  .extend({
    eachGroup: fields.check(fitting).optional().describe("The limits of each group."),
  })
  .check(fitting)
  .describe("All limits. Those that are left out are removed.");

export function limitsChange(
  body: Buffer,
  lane: ByteString | undefined,
): LimitSetting<ByteString> | RequestRefusal {
  const given = parseFields(body, limitsBody);
  if (given instanceof RequestRefusal) return given;
  const limits = limitsOf(given);
  if (lane !== undefined) {
    if (given.eachGroup === undefined) return { does: "set-lane-limits", lane, limits };
    return badRequest("Only a queue has eachGroup. Leave out either eachGroup or the group.");
  }
  if (given.ordered === undefined)
    return { does: "set-limits", limits, eachLane: limitsOf(given.eachGroup) };
  return badRequest('Only groups are ordered. Name a group, or set "eachGroup":{"ordered":true}.');
}

function limitsOf({ concurrency, rate, per, perMs = per, ordered }: Fields = {}): JobLimits {
  const window = rate === undefined || perMs === undefined ? undefined : { count: rate, perMs };
  return { concurrency, rate: window, ordered };
}

/** Returns undefined if there is no limit. */
export function limitsJson({ concurrency, rate, ordered }: JobLimits): StoredLimits | undefined {
  if ((concurrency ?? rate ?? ordered) === undefined) return undefined;
  return { concurrency, rate: rate?.count, perMs: rate?.perMs, ordered };
}

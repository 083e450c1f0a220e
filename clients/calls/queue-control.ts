/**
 * The calls that limit, pause and cancel jobs. The writes belong to the session, so that a late
 * copy of a request cannot undo a later call.
 */
import {
  groupListSchema,
  jobsCancelledSchema,
  type ListedGroup,
  type StoredLimits,
  storedLimitsSchema,
} from "../contract/queue-contract.ts";
import { LIMITS } from "../contract.ts";
import { requireObject } from "../encoding/any-value.ts";
import {
  CANCEL,
  GROUP_CHANGE,
  GROUP_LIMITS,
  GROUP_LIST,
  GROUP_READ,
  PAUSE,
  QUEUE_LIMITS,
} from "../encoding/arguments.ts";
import { decode } from "../encoding/decode.ts";
import type { QueryParameters } from "../encoding/key.ts";
import { decimal, inMs } from "../encoding/request-options.ts";
import { InvalidArgumentError } from "../errors.ts";
import type {
  CancelOptions,
  GroupLimits,
  GroupOptions,
  LimitsOptions,
  ListGroupsOptions,
  PauseOptions,
  QueueLimits,
} from "../options.ts";
import type { QueueTarget } from "./jobs.ts";
import { type Steps, sumOf } from "./queue-admin.ts";
import { jobsPath } from "./queue-paths.ts";

const GROUPS_PER_PAGE = 1_000;

export async function setLimits(
  queue: QueueTarget,
  limits: QueueLimits,
  options: GroupOptions,
): Promise<void> {
  const name = "queue.setLimits";
  const { eachGroup } = QUEUE_LIMITS.check(definedLimits("limits", limits), name);
  requireDefined(GROUP_CHANGE.check(options, name), ["group"]);
  const body = JSON.stringify({
    ...inMilliseconds(limits),
    eachGroup:
      eachGroup &&
      inMilliseconds(GROUP_LIMITS.check(definedLimits("eachGroup", eachGroup), "eachGroup")),
  });
  const path = jobsPath(queue, "limits", [["group", options.group]]);
  const headers = { "content-type": "application/json" };
  await queue.caller.write({ name, method: "PUT", path, body, headers }, options);
}

function definedLimits<Limits extends object>(what: string, limits: Limits): Limits {
  requireObject(what, limits);
  requireDefined(limits, Object.keys(limits));
  return limits;
}

/** Without one of these options, a call acts on the whole queue, for ever, or removes a limit. */
function requireDefined(options: object, names: readonly string[]): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined && names.includes(name))
      throw new InvalidArgumentError(`${name} is undefined; if you mean none, leave it out`);
  }
}

function inMilliseconds({ concurrency, rate, perMs, per, ordered }: GroupLimits): GroupLimits {
  return { concurrency, rate, perMs: inMs(perMs, per), ordered };
}

export async function limits(queue: QueueTarget, options: LimitsOptions): Promise<StoredLimits> {
  const name = "queue.limits";
  GROUP_READ.check(options, name);
  const path = jobsPath(queue, "limits", [["group", options.group]]);
  return decode(storedLimitsSchema, (await queue.caller.read({ name, path }, options))?.body);
}

export async function pause(queue: QueueTarget, options: PauseOptions): Promise<void> {
  requireDefined(PAUSE.check(options, "queue.pause"), ["group", "for", "forMs"]);
  await change(queue, "pause", [["forMs", decimal(inMs(options.forMs, options.for))]], options);
}

export async function resume(queue: QueueTarget, options: GroupOptions): Promise<void> {
  requireDefined(GROUP_CHANGE.check(options, "queue.resume"), ["group"]);
  await change(queue, "resume", [], options);
}

export async function cancel(queue: QueueTarget, given: CancelOptions): Promise<number> {
  const options = CANCEL.check(given, "queue.cancel");
  const { ids, group } = options;
  if ((ids === undefined) === (group === undefined))
    throw new InvalidArgumentError("cancel needs either ids or a group; empty() deletes all jobs");
  return sumOf(ids === undefined ? cancelGroup(queue, options) : cancelIds(queue, ids, options));
}

async function* cancelIds(
  queue: QueueTarget,
  ids: readonly string[],
  options: GroupOptions,
): Steps {
  for (let at = 0; at < ids.length; at += LIMITS.jobsMax) {
    const some = ids.slice(at, at + LIMITS.jobsMax).map((id) => ["id", id] as const);
    yield decode(jobsCancelledSchema, await change(queue, "cancel", some, options), "unknown")
      .count;
  }
}

/** Only the first request chooses the jobs, so the call ends although producers add more. */
async function* cancelGroup(queue: QueueTarget, options: GroupOptions): Steps {
  for (let step: QueryParameters = []; ; step = [["continue", "true"]]) {
    const body = await change(queue, "cancel", step, options);
    const { count, more } = decode(jobsCancelledSchema, body, "unknown");
    yield count;
    if (!more) return;
  }
}

async function change(
  queue: QueueTarget,
  action: string,
  parameters: QueryParameters,
  options: GroupOptions,
): Promise<unknown> {
  const path = jobsPath(queue, action, [["group", options.group], ...parameters]);
  const write = { name: `queue.${action}`, method: "POST", path, headers: {} } as const;
  return (await queue.caller.write(write, options)).body;
}

export async function groups(
  queue: QueueTarget,
  given: ListGroupsOptions,
): Promise<readonly ListedGroup[]> {
  const name = "queue.groups";
  const { after, limit = Number.POSITIVE_INFINITY, ...options } = GROUP_LIST.check(given, name);
  const listed: ListedGroup[] = [];
  for (let from: QueryParameters = [["after", after]]; ; ) {
    const path = jobsPath(queue, "groups", [
      ...from,
      ["limit", decimal(Math.min(limit - listed.length, GROUPS_PER_PAGE))],
    ]);
    const page = decode(groupListSchema, (await queue.caller.read({ name, path }, options))?.body);
    listed.push(...page.groups);
    if (page.cursor === undefined || listed.length >= limit) return listed;
    from = [["cursor", page.cursor]];
  }
}

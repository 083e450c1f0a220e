/** The command that shows and changes queues, with their jobs, groups, limits and schedules. */
import type { FoundJob, ListedJob } from "../calls/jobs.ts";
import type { Queue } from "../calls/queue.ts";
import type { ListedSchedule } from "../calls/schedules/schedule-types.ts";
import { JOB_STATES, type JobState, type ListedGroup } from "../contract/queue-contract.ts";
import { toBase64 } from "../encoding/bytes.ts";
import { shown, shownJson } from "../encoding/escapes.ts";
import { afterKey } from "../encoding/key.ts";
import { UsageError, type Values, wholeNumber } from "./arguments.ts";
import { type Context, checkedJson, complain, EXIT } from "./context.ts";
import { storedMs } from "./durations.ts";
import { jsonKey, jsonLine, tableOf } from "./format.ts";
import { write } from "./output.ts";

const OF_GROUPS = ["limits", "pause", "resume", "cancel"] as const;
const ACTIONS = [
  "jobs",
  "get",
  "redrive",
  "promote",
  "empty",
  "schedules",
  "unschedule",
  "groups",
  ...OF_GROUPS,
] as const;
/** The actions that take each option. */
const TAKERS = [
  ["id", ["get", "redrive", "promote", "cancel"]],
  ["limit", ["jobs", "groups"]],
  ["group", OF_GROUPS],
] as const;
const OF_ONE_QUEUE = [...ACTIONS, "id", "limit", "group", "dead-letter"] as const;
const LIKE_LIMITS = `; limits are like '{"concurrency":5,"rate":20,"per":"1s"}'`;
const TIME_HEADS: Readonly<Record<JobState, readonly string[]>> = {
  waiting: [],
  delayed: ["DUE IN"],
  claimed: ["ENDS IN"],
  dead: [],
};

export async function queue(
  context: Context,
  [name, argument]: readonly string[],
  values: Values,
): Promise<number> {
  const misplaced = OF_ONE_QUEUE.find((option) => values[option] !== undefined);
  if (name === undefined && misplaced !== undefined)
    throw new UsageError(`--${misplaced} needs the name of a queue`);
  checkOptions(argument, values);
  if (name !== undefined && (values.pause || values.resume) && !(await exists(context, name))) {
    const message = `there is no queue ${shown(name)}; \`raft-kv queue\` lists all`;
    await complain(context, { code: "NOT_FOUND", message, outcome: "not_applied" });
    return EXIT.absent;
  }
  if (name !== undefined && values.get) return showJob(context, name, values);
  const text = await (name === undefined
    ? allQueues(context)
    : oneQueue(context, name, argument, values));
  await write(context.io.stdout, text);
  return EXIT.ok;
}

async function showJob(context: Context, name: string, values: Values): Promise<number> {
  const { client, isJson, signal, io } = context;
  const [id, other] = values.id ?? [];
  if (id === undefined || other !== undefined) throw new UsageError("--get needs one --id");
  const job = await client.queue(name, { deadLetter: values["dead-letter"] }).get(id, { signal });
  if (job === undefined) {
    const message = `the queue ${shown(name)} has no job ${shown(id)}`;
    await complain(context, { code: "NOT_FOUND", message, outcome: "not_applied" });
    return EXIT.absent;
  }
  await write(io.stdout, linesOf(isJson ? [jsonJob(job)] : jobLines(job)));
  return EXIT.ok;
}

/** A table would cut the value. */
function jobLines({ type: _, value, failure, ...job }: FoundJob<unknown>): readonly string[] {
  const ofFailure = Object.entries(failure ?? {}).map(([name, part]) => [`failure.${name}`, part]);
  return [...Object.entries(job), ...ofFailure, ["value", valueText(value)]].map(
    ([name, part]) => `${name}\t${shown(String(part))}`,
  );
}

/** A pause would create a misspelled queue, and leave the right one running. */
async function exists({ client, signal }: Context, name: string): Promise<boolean> {
  return (await client.admin.countCollections({ start: name, end: afterKey(name), signal })) > 0;
}

function checkOptions(argument: string | undefined, values: Values): void {
  const [action, other] = ACTIONS.filter((option) => values[option] !== undefined);
  if (other !== undefined) throw new UsageError(`give either --${action} or --${other}`);
  for (const [option, takers] of TAKERS) {
    if (values[option] !== undefined && !takers.some((taker) => taker === action))
      throw new UsageError(`--${option} needs --${takers.join(" or --")}`);
  }
  if (argument !== undefined && !values.limits && !values.pause)
    throw new UsageError("too many arguments: only --limits and --pause take a second one");
  if (values.promote && values.id === undefined) throw new UsageError("--promote needs --id");
  if (values.cancel && (values.id === undefined) === (values.group === undefined))
    throw new UsageError("--cancel needs either --id or --group; --empty deletes all jobs");
  if ((values.empty || values.cancel) && values["dead-letter"] !== undefined)
    throw new UsageError("to delete dead letters, give their queue as KEY, without --dead-letter");
}

async function allQueues({ client, isJson, signal }: Context): Promise<string> {
  const queues = await client.queues("", { signal });
  if (isJson) return linesOf(queues.map((one) => jsonLine({ ...one, ...jsonKey(one.key) })));
  const isLimited = queues.some((one) => one.paused ?? one.limitedBy);
  const rows = queues.map((one) => [
    typeof one.key === "string" ? one.key : `base64:${toBase64(one.key)}`,
    ...JOB_STATES.map((state) => one[state]),
    one.waiting > 0 ? `${Math.floor(one.oldestMs / 1_000)}s` : "-",
    ...(isLimited ? [reasonText(one)] : []),
  ]);
  const heads = ["QUEUE", "WAITING", "DELAYED", "CLAIMED", "DEAD", "LONGEST WAIT"];
  return tableOf([isLimited ? [...heads, "LIMITED BY"] : heads, ...rows]);
}

async function oneQueue(
  { client, isJson, signal }: Context,
  name: string,
  argument: string | undefined,
  values: Values,
): Promise<string> {
  const jobs = client.queue(name, { deadLetter: values["dead-letter"] });
  const state = JOB_STATES.find((each) => each === values.jobs);
  if (state !== undefined) {
    const listed = await jobs.list(state, { limit: wholeNumber("limit", values.limit), signal });
    return isJson ? linesOf(listed.map(jsonJob)) : jobsTable(listed, state);
  }
  if (values.schedules) return schedulesText(await jobs.schedules({ signal }), isJson);
  const options = values.group === undefined ? { signal } : { group: values.group, signal };
  if (values.groups) {
    const limit = wholeNumber("limit", values.limit);
    return groupsText(await jobs.groups({ limit, signal }), isJson);
  }
  if (values.limits && argument === undefined)
    return linesOf([jsonLine(await jobs.limits(options))]);
  if (values.limits || values.pause || values.resume) {
    if (argument !== undefined && values.limits)
      await jobs.setLimits(JSON.parse(checkedJson(argument, LIKE_LIMITS)), options);
    else if (values.resume) await jobs.resume(options);
    else if (argument === undefined) await jobs.pause(options);
    else await jobs.pause({ ...options, forMs: storedMs("pause", argument) });
    return "";
  }
  const figures = await changeOrCount(jobs, values, signal);
  const pairs = Object.entries(figures).map((pair) => pair.join("\t"));
  return linesOf(isJson ? [jsonLine(figures)] : pairs);
}

async function changeOrCount(
  jobs: Queue,
  values: Values,
  signal: Context["signal"],
): Promise<object> {
  const { id: ids = [], group } = values;
  if (values.cancel)
    return {
      cancelled: await jobs.cancel(group === undefined ? { ids, signal } : { group, signal }),
    };
  if (values.redrive)
    return { moved: await jobs.redrive(values.id === undefined ? { signal } : { ids, signal }) };
  if (values.empty) return { deleted: await jobs.empty({ signal }) };
  if (values.unschedule !== undefined)
    return { ended: Number(await jobs.unschedule(values.unschedule, { signal })) };
  if (!values.promote) return jobs.counts({ signal });
  let promoted = 0;
  for (const id of ids) if (await jobs.promote(id, { signal })) promoted += 1;
  return { promoted };
}

function groupsText(groups: readonly ListedGroup[], isJson: boolean): string {
  if (isJson) return linesOf(groups.map((one) => jsonLine(one)));
  const rows = groups.map((one) => [
    one.group || "(none)",
    one.waiting,
    one.delayed,
    one.claimed,
    reasonText(one),
    one.limits === undefined ? "-" : JSON.stringify(one.limits),
  ]);
  return tableOf([["GROUP", "WAITING", "DELAYED", "CLAIMED", "LIMITED BY", "OWN LIMITS"], ...rows]);
}

/** A pause also shows while no job waits. */
function reasonText({
  limitedBy,
  paused,
  resumesInMs,
}: Pick<ListedGroup, "limitedBy" | "paused" | "resumesInMs">): string {
  if (!paused) return limitedBy ?? "-";
  return resumesInMs === undefined ? "pause" : `pause, ${timeText(resumesInMs)} left`;
}

function schedulesText(schedules: readonly ListedSchedule[], isJson: boolean): string {
  if (isJson)
    return linesOf(schedules.map(({ name, next }) => jsonLine({ name, next: next?.getTime() })));
  const rows = schedules.map(({ name, next }) => [name, next?.toJSON() ?? "-"]);
  return tableOf([["SCHEDULE", "NEXT"], ...rows]);
}

/** The option `json: "text"` has replaced a JSON value with its text. */
function jsonJob(job: ListedJob<unknown>): string {
  const plainOf = (value: unknown) =>
    value instanceof Uint8Array ? toBase64(value) : String(value);
  if (job.preview !== undefined) return jsonLine({ ...job, preview: plainOf(job.preview) });
  const { value, ...rest } = job;
  const json = job.type === "json" ? shownJson(plainOf(value)) : jsonLine(plainOf(value));
  return `${jsonLine(rest).slice(0, -1)},"value":${json}}`;
}

function jobsTable(jobs: readonly ListedJob<unknown>[], state: JobState): string {
  const timeHeads = TIME_HEADS[state];
  const groupHeads = jobs.some(({ group }) => group !== undefined) ? ["GROUP"] : [];
  const rows = jobs.map((job) => [
    job.id,
    ...groupHeads.map(() => job.group ?? "-"),
    state === "dead" ? (job.failure?.deliveries ?? "-") : job.deliveries,
    ...timeHeads.map(() => timeText(job.dueInMs ?? job.expiresInMs)),
    job.failure?.error || "-",
    job.preview === undefined
      ? valueText(job.value)
      : `(the beginning of ${job.wholeBytes} bytes) ${valueText(job.preview)}`,
  ]);
  return tableOf([["ID", ...groupHeads, "DELIVERIES", ...timeHeads, "ERROR", "VALUE"], ...rows]);
}

/** Such as `1h59m30s`. */
function timeText(ms: number | undefined): string {
  if (ms === undefined) return "-";
  const seconds = Math.ceil(ms / 1_000);
  const text = `${Math.floor(seconds / 3_600)}h${Math.floor(seconds / 60) % 60}m${seconds % 60}s`;
  return text.replace(/^0h(?:0m)?/u, "");
}

function valueText(value: unknown): string {
  return value instanceof Uint8Array ? `base64:${toBase64(value)}` : String(value);
}

function linesOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join("");
}

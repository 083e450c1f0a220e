/** The calls for queues. */
import type {
  JobListPage,
  JobState,
  KeyRecord,
  ListedGroup,
  QueueListPage,
  StoredLimits,
} from "../../../clients/contract.ts";
import {
  call,
  inVain,
  isRefused,
  jsonOf,
  look,
  parseExactly,
  type Refused,
  refusalIn,
} from "../api.ts";
import { type ByteString, escaped, keyOf, typed } from "../bytes.ts";
import type { Once } from "../once.ts";
import { shownDatabase } from "../route.ts";
import { counted, grouped } from "../words.ts";
import { OUTDATED, type Outcome } from "../writing.ts";

export interface Queue {
  readonly name: ByteString;
  readonly deadLetter: ByteString;
}

/** A queue, or one of its groups. */
export interface Target {
  readonly name: ByteString;
  readonly group?: ByteString | undefined;
}

interface GroupPage {
  readonly groups: readonly ListedGroup[];
  readonly cursor?: string;
}

interface SchedulePage {
  readonly schedules: readonly { readonly name: ByteString; readonly next: number | undefined }[];
  readonly cursor: string | undefined;
}

export type Job = JobListPage["jobs"][number];

interface FoundJobs {
  readonly jobs: readonly (Job & { readonly state: JobState })[];
}

interface Counted {
  readonly count: number;
}

const JOBS_PER_PAGE = 25;
const GROUPS_PER_PAGE = 10;
const MOVED_MAX = 100;
const CANCELLED = "All its jobs are cancelled, but some may be listed until they are removed.";

export function readQueues(
  prefix: ByteString,
  after: ByteString | undefined,
): Promise<QueueListPage | Refused> {
  return read(pathOf("v1/queues", { prefix, after }));
}

export function readJobs(
  { name, deadLetter }: Queue,
  state: JobState,
  cursor: string | undefined,
): Promise<JobListPage | Refused> {
  const limit = String(JOBS_PER_PAGE);
  return read(pathOf(`v1/jobs/${escaped(name)}/list`, { state, deadLetter, cursor, limit }));
}

export async function readSchedules(
  queue: ByteString,
  cursor: string | undefined,
): Promise<SchedulePage | Refused> {
  const prefix = scheduleKey(queue, "");
  const page = await read<{ readonly items: readonly KeyRecord[]; readonly cursor?: string }>(
    pathOf("v1/kv", { prefix, cursor }),
  );
  if ("kind" in page) return page;
  const schedules = page.items.flatMap((record) => {
    const dates = cursorIn(record);
    return dates === undefined
      ? []
      : [{ name: keyOf(record).slice(prefix.length), next: dates.next }];
  });
  return { schedules, cursor: page.cursor };
}

/** Returns undefined if the key holds something other than a schedule. */
function cursorIn({ value }: KeyRecord): { readonly next?: number } | undefined {
  try {
    const cursor = JSON.parse(String(value));
    return [cursor.after, cursor.next ?? 0].every(Number.isSafeInteger) ? cursor : undefined;
  } catch {
    return undefined;
  }
}

/** Without an Idempotency-Key, since a schedule that is shown again is a new one. */
export function endSchedule(queue: ByteString, name: ByteString): Promise<Refused | undefined> {
  return refusalIn(call(pathOf("v1/kv", { key: scheduleKey(queue, name) }), { method: "DELETE" }));
}

function scheduleKey(queue: ByteString, name: ByteString): ByteString {
  return `${queue}:schedule/${name}`;
}

export interface NewJob {
  readonly body: string;
  readonly type: "JSON" | "Text";
  /** As it was typed; empty for none. */
  readonly group: string;
}

export function addJob(
  once: Once,
  name: ByteString,
  { body, type, group }: NewJob,
): Promise<Outcome> {
  const headers = { "Content-Type": type === "JSON" ? "application/json" : "text/plain" };
  const path = pathOf(`v1/queues/${escaped(name)}`, { group: typed(group) || undefined });
  return once.write(path, { method: "POST", headers, body });
}

export function deleteJob(name: ByteString, id: string): Promise<Outcome> {
  return changeJob(pathOf(`v1/queues/${escaped(name)}/ack`, { id }), "The job is gone already.");
}

export function runNow(name: ByteString, id: string): Promise<Outcome> {
  const path = pathOf(`v1/jobs/${escaped(name)}/promote`, { id });
  return changeJob(path, "The job is no longer delayed.");
}

export function retry({ name, deadLetter }: Queue, id: string): Promise<Outcome> {
  const path = pathOf(`v1/jobs/${escaped(name)}/redrive`, { deadLetter, id });
  return changeJob(path, "This dead letter belongs to another queue, or is gone.");
}

/** The API answers with the count 0 if it has no such job. */
async function changeJob(path: string, ifNone: string): Promise<Outcome> {
  const answer = await jsonOf<Counted>(call(path, { method: "POST" }));
  if (isRefused(answer)) return answer;
  return answer.count === 0 ? inVain(ifNone) : undefined;
}

/** Moves at most `count` dead letters back, since jobs may fail again meanwhile. */
export async function retryAll({ name, deadLetter }: Queue, count: number): Promise<Outcome> {
  // The user may open another database meanwhile.
  const path = pathOf(`v1/jobs/${escaped(name)}/redrive`, { deadLetter });
  for (let left = count; left > 0; ) {
    const limit = Math.min(left, MOVED_MAX);
    const moved = await jsonOf<Counted>(call(`${path}&limit=${limit}`, { method: "POST" }));
    if (isRefused(moved) || moved.count === 0) {
      const rest = `${grouped(left)} of ${counted(count, "dead letter")}`;
      const refused = isRefused(moved) ? moved : inVain(`Gone, or of another queue: ${rest}.`);
      return left < count ? { ...refused, outcome: "partly_applied" } : refused;
    }
    left -= moved.count;
  }
  return undefined;
}

/** Finds a job in any state, also by the id that it got when it was added. */
export function readJob({ name, deadLetter }: Queue, id: string): Promise<FoundJobs | Refused> {
  return read(pathOf(`v1/jobs/${escaped(name)}/get`, { deadLetter, id }));
}

/** Begins with the group `from`, if the queue knows it. */
export function readGroups(
  name: ByteString,
  place: { readonly from: ByteString } | { readonly cursor: string },
  limit = GROUPS_PER_PAGE,
): Promise<GroupPage | Refused> {
  const start = "from" in place ? { after: justBefore(place.from) } : place;
  return read(pathOf(`v1/jobs/${escaped(name)}/groups`, { ...start, limit: String(limit) }));
}

/** The API lists the groups after a name. Names are UTF-8, which never has the byte 0xFF. */
function justBefore(group: ByteString): ByteString | undefined {
  if (group === "") return undefined;
  const last = group.charCodeAt(group.length - 1);
  return group.slice(0, -1) + (last === 0 ? "" : `${String.fromCharCode(last - 1)}\xFF`);
}

export function readLimits(target: Target): Promise<StoredLimits | Refused> {
  return read(targetPath(target, "limits"));
}

/** The user may open another database before the write, so its path is chosen here. */
export function limitsWriter(
  target: Target,
): (once: Once, limits: object, isSeen: (present: StoredLimits) => boolean) => Promise<Outcome> {
  const path = targetPath(target, "limits");
  return async (once, limits, isSeen) => {
    const answer = await call(path);
    if (answer.kind === "refused") return answer;
    if (!isSeen(await answer.response.json())) return OUTDATED;
    // A proxy that compresses makes the tag weak. There is none until an upgrade is finished.
    const tag = answer.response.headers.get("ETag")?.replace(/^W\//u, "");
    const headers = { "Content-Type": "application/json", ...(tag && { "If-Match": tag }) };
    return once.write(path, { method: "PUT", headers, body: JSON.stringify(limits) });
  };
}

export function setPause(
  once: Once,
  target: Target,
  action: "pause" | "resume",
): Promise<Refused | undefined> {
  return once.write(targetPath(target, action), { method: "POST" });
}

/** The first call cancels all jobs. The others only remove them sooner than the cluster would. */
export async function cancelGroup(
  target: Target,
  tell: (deleted: number) => void,
): Promise<Refused | undefined> {
  const path = targetPath(target, "cancel");
  let deleted = 0;
  for (let query = ""; ; query = "&continue=true") {
    const answer = await call(path + query, { method: "POST" });
    if (answer.kind === "refused") return query === "" ? answer : inVain(CANCELLED, "applied");
    const step: { readonly count: number; readonly more: boolean } = await answer.response.json();
    deleted += step.count;
    tell(deleted);
    if (!step.more) return undefined;
  }
}

function targetPath({ name, group }: Target, action: string): string {
  return pathOf(`v1/jobs/${escaped(name)}/${action}`, { group });
}

async function read<Page>(path: string): Promise<Page | Refused> {
  const answer = await look(path);
  return answer.kind === "refused" ? answer : parseExactly<Page>(await answer.response.text());
}

function pathOf(path: string, query: Readonly<Record<string, ByteString | undefined>>): string {
  const given = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : [`&${name}=${escaped(value)}`],
  );
  return `${path}?db=${shownDatabase()}${given.join("")}`;
}

/** The calls for queues. */
import type {
  JobListPage,
  JobState,
  KeyRecord,
  ListedGroup,
  QueueListPage,
  StoredLimits,
} from "../../../clients/contract.ts";
import { call, look, parseExactly, type Refused, refusalIn } from "../api.ts";
import { type ByteString, escaped, keyOf } from "../bytes.ts";
import type { Once } from "../once.ts";
import { shownDatabase } from "../route.ts";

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

const JOBS_PER_PAGE = 25;
const GROUPS_PER_PAGE = 10;
const MOVED_MAX = 100;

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

export function addJob(
  once: Once,
  name: ByteString,
  body: string,
  isJson: boolean,
): Promise<Refused | undefined> {
  const headers = { "Content-Type": isJson ? "application/json" : "text/plain" };
  return once.write(pathOf(`v1/queues/${escaped(name)}`, {}), { method: "POST", headers, body });
}

export function deleteJob(name: ByteString, id: string): Promise<Refused | undefined> {
  return refusalIn(call(pathOf(`v1/queues/${escaped(name)}/ack`, { id }), { method: "POST" }));
}

export function runNow(name: ByteString, id: string): Promise<Refused | undefined> {
  return refusalIn(call(pathOf(`v1/jobs/${escaped(name)}/promote`, { id }), { method: "POST" }));
}

/** Moves at most `count` dead letters back, since jobs may fail again meanwhile. */
export async function retry(
  { name, deadLetter }: Queue,
  count: number,
  id?: string,
): Promise<Refused | undefined> {
  // The user may open another database meanwhile.
  const path = pathOf(`v1/jobs/${escaped(name)}/redrive`, { deadLetter, id });
  for (let left = count; left > 0; ) {
    const answer = await call(`${path}&limit=${Math.min(left, MOVED_MAX)}`, { method: "POST" });
    if (answer.kind === "refused")
      return left < count ? { ...answer, outcome: "partly_applied" } : answer;
    const moved: { readonly count: number } = await answer.response.json();
    left = moved.count === 0 ? 0 : left - moved.count;
  }
  return undefined;
}

export function readGroups(
  name: ByteString,
  place: { readonly after: ByteString | undefined } | { readonly cursor: string },
): Promise<GroupPage | Refused> {
  return read(
    pathOf(`v1/jobs/${escaped(name)}/groups`, { ...place, limit: String(GROUPS_PER_PAGE) }),
  );
}

export function readLimits(target: Target): Promise<StoredLimits | Refused> {
  return read(targetPath(target, "limits"));
}

/** The user may open another database before the write, so its path is chosen here. */
export function limitsWriter(
  target: Target,
): (once: Once, limits: object) => Promise<Refused | undefined> {
  const path = targetPath(target, "limits");
  const headers = { "Content-Type": "application/json" };
  return (once, limits) =>
    once.write(path, { method: "PUT", headers, body: JSON.stringify(limits) });
}

export function setPause(
  once: Once,
  target: Target,
  action: "pause" | "resume",
): Promise<Refused | undefined> {
  return once.write(targetPath(target, action), { method: "POST" });
}

/** Only the first call chooses the jobs. */
export async function cancelGroup(
  target: Target,
  tell: (deleted: number) => void,
): Promise<Refused | undefined> {
  const path = targetPath(target, "cancel");
  let deleted = 0;
  for (let query = ""; ; query = "&continue=true") {
    const answer = await call(path + query, { method: "POST" });
    if (answer.kind === "refused") return answer;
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

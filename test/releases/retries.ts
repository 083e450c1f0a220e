/** Sends every kind of write (every-write.ts), and checks that each retry gets the first answer. */
import assert from "node:assert/strict";
import * as z from "zod";
import { jobsSchema } from "../../clients/contract/queue-contract.ts";
import { sessionResponseSchema } from "../../clients/contract.ts";
import { PATIENCE_MS, until } from "../real/support/cluster-process.ts";
import {
  WRITES_AFTER_0_5_0,
  WRITES_OF_LEVEL_6,
  WRITES_OF_LEVEL_7,
  WRITES_OF_LEVEL_8,
  WRITES_OF_LEVEL_12,
  WRITES_OF_LEVEL_13,
  WRITES_OF_LEVEL_14,
  type Write,
} from "./every-write.ts";

export const exchangeSchema = z.object({
  line: z.string(),
  headers: z.record(z.string(), z.string()),
  body: z.string().optional(),
  answer: z.object({ status: z.int(), body: z.string() }),
});

/** A write as it was sent, with its first answer. */
export type Exchange = z.output<typeof exchangeSchema>;
type Answer = Exchange["answer"];

const RETRY_HEADERS = ["Idempotency-Key", "Session"] as const;
const CHECKS_AT_ONCE = 16;

async function sendOnce(url: string, write: Write): Promise<Answer> {
  const [method = "", target = ""] = write.line.split(" ");
  const response = await fetch(url + target, {
    method,
    headers: { ...write.headers },
    // A text would get a Content-Type.
    body: write.body === undefined ? null : Buffer.from(write.body),
    signal: AbortSignal.timeout(PATIENCE_MS),
  });
  return { status: response.status, body: await response.text() };
}

/** Retries while the cluster cannot decide, as a client does during a change of the leader. */
export async function send(url: string, write: Write): Promise<Answer> {
  return await until({ what: `${write.line} is decided`, limitMs: PATIENCE_MS }, async () => {
    const answer = await sendOnce(url, write);
    return answer.status === 503 || answer.status === 504 ? undefined : answer;
  });
}

/** Whether the cluster has feature level 7, which release 0.3.0 lacks. Adds a job if it has. */
export function hasLevel7(url: string): Promise<boolean> {
  return acceptsJob(url, "level-7?delay=1h");
}

export function hasLevel8(url: string): Promise<boolean> {
  return acceptsJob(url, "level-8?atMs=1");
}

export async function hasLevel12(url: string): Promise<boolean> {
  const release = "POST /v1/jobs/level-12/release?receipt=1-0.1&uncounted";
  return (await hasLevel7(url)) && accepts(url, { line: release, status: 412 });
}

async function hasLevel13(url: string): Promise<boolean> {
  return (await hasLevel12(url)) && acceptsJob(url, "level-13?group=a");
}

/** Below that level, a rate limit takes no Idempotency-Key. */
function hasLevel14(url: string): Promise<boolean> {
  const body = '{"key":"level-14","limit":0,"window":"1h"}';
  return accepts(url, {
    line: "POST /v1/rate-limit",
    headers: { "Idempotency-Key": "level-14" },
    body,
  });
}

function acceptsJob(url: string, queueAndQuery: string): Promise<boolean> {
  return accepts(url, { line: `POST /v1/queues/${queueAndQuery}`, body: "a delayed job" });
}

async function accepts(url: string, write: Write): Promise<boolean> {
  return await until({ what: `${write.line} is decided`, limitMs: PATIENCE_MS }, async () => {
    const { status, body } = await sendOnce(url, write);
    if (status === 400 || status === 404 || body.includes('"UPGRADING"')) return false;
    return status === (write.status ?? 200) ? true : undefined;
  });
}

export async function knowsKeepExpiry(url: string): Promise<boolean> {
  return (await send(url, { line: "PUT /v1/kv/probe?keepExpiry", body: "" })).status === 200;
}

async function prepared(url: string, line: string, body: string): Promise<unknown> {
  const answer = await send(url, { line, body });
  assert.ok(answer.status < 300, `${line}: ${answer.body}`);
  return JSON.parse(answer.body);
}

async function newReceipt(url: string, queue: string): Promise<string> {
  return await until({ what: `a job of ${queue} is claimed`, limitMs: PATIENCE_MS }, async () => {
    // A claim whose answer is lost hides its job, so each claim gets a new one.
    await prepared(url, `POST /v1/queues/${queue}`, "a job");
    const claimed = await prepared(
      url,
      `POST /v1/queues/${queue}/claim?receipts&visibility=1h`,
      "",
    );
    return jobsSchema.parse(claimed).jobs[0]?.receipt;
  });
}

/** Sends each write once with an Idempotency-Key and once in a session, to keys below `prefix`. */
export async function sendEveryWrite(
  url: string,
  prefix: string,
  mayKeepExpiry = true,
): Promise<readonly Exchange[]> {
  const hasIndexes = await hasLevel14(url);
  const writes = [
    ...WRITES_OF_LEVEL_6,
    ...((await hasLevel7(url)) ? WRITES_OF_LEVEL_7 : []),
    ...((await hasLevel8(url)) ? WRITES_OF_LEVEL_8 : []),
    ...(mayKeepExpiry && (await knowsKeepExpiry(url)) ? WRITES_AFTER_0_5_0 : []),
    ...((await hasLevel12(url)) ? WRITES_OF_LEVEL_12 : []),
    ...((await hasLevel13(url)) ? WRITES_OF_LEVEL_13 : []),
    ...(hasIndexes ? WRITES_OF_LEVEL_14 : []),
  ];
  const session = sessionResponseSchema.parse(await prepared(url, "POST /v1/sessions", ""));
  const lease = await prepared(url, "POST /v1/leases", '{"ttl":"1h"}');
  const lock = await prepared(url, `POST /v1/locks/${prefix}`, '{"ttl":"1h","owner":"retries"}');
  const exchanges: Exchange[] = [];
  for (const header of RETRY_HEADERS) {
    const at = `${prefix}/${header}/`;
    const byMail = JSON.stringify({ prefix: `${at}users/`, on: ["email"], unique: true });
    if (hasIndexes) await prepared(url, `PUT /v1/indexes/${at}byMail`, byMail);
    for (const [index, { status = 200, ...write }] of writes.entries()) {
      const needsReceipt = JSON.stringify(write).includes("<receipt>");
      const receipt = needsReceipt ? await newReceipt(url, `${at}jobs`) : "";
      const text = JSON.stringify(write)
        .replaceAll("<at>", at)
        .replaceAll("<lease>", `${z.object({ id: z.int() }).parse(lease).id}`)
        .replaceAll("<lock>", `${prefix};${z.object({ token: z.int() }).parse(lock).token}`)
        .replaceAll("<receipt>", receipt);
      const filled: Write = JSON.parse(text);
      const name = header === "Session" ? `${session.id};${index + 1};1` : `${prefix}-${index}`;
      const sent = { ...filled, headers: { ...filled.headers, [header]: name } };
      const answer = await send(url, sent);
      assert.equal(answer.status, status, `${sent.line} ${sent.body}: ${answer.body}`);
      exchanges.push({ ...sent, answer });
    }
  }
  return exchanges;
}

/** Leaves out what a retry need not repeat: a previous record, and the wording of an error. */
function promisedIn({ status, body }: Answer): string {
  const isOptional = (name: string, value: unknown): boolean =>
    name === "message" || name === "previous" || (name === "omitted" && value === "previous");
  const json = JSON.parse(body, (name, value) => (isOptional(name, value) ? undefined : value));
  return `${status} ${JSON.stringify(json)}`;
}

/** Runs several checks at a time, which then share their flushes. */
async function problemsOf(
  exchanges: readonly Exchange[],
  check: (exchange: Exchange, at: number) => Promise<string | undefined>,
): Promise<readonly string[]> {
  const problems: string[] = [];
  const waiting = exchanges.entries();
  const work = async (): Promise<void> => {
    for (const [at, exchange] of waiting) {
      const problem = await check(exchange, at);
      if (problem !== undefined) problems.push(problem);
    }
  };
  await Promise.all(Array.from({ length: CHECKS_AT_ONCE }, work));
  return problems;
}

/** Sends the writes again. Returns those that get another answer than at first. */
export function retryProblems(
  url: string,
  exchanges: readonly Exchange[],
): Promise<readonly string[]> {
  return problemsOf(exchanges, async ({ answer, ...write }) => {
    const first = promisedIn(answer);
    const again = promisedIn(await send(url, write));
    return again === first ? undefined : `${JSON.stringify(write)}: first ${first}, then ${again}`;
  });
}

/** Sends each write with the key or number of the one before. Returns those without a conflict. */
export function conflictProblems(
  url: string,
  exchanges: readonly Exchange[],
): Promise<readonly string[]> {
  return problemsOf(exchanges, async ({ line, headers, body }, at) => {
    const header = RETRY_HEADERS.find((name) => name in headers) ?? assert.fail(line);
    const used = exchanges[at - 1]?.headers[header];
    if (used === undefined) return undefined;
    const answer = await send(url, { line, headers: { ...headers, [header]: used }, body });
    const isConflict = answer.status === 409 && /"(REQUEST|SESSION)_CONFLICT"/u.test(answer.body);
    return isConflict ? undefined : `${line} as ${header} ${used}: ${answer.status} ${answer.body}`;
  });
}

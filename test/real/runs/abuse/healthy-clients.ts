/**
 * Simulates normal clients in a separate process while the parent overloads the nodes. It requests
 * `/livez`, reads and writes, with one request of each kind at a time. In the busy parent process,
 * a late answer could be the client's own fault. The arguments are the nodes' URLs. It answers
 * every message with the measurements since the previous one.
 */
import { Agent, request } from "node:http";
import { Agent as SecureAgent, request as secureRequest } from "node:https";

export interface Waited {
  /** The longest time for `/livez`; -1 if there was no answer. */
  readonly livezMs: number;
  /** The latency of reads and writes together. */
  readonly p99Ms: number;
  readonly count: number;
  /** The number of reads and writes that failed. */
  readonly failed: number;
}

const EVERY_MS = 10;
const QUANTILE = 0.99;
const QUESTIONS = [
  { method: "GET", path: "/livez", body: "" },
  { method: "GET", path: "/v1/kv/healthy", body: "" },
  { method: "PUT", path: "/v1/kv/healthy", body: "x" },
] as const;

type Question = (typeof QUESTIONS)[number];

let livezMs = 0;
let failed = 0;
let waits: number[] = [];

function ask(url: string, question: Question, agent: Agent): void {
  const startMs = performance.now();
  const done = (isAnswer: boolean): void => {
    const waitedMs = performance.now() - startMs;
    // A missing answer counts as the slowest one, since it must not look fast.
    if (question.path === "/livez") livezMs = Math.max(livezMs, isAnswer ? waitedMs : Infinity);
    else if (isAnswer) waits.push(waitedMs);
    else failed += 1;
    setTimeout(() => ask(url, question, agent), EVERY_MS);
  };
  send(url, question, agent, done);
}

function send(
  url: string,
  question: Question,
  agent: Agent,
  done: (isAnswer: boolean) => void,
): void {
  const { method, path, body } = question;
  const open = url.startsWith("https:") ? secureRequest : request;
  const headers = method === "PUT" ? { "Content-Type": "text/plain" } : {};
  const sent = open(`${url}${path}`, { agent, method, headers }, (response) => {
    response.resume();
    const { statusCode = 0 } = response;
    response.once("end", () => done(statusCode < 400));
  });
  sent.once("error", () => {
    // The node may close an idle connection just when it is used again. Clients repeat the request
    // in that case.
    if (sent.reusedSocket) send(url, question, agent, done);
    else done(false);
  });
  sent.end(body);
}

for (const url of process.argv.slice(2)) {
  for (const question of QUESTIONS) {
    const agent = url.startsWith("https:") ? SecureAgent : Agent;
    ask(url, question, new agent({ keepAlive: true }));
  }
}
process.on("message", () => {
  const sorted = waits.toSorted((one, other) => one - other);
  const p99Ms = sorted[Math.floor(QUANTILE * sorted.length)] ?? 0;
  const count = sorted.length;
  const waited: Waited = { livezMs: Number.isFinite(livezMs) ? livezMs : -1, p99Ms, count, failed };
  process.send?.(waited);
  livezMs = 0;
  failed = 0;
  waits = [];
});
process.once("disconnect", () => process.exit(0));

/**
 * A Hono function with a rate limit and a queue, for runtimes that have `fetch` and no sockets.
 * `POST /signup` queues a mail, and a scheduled call of `sendMails` sends what is waiting.
 */
import { Hono } from "hono";

const SIGNUPS_PER_MINUTE = 2;

async function post(env, path, body) {
  const answer = await fetch(`${env.KV_URL}/v1${path}`, {
    method: "POST",
    headers: { authorization: `Bearer ${env.KV_TOKEN}`, "content-type": "application/json" },
    body: JSON.stringify(body),
  });
  const json = await answer.json();
  // A claim is lost if this function was so slow that another one has the job now.
  if (answer.ok || json.error.code === "CLAIM_LOST") return json;
  throw new Error(`${path}: ${JSON.stringify(json.error)}`);
}

const app = new Hono();

app.use(async (c, next) => {
  // The platform's proxy must set this header, or clients could choose their own.
  const key = `rate/${c.req.header("x-real-ip")}`;
  const [count, , seconds] = await post(c.env, "/redis/multi-exec", [
    ["INCR", key],
    ["EXPIRE", key, 60, "NX"],
    ["TTL", key],
  ]);
  if (count.result <= SIGNUPS_PER_MINUTE) return next();
  return c.text("too many requests", 429, { "Retry-After": String(seconds.result) });
});

app.post("/signup", async (c) => {
  const { to } = await c.req.json();
  await post(c.env, "/queues/mails", { to });
  return c.text("queued", 202);
});

/** A mail that fails comes again after a second, and is a dead letter after two deliveries. */
async function sendMails(env, send) {
  const claim = "/queues/mails/claim?receipts=true&limit=10&visibility=1m&wait=20s&maxDeliveries=2";
  for (const { value, receipt, deliveries } of (await post(env, claim)).jobs) {
    try {
      await send(value);
    } catch (error) {
      console.log(`delivery ${deliveries}: ${error.message}`);
      await post(env, `/jobs/mails/release?receipt=${receipt}&delay=1s&maxDeliveries=2`);
      continue;
    }
    await post(env, `/queues/mails/ack?receipt=${receipt}`);
  }
}

// The rest plays the platform. Without the URL of a node, a store in memory answers `fetch`.
const env = { KV_URL: process.argv[2] ?? "http://memory", KV_TOKEN: process.env.RAFT_KV_TOKEN };
const memory = process.argv[2] ? undefined : (await import("raft-kv/memory")).openKv(":memory:");
if (memory !== undefined) globalThis.fetch = memory.fetch;

for (const to of ["ann@example.com", "nobody", "bob@example.com"]) {
  const request = { method: "POST", headers: { "x-real-ip": "192.0.2.1" } };
  const answer = await app.request("/signup", { ...request, body: JSON.stringify({ to }) }, env);
  console.log(`${to}: ${answer.status} ${await answer.text()}`);
}
for (let run = 0; run < 2; run += 1) {
  await sendMails(env, ({ to }) => {
    if (!to.includes("@")) throw new Error(`${to} is no address`);
    console.log(`sent to ${to}`);
  });
  await memory?.advance(1_000);
}
const headers = { authorization: `Bearer ${env.KV_TOKEN}` };
console.log(await (await fetch(`${env.KV_URL}/v1/queues/mails`, { headers })).json());

/* Prints:
ann@example.com: 202 queued
nobody: 202 queued
bob@example.com: 429 too many requests
sent to ann@example.com
delivery 1: nobody is no address
delivery 2: nobody is no address
{ waiting: 0, delayed: 0, claimed: 0, dead: 1, oldestMs: 0 }
*/

/** Runs the programs of the recipes and of the pages about queues on the store in memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cron } from "croner";
import { Hono } from "hono";
import superjson from "superjson";
import { z } from "zod";
import {
  ClientClosedError,
  DelayedError,
  type KvClient,
  type LeaseOptions,
  SKIP,
  TimeoutError,
  type Transaction,
  type WatchEvent,
} from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";
import { snippetsOf, withoutTypes } from "../real/support/snippets.ts";

const PROGRAMS = ["recipes", "queues", "queues-reference"]
  .flatMap((page) => snippetsOf(`docs/${page}.md`))
  .filter(({ language }) => language === "ts" || language === "js")
  .map(({ text }) => text);
const MINUTE_MS = 60_000;

type Given = Readonly<Record<string, unknown>>;

function programWith(part: string): string {
  const [found, ...more] = PROGRAMS.filter((text) => text.includes(part));
  assert.ok(found !== undefined && more.length === 0, part);
  return found;
}

/** Runs a program, and returns the value of the expression `result`. `own` replaces its imports. */
function evaluate<Result>(program: string, own: Given, result = ""): Promise<Result> {
  const given = { ClientClosedError, process: { once: () => {} }, ...own };
  const body = withoutTypes(program.replaceAll(/^import .*\n/gmu, ""));
  const { constructor: AsyncFunction } = Object.getPrototypeOf(async () => {});
  return new AsyncFunction(...Object.keys(given), `${body}return ${result};`)(
    ...Object.values(given),
  );
}

/** Runs the program that contains `part`, with the variables that it expects. */
function run<Result = void>(part: string, own: Given, result?: string): Promise<Result> {
  return evaluate(programWith(part), own, result);
}

/** real/e2e/recipes.e2e.test.ts runs these programs in several processes. */
const RUN_IN_PROCESSES = ["exportPages", "function split(", "retry-after", "@opentelemetry/api"];

test("each program of the pages is run, except the common beginning of the recipes", () => {
  assert.equal(PROGRAMS.length, 1 + 16 + RUN_IN_PROCESSES.map(programWith).length);
});

const rateLimitOf = (kv: KvClient) => run<Hono>("rateLimit", { kv, Hono }, "app");

async function countAllowed(apps: readonly Hono[], callsEach: number, ip = "ann"): Promise<number> {
  const calls = apps.flatMap((app) =>
    Array.from({ length: callsEach }, () => app.request("/", { headers: { "x-real-ip": ip } })),
  );
  return (await Promise.all(calls)).filter(({ ok }) => ok).length;
}

test("a rate limit: concurrent callers get exactly the limit, for each user", async () => {
  const kv = openKv(":memory:");
  const limits = await Promise.all([1, 2, 3].map(() => rateLimitOf(kv.another())));
  assert.equal(await countAllowed(limits, 33), 99, "the callers race to create the counter");
  assert.equal(await countAllowed(limits, 10), 1, "the callers race for the last request");
  assert.equal(await countAllowed(limits, 1, "bob"), 3);
  await kv.close();
});

test("a rate limit: later requests neither extend the window nor remove its end", async () => {
  const kv = openKv(":memory:");
  const limits = [await rateLimitOf(kv)];
  for (const _ of [1, 2]) {
    assert.equal(await countAllowed(limits, 60), 60);
    await kv.advance(MINUTE_MS - 1);
    assert.equal(await countAllowed(limits, 60), 40);
    await kv.advance(1);
  }
  await kv.close();
});

interface Booking {
  readonly seats: { get(seat: string): Promise<{ readonly value: unknown } | undefined> };
  holdSeat(seat: string, user: string): Promise<boolean>;
  confirmSeat(seat: string, user: string): Promise<boolean>;
}

const HOLD_MS = 10 * MINUTE_MS;

const bookingOf = (kv: KvClient, program = programWith("holdSeat")) =>
  evaluate<Booking>(program, { kv, z }, "{ seats, holdSeat, confirmSeat }");

async function jobsOf(kv: KvClient, queue: string): Promise<readonly unknown[]> {
  return (await kv.queue(queue).list("waiting")).map(({ value }) => value);
}

test("a hold: one of two customers gets the seat, until the hold expires", async () => {
  const kv = openKv(":memory:");
  const { holdSeat, confirmSeat } = await bookingOf(kv);
  assert.deepEqual(await Promise.all([holdSeat("7", "ann"), holdSeat("7", "bob")]), [true, false]);
  await kv.advance(HOLD_MS - 1);
  assert.deepEqual([await holdSeat("7", "bob"), await confirmSeat("7", "bob")], [false, false]);
  await kv.advance(1);
  assert.deepEqual([await confirmSeat("7", "ann"), await holdSeat("7", "bob")], [false, true]);
  assert.deepEqual(await jobsOf(kv, "tickets"), []);
  await kv.close();
});

test("a hold: a confirmed seat stays, but only because of keepExpiry: false", async () => {
  const program = programWith("holdSeat");
  const seatAfter = async (text: string) => {
    const kv = openKv(":memory:");
    const { seats, holdSeat, confirmSeat } = await bookingOf(kv, text);
    assert.ok((await holdSeat("7", "ann")) && (await confirmSeat("7", "ann")));
    await kv.advance(2 * HOLD_MS);
    const seat = await seats.get("7");
    await kv.close();
    return seat?.value;
  };
  assert.deepEqual(await seatAfter(program), { user: "ann", confirmed: true });
  assert.equal(await seatAfter(program.replace(", { keepExpiry: false }", "")), undefined);
});

test("a hold: concurrent confirmations all succeed, and add one job", async () => {
  const kv = openKv(":memory:");
  const { holdSeat, confirmSeat } = await bookingOf(kv);
  await holdSeat("7", "ann");
  const confirmed = await Promise.all([1, 2, 3].map(() => confirmSeat("7", "ann")));
  assert.deepEqual(confirmed, [true, true, true]);
  assert.deepEqual(await jobsOf(kv, "tickets"), [{ seat: "7", user: "ann" }]);
  await kv.close();
});

for (const next of [undefined, "bob"]) {
  test(`a hold that expires during its confirmation goes to ${next ?? "nobody"}`, async (t) => {
    const kv = openKv(":memory:");
    const { seats, holdSeat, confirmSeat } = await bookingOf(kv);
    await holdSeat("7", "ann");
    const get = seats.get.bind(seats);
    const getAndExpire = async (seat: string) => {
      const held = await get(seat);
      await kv.advance(HOLD_MS);
      if (next !== undefined) assert.ok(await holdSeat(seat, next));
      return held;
    };
    t.mock.method(seats, "get", getAndExpire, { times: 1 });
    assert.equal(await confirmSeat("7", "ann"), false);
    assert.deepEqual((await get("7"))?.value, next && { user: next, confirmed: false });
    assert.deepEqual(await jobsOf(kv, "tickets"), []);
    await kv.close();
  });
}

test("one at a time: what is written under the lock arrives, and the signal goes along", async () => {
  const kv = openKv(":memory:");
  const signals: AbortSignal[] = [];
  const failing = () => Promise.reject(new Error("no dump"));
  await assert.rejects(run('kv.lock("backup"', { kv, makeDump: failing }), /no dump/u);
  assert.equal(await kv.get("backup/last"), undefined);
  const makeDump = async (signal: AbortSignal) => {
    signals.push(signal);
  };
  await run('kv.lock("backup"', { kv, makeDump });
  assert.equal(signals[0]?.aborted, false);
  assert.match(String((await kv.get("backup/last"))?.value), /^\d{4}-\d\d-\d\dT/u);
  await kv.close();
});

/** The error if the cluster does not answer in time. */
const LATE = new TimeoutError("no answer", { outcome: "not_applied" });

test("a leader among workers: one that fails stands by again, and a dead one is followed", async () => {
  const kv = openKv(":memory:");
  const told: string[] = [];
  const work = async (name: string) => {
    const worker = kv.another();
    const warn = () => {
      told.push(name);
      if (told.filter((each) => each === name).length === 2) throw new Error("it has died");
    };
    const scheduleOnce = () => Promise.reject(LATE);
    const given = {
      kv: worker,
      scheduleOnce,
      sleep: async () => {},
      console: { warn },
    };
    await assert.rejects(run("scheduleOnce", given), /it has died/u);
    await worker.close();
  };
  await work("one");
  const second = work("two");
  // The lock of a dead client remains until its TTL has passed.
  await kv.advance(60_000);
  await second;
  assert.deepEqual(told, ["one", "one", "two", "two"]);
  await kv.close();
});

type Send = (job: { readonly value: { readonly to: string } }) => unknown;

/** Runs the first program of docs/queues.md with another handler. The program adds one job. */
function runWorker(kv: KvClient, send: Send): Promise<void> {
  const program = programWith("mails.work(")
    .replace(/^const kv = .*\n/mu, "")
    .replace(/^async function send.*?^\}\n/msu, "");
  return evaluate(program, { kv, send, console: { log: () => {} } });
}

test("a queue: the job of a dead worker is done by another worker", async () => {
  const kv = openKv(":memory:");
  const dying = kv.another();
  await runWorker(dying, () => new Promise(() => {}));
  await kv.advance(1);
  await dying.close();
  const done: string[] = [];
  await runWorker(kv, ({ value }) => done.push(value.to));
  await kv.advance(29_000);
  assert.equal(done.length, 1, "only the job that the second worker has added");
  await kv.advance(1_000);
  assert.deepEqual(done, ["ann", "ann"]);
  assert.equal((await kv.elements("mails"))?.length, 0);
  await kv.close();
});

test("a queue: each job is done once, and one that always fails becomes a dead letter", async () => {
  const kv = openKv(":memory:");
  await run("mails.addMany(", { kv });
  const tried: string[] = [];
  await runWorker(kv, ({ value }) => {
    tried.push(value.to);
    if (value.to === "di") throw new Error("it fails");
  });
  await kv.advance(5 * MINUTE_MS - 1);
  const sorted = tried.toSorted((a, b) => a.localeCompare(b));
  assert.deepEqual(sorted, ["ann", "cy", ...Array(5).fill("di")]);
  assert.equal((await kv.queue("mails").counts()).dead, 1);
  await kv.advance(1_000);
  assert.deepEqual(tried.slice(7), ["bob"]);
  await kv.close();
});

test("groups: a 429 pauses only its group, and cancelling deletes that group's job", async () => {
  const kv = openKv(":memory:");
  const fetched: string[] = [];
  const fetch = async (url: string) => ({ status: fetched.push(url) === 1 ? 429 : 200 });
  const program = programWith("eachGroup").replace(/^await pages\.cancel.*/mu, "");
  await evaluate(program, { kv, fetch, DelayedError });
  await kv.advance(1);
  for (const group of ["acme", "bank"]) await kv.queue("pages").add({ url: group }, { group });
  await kv.advance(29_000);
  assert.deepEqual(fetched, ["https://example.com", "bank"]);
  await run("eachGroup", { kv, fetch: () => new Promise(() => {}), DelayedError });
  await kv.advance(MINUTE_MS);
  assert.deepEqual([fetched.length, await jobsOf(kv, "pages")], [2, []]);
  await kv.close();
});

test("deduplication: a key adds one job in a day", async () => {
  const kv = openKv(":memory:");
  const add = () => run<boolean>(".addOnce(", { kv, user: "ann" }, "added");
  assert.deepEqual([await add(), await add()], [true, false]);
  await kv.advance(24 * 60 * MINUTE_MS);
  assert.equal(await add(), true);
  assert.deepEqual(await jobsOf(kv, "mails"), [{ to: "ann" }, { to: "ann" }]);
  await kv.close();
});

test("a serializer keeps the date in a job", async () => {
  const kv = openKv(":memory:");
  await run("superjson", { kv, superjson });
  const [job] = await kv.queue("mails", { serializer: superjson }).receive();
  assert.ok(Object(job?.value).since instanceof Date);
  await kv.close();
});

test("a cron expression gives a job on each working day at nine in Berlin", async () => {
  const kv = openKv(":memory:");
  const hourMs = 60 * MINUTE_MS;
  const nowMs = Number((await kv.queue("clock").add(0))?.split("-")[0]);
  await run("new Cron(", { kv, Cron, SKIP, console: { warn: assert.fail } });
  await kv.advance(7 * 24 * hourMs);
  const inBerlin = new Intl.DateTimeFormat("en-GB", {
    timeZone: "Europe/Berlin",
    dateStyle: "full",
    timeStyle: "short",
  });
  const firstMs = nowMs - (nowMs % hourMs) + hourMs;
  const due = Array.from({ length: 7 * 24 }, (_, at) => firstMs + at * hourMs)
    .filter((hour) => /^(?!Sat|Sun|.* 25 December).* 09:00$/u.test(inBerlin.format(hour)))
    .map((until) => ({ until }));
  assert.ok(due.length > 0);
  assert.deepEqual(await jobsOf(kv, "reports"), due);
  await kv.close();
});

test("a job and its data: an order that is placed twice is billed once", async () => {
  const kv = openKv(":memory:");
  for (const _ of [1, 2]) await run('.enqueue("billing"', { kv, id: 17, cents: 25 });
  await run('("billing").work(', { kv });
  await kv.advance(60_000);
  const values = ["order/17", "revenue"].map(async (key) => (await kv.get(key))?.value);
  assert.deepEqual(await Promise.all(values), ["billed", "25"]);
  await kv.close();
});

test("parts: each keeps its own writes and conditions, and the merge starts once", async () => {
  const kv = openKv(":memory:");
  const orders = kv.collection<number>("orders");
  const count = async (txn: Transaction, part: number): Promise<void> => {
    const order = await orders.get("7");
    txn.ifItem(orders, "7", order).putItem(orders, "7", (order?.value ?? 0) + 1);
    txn.add("revenue", part).enqueue("mails", part);
  };
  const own = "await count(txn, value.part).then(() => finish(txn, value, value.part))";
  const program = programWith("function split(").replace(/finish\(txn, value, await .*\)\)/u, own);
  await evaluate(program, { kv, count }, 'split("7", 5)');
  await kv.advance(MINUTE_MS);
  assert.deepEqual(await jobsOf(kv, "merges"), [{ id: "7" }]);
  const counts = [await kv.count("results/"), (await jobsOf(kv, "mails")).length];
  assert.deepEqual([...counts, (await orders.get("7"))?.value], [5, 5, 5]);
  assert.deepEqual([await kv.counter("revenue").get(), await kv.count("left/")], [10, 0]);
  assert.equal((await kv.elements("checks"))?.length, 0);
  await kv.close();
});

test("an hourly job: many workers add one job for each hour, which is due then", async () => {
  const kv = openKv(":memory:");
  const hourMs = 3_600_000;
  const nowMs = Number((await kv.queue("clock").add(0))?.split("-")[0]);
  const firstMs = nowMs - (nowMs % hourMs) + hourMs;
  await Promise.all([1, 2, 3].map(() => run('.schedule("hourly"', { kv: kv.another() })));
  await kv.advance(2 * hourMs);
  const jobs = await kv.queue("reports").receive({ limit: 9 });
  assert.deepEqual(
    jobs.map(({ value }) => value),
    [{ hour: firstMs }, { hour: firstMs + hourMs }],
  );
  await kv.close();
});

test("who is there: an entry outlives a cluster that is away, and goes with its process", async () => {
  const kv = openKv(":memory:");
  const process = kv.another();
  const seen: unknown[] = [];
  const look = async () => seen.push((await kv.get("services/mail/7"))?.value);
  let isFirst = true;
  const lease = (options: LeaseOptions) => {
    if (!isFirst) return process.lease(options);
    isFirst = false;
    return Promise.reject(LATE);
  };
  const steps = [
    look,
    async () => {
      await look();
      await process.stall(60_000);
      await look();
    },
    look,
  ];
  const sleep = async () => {
    const next = steps.shift();
    if (next === undefined) throw new Error("it has died");
    await next();
  };
  const client = { lease, putJson: process.putJson.bind(process) };
  const given = { kv: client, id: 7, address: "10.0.0.7", sleep, console: { warn: () => {} } };
  await assert.rejects(run("kv.lease(", given), /it has died/u);
  const there = { address: "10.0.0.7" };
  assert.deepEqual(seen, [undefined, there, undefined, there]);
  await process.close();
  await kv.advance(10_000);
  assert.equal(await kv.get("services/mail/7"), undefined);
  await kv.close();
});

test("who is there: the others hear of it", async () => {
  const kv = openKv(":memory:");
  await kv.put("services/mail/7", "here");
  const seen: string[] = [];
  const log = ({ kind }: WatchEvent) => {
    seen.push(kind);
    if (kind === "synced") throw new Error("enough");
  };
  await assert.rejects(run('prefix: "services/mail/"', { kv, console: { log } }), /enough/u);
  assert.deepEqual(seen, ["snapshot", "synced"]);
  await kv.close();
});

test("what expires: a session ends half an hour after it was written", async () => {
  const kv = openKv(":memory:");
  await run("session/", { kv, token: "t", user: "ana" });
  await kv.advance(30 * 60_000 - 1);
  assert.equal((await kv.get("session/t"))?.value, "ana");
  await kv.advance(1);
  assert.equal(await kv.get("session/t"), undefined);
  await kv.close();
});

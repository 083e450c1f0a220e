/** Runs the programs in docs/recipes.md without changes on the store in memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ClientClosedError,
  type LeaseOptions,
  TimeoutError,
  type WatchEvent,
} from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";
import { snippetsOf, withoutTypes } from "../real/support/snippets.ts";

const PROGRAMS = snippetsOf("docs/recipes.md").filter(({ language }) => language === "ts");

/** Runs the program that contains `part`, with the variables that it expects. */
async function run(part: string, own: Readonly<Record<string, unknown>>): Promise<void> {
  const given = { ClientClosedError, process: { once: () => {} }, ...own };
  const found = PROGRAMS.filter(({ text }) => text.includes(part));
  assert.equal(found.length, 1, part);
  const { constructor: AsyncFunction } = Object.getPrototypeOf(async () => {});
  await new AsyncFunction(...Object.keys(given), withoutTypes(found[0]?.text ?? ""))(
    ...Object.values(given),
  );
}

test("each program in docs/recipes.md is run below, except the common beginning", () => {
  assert.equal(PROGRAMS.length, 1 + 10);
});

test("one at a time: what is written under the lock arrives, and the signal goes along", async () => {
  const kv = openKv(":memory:", { edition: "2027b" });
  const signals: AbortSignal[] = [];
  const fetch = async (_url: string, { signal }: { signal: AbortSignal }) => {
    signals.push(signal);
  };
  await run('kv.lock("backup"', { kv, fetch });
  assert.equal(signals[0]?.aborted, false);
  assert.match(String((await kv.get("backup/last"))?.value), /^\d{4}-\d\d-\d\dT/u);
  await kv.close();
});

/** The error if the cluster does not answer in time. */
const LATE = new TimeoutError("no answer", { outcome: "not_applied" });

test("a leader among workers: one that fails stands by again, and a dead one is followed", async () => {
  const kv = openKv(":memory:", { edition: "2027b" });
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

test("a queue: the job of a dead worker is done by another worker", async () => {
  const kv = openKv(":memory:", { edition: "2027b" });
  await run('kv.queue("images").add', { kv });
  const dying = kv.another();
  const done = [] as string[];
  const given = { console: { warn: () => {} } };
  await run("images.work(", { ...given, kv: dying, resize: () => new Promise(() => {}) });
  await run("images.work(", { ...given, kv, resize: (file: string) => done.push(file) });
  await dying.close();
  assert.equal(done.length, 0);
  await kv.advance(31_000);
  assert.deepEqual(done, ["cat.png"]);
  assert.equal((await kv.elements("images"))?.length, 0);
  await kv.close();
});

test("a queue: each job is done once, and one that always fails becomes a dead letter", async () => {
  const kv = openKv(":memory:", { edition: "2027b" });
  await run('kv.queue("images").add', { kv });
  await kv.queue("images").add({ resize: "dog.png" });
  const done: string[] = [];
  const stops: (() => Promise<void>)[] = [];
  const resize = async (file: string) => {
    if (file === "dog.png") throw new Error("it fails");
    done.push(file);
  };
  const process = { once: (_: string, stop: () => Promise<void>) => stops.push(stop) };
  await run("images.work(", { kv: kv.another(), resize, process, console: { warn: () => {} } });
  await kv.advance(20_000);
  await stops[0]?.();
  assert.deepEqual(done, ["cat.png"]);
  assert.equal((await kv.queue("images").counts()).dead, 1);
  await kv.close();
});

test("a job and its data: an order that is placed twice is billed once", async () => {
  const kv = openKv(":memory:", { edition: "2027b" });
  for (const _ of [1, 2]) await run('.enqueue("billing"', { kv, id: 17, cents: 25 });
  await run('("billing").work(', { kv });
  await kv.advance(60_000);
  const values = ["order/17", "revenue"].map(async (key) => (await kv.get(key))?.value);
  assert.deepEqual(await Promise.all(values), ["billed", "25"]);
  await kv.close();
});

test("an hourly job: many workers add one job for each hour, which is due then", async () => {
  const kv = openKv(":memory:", { edition: "2027b" });
  const hourMs = 3_600_000;
  const nowMs = Number((await kv.queue("clock").add(0))?.split("-")[0]);
  const firstMs = nowMs - (nowMs % hourMs) + hourMs;
  await Promise.all([1, 2, 3].map(() => run(".schedule(", { kv: kv.another() })));
  await kv.advance(2 * hourMs);
  const jobs = await kv.queue("reports").receive({ limit: 9 });
  assert.deepEqual(
    jobs.map(({ value }) => value),
    [{ hour: firstMs }, { hour: firstMs + hourMs }],
  );
  await kv.close();
});

test("who is there: an entry outlives a cluster that is away, and goes with its process", async () => {
  const kv = openKv(":memory:", { edition: "2027b" });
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
  const kv = openKv(":memory:", { edition: "2027b" });
  await kv.put("services/mail/7", "here");
  const seen: string[] = [];
  const log = ({ kind }: WatchEvent) => {
    seen.push(kind);
    if (kind === "synced") throw new Error("enough");
  };
  await assert.rejects(run("kv.watch(", { kv, console: { log } }), /enough/u);
  assert.deepEqual(seen, ["snapshot", "synced"]);
  await kv.close();
});

test("what expires: a session ends half an hour after it was written", async () => {
  const kv = openKv(":memory:", { edition: "2027b" });
  await run("session/", { kv, token: "t", user: "ana" });
  await kv.advance(30 * 60_000 - 1);
  assert.equal((await kv.get("session/t"))?.value, "ana");
  await kv.advance(1);
  assert.equal(await kv.get("session/t"), undefined);
  await kv.close();
});

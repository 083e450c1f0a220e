/** Recurring jobs on the store in memory. Each client stands for a process. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { Cron } from "croner";
import { forgetWarnings } from "../../clients/encoding/warnings.ts";
import { type Fetch, KvClient, type ScheduleOptions, systemClock } from "../../clients/index.ts";
import { SeededRandom } from "../../raft/index.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

const DAY_MS = 86_400_000;
const KEY = "q:schedule/s";

let kv: MemoryKv;
/** The midnight at which each test begins. */
let beganMs: number;
let errors: unknown[];
beforeEach(async () => {
  kv = openKv(":memory:");
  await kv.put("clock", "");
  const nowMs = (await kv.get("clock"))?.time ?? assert.fail();
  beganMs = nowMs - (nowMs % DAY_MS) + DAY_MS;
  await kv.advance(beganMs - nowMs);
  errors = [];
});
afterEach(async () => {
  await kv.close();
  assert.deepEqual(errors, []);
});

/** Each job is its date, in seconds since the test began. */
function start(options: ScheduleOptions, client: KvClient = kv.another()) {
  const onError = (error: unknown) => errors.push(error);
  return client
    .queue("q")
    .schedule("s", (date) => (date.getTime() - beganMs) / 1_000, { onError, ...options });
}

async function jobsAfter(seconds: number): Promise<readonly unknown[]> {
  await kv.advance(seconds * 1_000);
  return (await kv.queue("q").list("waiting", { limit: 1_000 })).map(({ value }) => value);
}

test("Three processes add one job for each date, and not before it", async () => {
  await Promise.all([1, 2, 3].map(() => start({ every: "10s" })));
  assert.deepEqual(await jobsAfter(29.5), [10, 20]);
  assert.deepEqual(await jobsAfter(0.5), [10, 20, 30]);
});

test("Random starts, stops and stalls neither repeat nor skip a date", async (t) => {
  const seed = Number(process.env["SEED"] ?? Date.now() % 1_000_000);
  t.diagnostic(`SEED=${seed}`);
  const random = new SeededRandom(seed);
  const clients = [kv.another(), kv.another(), kv.another()];
  const schedules = await Promise.all(clients.map((client) => start({ every: "1s" }, client)));
  for (let step = 0; step < 40; step += 1) {
    const at = random.below(clients.length);
    const client = clients[at] ?? assert.fail();
    if (random.below(2) === 0) await schedules[at]?.stop();
    else schedules[at] = await start({ every: "1s" }, client);
    await (random.below(2) === 0 ? client.stall(1_500) : kv.advance(1_500));
  }
  await start({ every: "1s" });
  assert.deepEqual(
    await jobsAfter(0),
    Array.from({ length: 60 }, (_, at) => at + 1),
  );
});

test("Dates that are over a minute late merge into one job, and the others do not", async () => {
  await (await start({ every: "20s" })).stop();
  assert.deepEqual(await jobsAfter(1_000), []);
  await Promise.all([start({ every: "20s" }), start({ every: "20s" })]);
  assert.deepEqual(await jobsAfter(20), [20, 940, 960, 980, 1_000, 1_020]);
});

for (const days of [-9, 9]) {
  test(`A process whose clock is off by ${days} days adds the same jobs`, async (t) => {
    t.mock.method(Date, "now", () => beganMs + days * DAY_MS);
    await start({ every: "10s" });
    assert.deepEqual(await jobsAfter(25), [10, 20]);
  });
}

test("A lost response adds no second job, even without a session", async () => {
  await (await start({ every: "10s" })).stop();
  await kv.advance(30_000);
  const seen = new Set<unknown>();
  let finish = (): void => {};
  const fetch: Fetch = async (url, init) => {
    const response = await kv.fetch(url, init);
    if (String(init.body).includes('"value":30,')) finish();
    if (seen.has(init.body)) return response;
    seen.add(init.body);
    throw new Error("the connection was reset");
  };
  const retry = { delayMsMin: 0, delayMsMax: 0 };
  const client = new KvClient({ endpoints: kv.endpoints, fetch, retry, session: false });
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const schedule = await start({ every: "10s" }, client);
  await finished;
  await schedule.stop();
  assert.deepEqual(await jobsAfter(0), [10, 20, 30]);
});

test("In a rolling deploy both rules apply, and the new one has no dates in the past", async () => {
  const old = await start({ every: "30s" });
  assert.deepEqual(await jobsAfter(45), [30]);
  await start({ every: "20s" });
  assert.deepEqual(await jobsAfter(50), [30, 60, 80, 90]);
  await old.stop();
  assert.deepEqual(await jobsAfter(65), [30, 60, 80, 90, 100, 120, 140, 160]);
});

test("A changed rule keeps a date that was missed during its deploy", async () => {
  await (await start({ every: "30s" })).stop();
  await kv.advance(35_000);
  await start({ every: "10s" });
  assert.deepEqual(await jobsAfter(5), [30, 40]);
});

test("A second call in one client replaces the first", async () => {
  await start({ every: "1s" }, kv);
  await kv.queue("q").schedule("s", "new", { every: "10s" });
  assert.deepEqual(await jobsAfter(20), ["new", "new"]);
});

test("unschedule ends a schedule in all processes, even if its name is used again", async () => {
  await start({ every: "10s" });
  await kv.advance(15_000);
  assert.equal(await kv.queue("q").unschedule("s"), true);
  assert.equal(await kv.queue("q").unschedule("s"), false);
  await start({ every: "25s" });
  assert.deepEqual(await jobsAfter(35), [10, 25, 50]);
  await kv.queue("q").unschedule("s");
  assert.deepEqual(await jobsAfter(100), [10, 25, 50]);
  assert.equal(await kv.get(KEY), undefined);
});

test("A closed client leaves no timer of its schedule", async () => {
  const timers = new Set<unknown>();
  const after = (_ms: number, run: () => void) => {
    timers.add(run);
    return () => timers.delete(run);
  };
  const clock = { ...systemClock, after };
  const client = new KvClient({ endpoints: kv.endpoints, fetch: kv.fetch, clock });
  await start({ every: "1h" }, client);
  await kv.advance(0);
  assert.notEqual(timers.size, 0);
  await client.close();
  await kv.advance(0);
  assert.equal(timers.size, 0);
});

test("A cron expression of croner gives the dates", async () => {
  const cron = new Cron("0 6,7 * * *", { timezone: "Asia/Kolkata" });
  await start({ next: (after) => cron.nextRun(after) });
  assert.deepEqual(await jobsAfter(90_000), [1_800, 5_400, 88_200]);
});

test("A schedule ends with its last date, also across a restart", async () => {
  const next = (after: Date) => [beganMs + 5_000].find((dateMs) => dateMs > after.getTime());
  for (const _ of [1, 2]) {
    await start({ next });
    assert.deepEqual(await jobsAfter(100), [5]);
  }
});

test("A refused job is reported, and its date is tried again", async () => {
  await start({ every: "10s" });
  await kv.put("q", "no queue");
  await kv.advance(10_000);
  assert.equal(Object(errors.pop()).code, "WRONG_TYPE");
  await kv.delete("q");
  assert.deepEqual(await jobsAfter(10), [10, 20]);
});

test("A cursor from a leader whose clock was ahead is reported, and repeats no date", async () => {
  await kv.put(KEY, JSON.stringify({ after: beganMs + 70_000, next: beganMs + 80_000 }));
  await start({ every: "10s" });
  assert.deepEqual(await jobsAfter(80), [80]);
  assert.match(String(errors.splice(0)[0]), /clock went back/u);
});

test("A wrong rule, name, job or key is refused at the start", async () => {
  const invalid = { code: "INVALID_ARGUMENT" };
  const rules: readonly ScheduleOptions[] = [
    {},
    { everyMs: 0 },
    { every: "1s", next: () => null },
    { next: (after) => after },
    { next: () => new Date(Number.NaN) },
  ];
  for (const rule of rules) await assert.rejects(start(rule), invalid);
  await assert.rejects(kv.queue("q").schedule("", 1, { every: "1s" }), invalid);
  await assert.rejects(kv.queue("q").schedule("s", 1n, { every: "1s" }), invalid);
  await kv.put(KEY, "mine");
  await assert.rejects(start({ every: "1s" }), /something other than a schedule/u);
});

test("The function that makes a job can wait for the end of its own schedule", async () => {
  let hasStopped = false;
  const job = async (): Promise<number> => {
    await schedule.stop();
    hasStopped = true;
    return 1;
  };
  const schedule = await kv.queue("q").schedule("s", job, { every: "10s" });
  assert.deepEqual(await jobsAfter(10), []);
  assert.equal(hasStopped, true);
  await start({ every: "10s" });
  assert.deepEqual(await jobsAfter(0), [10]);
});

test("An onError that rejects causes a warning, and the schedule continues", async (t) => {
  forgetWarnings();
  const warn = t.mock.method(console, "warn", () => {});
  await start({ every: "10s", onError: () => Promise.reject(new Error("no logger")) });
  await kv.put("q", "no queue");
  await kv.advance(10_000);
  await kv.delete("q");
  assert.deepEqual(await jobsAfter(1), [10]);
  assert.match(String(warn.mock.calls[0]?.arguments), /no logger/u);
});

test("Without onError, an earlier error does not hide one with another code", async (t) => {
  forgetWarnings();
  const warn = t.mock.method(console, "warn", () => {});
  await start({ every: "1s", onError: undefined });
  for (const key of ["q", KEY]) {
    await kv.put(key, "something else");
    await kv.advance(3_000);
  }
  assert.equal(warn.mock.callCount(), 2);
});

test("A token that cannot add jobs is refused at the start, not at the first date", async () => {
  await kv.admin.createToken({ name: "admin", admin: true });
  const roles = [{ prefix: KEY, may: ["read", "write"] }] as const;
  const { token } = await kv.admin.createToken({ name: "keys", roles });
  await kv.admin.changeSettings({ tokensRequired: true });
  const client = new KvClient({ endpoints: kv.endpoints, fetch: kv.fetch, token });
  const started = start({ every: "1d" }, client).finally(() => client.close());
  await assert.rejects(started, { code: "FORBIDDEN" });
});

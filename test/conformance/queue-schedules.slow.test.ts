/** Recurring jobs on the store in memory. Each client stands for a process. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { Cron } from "croner";
import { forgetWarnings } from "../../clients/encoding/warnings.ts";
import {
  type Fetch,
  KvClient,
  MissedDateError,
  type ScheduleOptions,
  SKIP,
  systemClock,
} from "../../clients/index.ts";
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
  const missed = errors.splice(0).map((error) => {
    assert.ok(error instanceof MissedDateError);
    return [error.date, error.until].map((date) => Math.floor((Number(date) - beganMs) / 1_000));
  });
  assert.deepEqual(missed, [[40, 939]]);
});

test("A single late date gets its job, and is not reported", async () => {
  await (await start({ every: "1h" })).stop();
  await kv.advance(7_000_000);
  await start({ every: "1h" });
  assert.deepEqual(await jobsAfter(0), [3_600]);
});

test("A schedule escapes what it prints", async (t) => {
  const { mock } = t.mock.method(console, "warn", () => {});
  const job = () => Promise.reject(new Error("a\nb\x1b[2J"));
  await kv.queue("q").schedule("escapes", job, { every: "10s", giveUpAfter: "2s" });
  await kv.advance(13_000);
  const printed = mock.calls.map((call) => /a\\x0Ab\\x1B\[2J/u.test(call.arguments[0]));
  assert.deepEqual(printed, [true, true]);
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

test("A changed rule reports the missed date that it lacks, also if its own is due", async () => {
  await (await start({ every: "30s" })).stop();
  await kv.advance(45_000);
  await start({ every: "40s" });
  assert.deepEqual(await jobsAfter(5), [40]);
  const missed = errors.splice(0).map((error) => [Object(error).date, Object(error).until]);
  assert.deepEqual(missed, [[new Date(beganMs + 30_000), new Date(beganMs + 39_999)]]);
});

test("A second call in one client replaces the first", async () => {
  await start({ every: "1s" }, kv);
  await kv.queue("q").schedule("s", "new", { every: "10s" });
  assert.deepEqual(await jobsAfter(20), ["new", "new"]);
});

test("unschedule ends a schedule in all processes, even if its name is used again", async (t) => {
  t.mock.method(console, "warn", () => {});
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
  await kv.delete("q", { collections: true });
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
  await kv.delete("q", { collections: true });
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
    await kv.delete(key, { collections: true });
    await kv.put(key, "something else");
    await kv.advance(3_000);
  }
  assert.equal(warn.mock.callCount(), 2);
});

test("A rule that reads the clock reports the dates that a stop has cost", async () => {
  let hours = 1;
  const next = () => new Date(beganMs + hours * 3_600_000);
  await (await start({ next })).stop();
  await kv.advance(8.5 * 3_600_000);
  hours = 9;
  await start({ next });
  const dates = errors.splice(0).map((error) => error instanceof MissedDateError && error.date);
  assert.deepEqual(dates, [new Date(beganMs + 3_600_000)]);
});

test("A rule that moves its date into the past reports that date", async () => {
  const daily = (hour: number) => {
    const cron = new Cron(`0 ${hour} * * *`, { timezone: "UTC" });
    return { next: (after: Date) => cron.nextRun(after) };
  };
  await (await start(daily(9))).stop();
  await kv.advance(8.5 * 3_600_000);
  await (await start(daily(8))).stop();
  await start(daily(10));
  const dates = errors.splice(0).map((error) => error instanceof MissedDateError && error.date);
  assert.deepEqual(dates, [new Date(beganMs + 8 * 3_600_000)]);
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

test("A failing date blocks the later ones, and is tried less and less often", async () => {
  let isFailing = true;
  const triedAt: number[] = [];
  let seconds = 0;
  const job = (date: Date) => {
    if (!isFailing) return (date.getTime() - beganMs) / 1_000;
    triedAt.push(seconds);
    throw new Error("no rates");
  };
  await kv.queue("q").schedule("s", job, { every: "100s", onError: () => {} });
  for (seconds = 1; seconds <= 290; seconds += 1) await kv.advance(1_000);
  assert.deepEqual(triedAt, [100, 101, 103, 107, 115, 131, 163, 223, 259]);
  isFailing = false;
  assert.deepEqual(await jobsAfter(60), [100, 300]);
  isFailing = true;
  triedAt.length = 0;
  await kv.advance(53_000);
  assert.equal(triedAt.length, 3);
});

test("The pauses of a failing date do not make a later date lose its job", async () => {
  let isFailing = true;
  const job = (date: Date) =>
    isFailing ? assert.fail("no rates") : (date.getTime() - beganMs) / 1_000;
  await kv.queue("q").schedule("s", job, { every: "50s", onError: () => {} });
  await kv.advance(150_000);
  isFailing = false;
  assert.deepEqual(await jobsAfter(60), [50, 100, 150, 200]);
});

const FAILURES: Readonly<Record<string, () => unknown>> = {
  throws: () => assert.fail("no rates"),
  rejects: () => Promise.reject(new Error("no rates")),
  "returns nothing": () => undefined,
  "returns more than a node accepts": () => "x".repeat(2_000),
  "never settles": () => new Promise(() => {}),
};

for (const [name, fail] of Object.entries(FAILURES)) {
  test(`giveUpAfter reports a date whose function ${name}, and goes on`, async () => {
    await kv.admin.setQuota("q", { bytesMax: 1_500 });
    const job = (date: Date) => (date.getTime() === beganMs + 100_000 ? fail() : "later");
    const missed: unknown[] = [];
    const onError = (error: unknown) => error instanceof MissedDateError && missed.push(error.date);
    await kv.queue("q").schedule("s", job, { every: "100s", giveUpAfter: "70s", onError });
    await kv.advance(169_000);
    assert.deepEqual(missed, []);
    await kv.advance(1_000);
    assert.deepEqual(missed, [new Date(beganMs + 100_000)]);
    assert.deepEqual(await jobsAfter(30), ["later"]);
  });
}

/** Returns the dates that a schedule of this client reports as missed. */
async function failing(client: KvClient, job: () => unknown): Promise<readonly unknown[]> {
  const missed: unknown[] = [];
  const onError = (error: unknown) => error instanceof MissedDateError && missed.push(error.date);
  await client.queue("q").schedule("s", job, { every: "1h", giveUpAfterMs: 0, onError });
  return missed;
}

test("giveUpAfter does not report a date whose job another process has added", async () => {
  const missed = await failing(kv.another(), () => new Promise(() => {}));
  await start({ every: "1h" });
  assert.deepEqual(await jobsAfter(3_720), [3_600]);
  assert.deepEqual(missed, []);
});

test("Only one of the processes that give up a date reports it", async () => {
  const fail = () => assert.fail("no rates");
  const missed = [await failing(kv, fail), await failing(kv.another(), fail)];
  assert.deepEqual(await jobsAfter(3_601), []);
  assert.deepEqual(missed.flat(), [new Date(beganMs + 3_600_000)]);
});

for (const session of [true, false]) {
  test(`A date is reported although the response to giving it up is lost, with session ${session}`, async () => {
    await (await start({ every: "1h" })).stop();
    await kv.advance(3_600_000);
    let losesNext = false;
    const fetch: Fetch = async (url, init) => {
      const response = await kv.fetch(url, init);
      if (!losesNext || !url.includes("/txn")) return response;
      losesNext = false;
      throw new Error("cut");
    };
    const client = new KvClient({ endpoints: kv.endpoints, fetch, session });
    const job = () => {
      losesNext = true;
      assert.fail("no rates");
    };
    const error = await new Promise((onError) => {
      void client.queue("q").schedule("s", job, { every: "1h", giveUpAfterMs: 0, onError });
    });
    await client.close();
    assert.deepEqual([Object(error).code, losesNext], ["MISSED_DATE", false]);
  });
}

test("giveUpAfter spares a date that is late, and one whose function is slow", async () => {
  await (await start({ every: "100s" })).stop();
  await kv.advance(150_000);
  let finish = (_job: string): void => {};
  const job = () => new Promise<string>((resolve) => (finish = resolve));
  const onError = (error: unknown) => errors.push(error);
  await kv.queue("q").schedule("s", job, { every: "100s", giveUpAfterMs: 0, onError });
  await kv.advance(30_000);
  finish("slow");
  assert.deepEqual(await jobsAfter(0), ["slow"]);
});

test("giveUpAfter gives up no date because the cluster does not answer", async () => {
  await (await start({ every: "1h" })).stop();
  await kv.advance(3_600_000);
  let isCut = false;
  const fetch: Fetch = (url, init) =>
    isCut && String(init.body).includes("enqueue")
      ? Promise.reject(new Error("cut"))
      : kv.fetch(url, init);
  const client = new KvClient({
    endpoints: kv.endpoints,
    fetch,
    retry: { delayMsMin: 1e6, delayMsMax: 1e6 },
    random: () => 0.5,
  });
  const error = await new Promise((onError) => {
    const job = () => (isCut = true);
    void client.queue("q").schedule("s", job, { every: "1h", giveUpAfterMs: 0, onError });
  });
  await client.close();
  assert.equal(Object(error).code, "TIMEOUT");
  await start({ every: "1h" });
  assert.deepEqual(await jobsAfter(0), [3_600]);
});

test("No date is reported as missed while a failing next keeps the cursor before it", async () => {
  const next = (after: Date) =>
    after.getTime() > beganMs ? assert.fail("no rule") : beganMs + 1_000;
  await start({ next, giveUpAfterMs: 0 });
  await kv.advance(1_000);
  assert.deepEqual(
    errors.splice(0).map((error) => Object(error).message),
    ["no rule"],
  );
});

test("Without onError, each date that is given up is printed", async (t) => {
  const warn = t.mock.method(console, "warn", () => {});
  await kv
    .queue("q")
    .schedule("s", () => assert.fail("no rates"), { every: "1s", giveUpAfterMs: 0 });
  await kv.advance(2_000);
  const printed = warn.mock.calls.map(({ arguments: [text] }) => text).join("\n");
  assert.match(printed, /^.*s gives up .*T00:00:01.*no rates\n.*T00:00:02.*no rates$/u);
});

test("SKIP passes a date without a job, and takes no late date with it", async () => {
  const job = async (date: Date) => {
    const seconds = (date.getTime() - beganMs) / 1_000;
    return seconds % 200 === 0 ? SKIP : seconds;
  };
  const first = await kv.queue<number>("q").schedule("s", job, { every: "100s" });
  assert.deepEqual(await jobsAfter(300), [100, 300]);
  await first.stop();
  await kv.advance(470_000);
  await kv.queue<number>("q").schedule("s", job, { every: "100s" });
  assert.deepEqual(await jobsAfter(0), [100, 300, 500]);
});

test("A deleted key ends a schedule with one warning, and other ends have none", async (t) => {
  forgetWarnings();
  const warn = t.mock.method(console, "warn", () => {});
  const every = { every: "1s" } as const;
  const ends: readonly (readonly [string, (client: KvClient) => Promise<unknown>])[] = [
    ["stopped", (client) => client.close()],
    ["stopped", (client) => client.queue("q").unschedule("s")],
    ["stopped", async (client) => (await start(every, client)).stop()],
    ["deleted", () => kv.delete(KEY)],
    ["deleted", () => kv.queue("q").unschedule("s")],
  ];
  assert.equal(await (await start({ next: () => null })).ended, "finished");
  for (const [reason, end] of ends) {
    const client = kv.another();
    const { ended } = await start(every, client);
    await kv.advance(0);
    await end(client);
    await kv.advance(1_000);
    assert.equal(await ended, reason);
    assert.equal(warn.mock.callCount(), reason === "deleted" ? 1 : 0);
  }
  assert.match(String(warn.mock.calls[0]?.arguments), /q:schedule\/s has ended.*deleted/u);
});

test("A schedule that notices its own client's unschedule first does not warn", async () => {
  const client = kv.another();
  const { ended } = await start({ every: "1s" }, client);
  await client.put("session", "is open");
  const unscheduled = client.queue("q").unschedule("s");
  await client.stall(1_000);
  assert.deepEqual([await unscheduled, await ended], [true, "stopped"]);
});

test("An unchanged schedule starts in a full store, and goes on once there is room", async () => {
  const full = openKv(":memory:", { stateBytesMax: 20_000 });
  const queue = full.queue("q");
  const options = { every: "1h", onError: () => {} } as const;
  await (await queue.schedule("s", "due", options)).stop();
  for (const job of ["x".repeat(1_000), 1]) while (await queue.add(job).catch(() => false));
  await assert.rejects(queue.schedule("new", "due", options), { code: "QUOTA_EXCEEDED" });
  await queue.schedule("s", "due", options);
  await queue.empty();
  await full.advance(3_600_000);
  assert.equal((await queue.claim())?.value, "due");
  await full.close();
});

async function nextSeconds(): Promise<number> {
  const [schedule] = await kv.queue("q").schedules();
  return (Number(schedule?.next) - beganMs) / 1_000;
}

test("During and after a rolling change, the key names the next date of the running rules", async () => {
  const old = await start({ every: "30s" });
  await start({ every: "100s" });
  await kv.advance(40_000);
  assert.equal(await nextSeconds(), 60);
  await old.stop();
  await kv.advance(60_000);
  assert.equal(await nextSeconds(), 200);
  const again = await start({ every: "30s" });
  await kv.advance(25_000);
  await again.stop();
  await kv.advance(80_000);
  assert.equal(await nextSeconds(), 300);
  assert.deepEqual(await jobsAfter(0), [30, 100, 120, 200]);
});

test("The date of a rule that has stopped gives way to that of the running rule", async () => {
  await start({ every: "1d" });
  // Intervals count from 1970, so only one that divides a day has the same dates on every day.
  const old = await start({ every: "48m" });
  await kv.advance(3_700_000);
  await old.stop();
  assert.equal(await nextSeconds(), 5_760);
  await kv.advance(2_065_000);
  assert.equal(await nextSeconds(), 86_400);
  assert.deepEqual(await jobsAfter(0), [2_880]);
});

test("A schedule starts in the hour that autumn repeats, if next returns its first pass", async () => {
  // The clocks go back at 1:00. This rule answers as croner 10 does for "*/15 * * * *".
  const next = (after: Date): number => {
    const quarter = Math.floor((after.getTime() - beganMs) / 900_000) + 1;
    const first = quarter > 4 && quarter < 8 ? quarter - 4 : quarter;
    return beganMs + 900_000 * (quarter === 4 ? 8 : first);
  };
  await kv.advance(4_200_000);
  await start({ next });
  assert.deepEqual(await jobsAfter(4_000), [7_200, 8_100]);
});

test("A next that returns its own argument is reported, and skips no dates silently", async () => {
  await kv.advance(1_000);
  await start({ next: (after) => Math.ceil(after.getTime() / 60_000) * 60_000 });
  assert.deepEqual(await jobsAfter(60), []);
  assert.match(String(errors.splice(0)[0]), /next must return a date after/u);
});

test("A queue lists its schedules, and is listed before its first job", async () => {
  const queue = kv.queue("q");
  await queue.schedule("b/ä", "job", { every: "1h" });
  await queue.schedule("a", "job", { next: () => null });
  await kv.queue("q2").schedule("other", "job", { every: "1d" });
  await kv.put("q:schedule/c", "something else");
  assert.deepEqual(await queue.schedules(), [
    { name: "a", next: undefined },
    { name: "b/ä", next: new Date(beganMs + 3_600_000) },
  ]);
  const none = { waiting: 0, delayed: 0, claimed: 0, dead: 0, oldestMs: 0 };
  assert.deepEqual(await kv.queues(), [
    { key: "q", ...none },
    { key: "q2", ...none },
  ]);
  await kv.advance(3_600_000);
  assert.equal((await queue.receive())[0]?.value, "job");
  await queue.schedule("b/ä", "job", { every: "1h" });
  assert.deepEqual(await queue.counts(), { ...none, claimed: 1 });
});

test("A schedule starts although its token may only add, or its queue's key has a value", async () => {
  await kv.put("value", "no queue");
  await (await kv.queue("value").schedule("s", 1, { every: "1d" })).stop();
  await kv.admin.createToken({ name: "admin", admin: true });
  const roles = [
    { prefix: KEY, may: ["read", "write"] },
    { prefix: "q", may: ["add"] },
  ] as const;
  const { token } = await kv.admin.createToken({ name: "producer", roles });
  await kv.admin.changeSettings({ tokensRequired: true });
  const client = new KvClient({ endpoints: kv.endpoints, fetch: kv.fetch, token });
  await start({ every: "1d" }, client).finally(() => client.close());
});

/** Plausible slips with queues and locks are refused, and the calls beside them still work. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { ROUTES } from "../../server/api/http/app.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

const INVALID = { code: "INVALID_ARGUMENT" };
let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

async function run(line: string) {
  const stdout = new Collected();
  const stderr = new Collected();
  const code = await runClientCommand([...line.split(" "), "-e", "localhost:8001"], {
    env: {},
    stdout,
    stderr,
    stdin: (async function* () {})(),
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch: (url, init) => kv.fetch(url, init) },
  });
  return { code, text: stdout.text + stderr.text };
}

async function post(path: string, body: unknown = {}): Promise<number> {
  const init = { method: "POST", body: JSON.stringify(body) };
  return (await kv.fetch(`http://localhost/v1/${path}`, init)).status;
}

test("every call that takes a date refuses one in seconds", async () => {
  const seconds = 1_900_000_000;
  const queue = kv.queue("q");
  const calls = [
    (at: Date | number) => queue.add(1, { at }),
    (at: Date | number) => queue.addMany([1], { at }),
    (at: Date | number) => queue.addOnce("k", 1, { at, ttl: "1h" }),
    async (at: Date | number) => kv.txn().enqueue("q", 1, { at }).commit(),
  ];
  for (const call of calls) {
    for (const at of [seconds, new Date(seconds)]) await assert.rejects(call(at), /seconds/u);
    for (const at of [0, seconds * 1_000]) await call(at);
  }
  for (const [atMs, status] of [
    [seconds, 400],
    [seconds * 1_000, 200],
  ]) {
    assert.equal(await post(`queues/q?atMs=${atMs}`), status);
    const steps = `[{"op":"enqueue","key":"q","value":"1","atMs":${atMs}}]`;
    assert.equal(await post("txn", JSON.parse(`{"then":${steps}}`)), status);
  }
});

test("every call that takes a delay refuses a date in its place", async () => {
  const queue = kv.queue("q");
  const calls = [
    (delayMs: number) => queue.add(1, { delayMs }),
    (delayMs: number) => queue.addMany([1], { delayMs }),
    (delayMs: number) => queue.addOnce("k", 1, { delayMs, ttl: "1h" }),
    async (delayMs: number) => kv.txn().enqueue("q", 1, { delayMs }).commit(),
    async (delayMs: number) => {
      await queue.add(1);
      await (await queue.receive())[0]?.release({ delayMs });
    },
    (forMs: number) => queue.pause({ forMs }),
  ];
  for (const call of calls) {
    await assert.rejects(call(Date.UTC(2030, 0)), /(delay|for)Ms looks like a date/u);
    await call(100 * 365 * 86_400_000);
  }
});

test("a schedule refuses a next without a return, but not one that has no more dates", async () => {
  const queue = kv.queue("q");
  const dates: Date[] = [];
  const forgetful = (after: Date): undefined => {
    dates.push(after);
  };
  await assert.rejects(queue.schedule("a", 1, { next: forgetful }), /next returns nothing/u);
  const over = await queue.schedule("a", 1, { next: (after) => dates.find((at) => at > after) });
  await over.stop();
});

test("addMany names its limit", async () => {
  const queue = kv.queue("q");
  await assert.rejects(queue.addMany(Array(1_001).fill(1)), /addMany takes .* 1000 jobs/u);
  assert.equal((await queue.addMany(Array(1_000).fill(1)))?.length, 1_000);
});

test("a redrive with undefined ids moves nothing, and one without ids moves all", async () => {
  const queue = kv.queue("q", { maxDeliveries: 1 });
  await queue.add(1);
  for (const job of await queue.receive()) await job.release();
  await assert.rejects(queue.redrive({ ids: undefined }), INVALID);
  assert.deepEqual(await run("queue q --redrive"), { code: 0, text: "moved\t1\n" });
});

test("a nearly right path creates no queue, but reaches one that exists", async () => {
  const actions = ROUTES.flatMap(({ path }) => /^\/v1\/jobs\/:name\/(\w+)$/u.exec(path)?.[1] ?? []);
  for (const ending of new Set(["", "claim/", ...actions])) {
    assert.equal(await post(`queues/mails/${ending}`), 400, ending);
    assert.equal(await kv.elements(`mails/${ending}`), undefined);
    assert.equal(await post(`queues/${encodeURIComponent(`mails/${ending}`)}`), 200);
    assert.equal(await post(`queues/mails/${ending}`), 200);
  }
  for (const name of ["users/7/mails", "pause", "pause/mails"])
    assert.equal(await post(`queues/${name}`), 200, name);
});

test("a last slash acquires no second lock", async () => {
  const wanted = { owner: "ann", ttl: "1m" };
  assert.equal(await post("locks/backup", wanted), 200);
  assert.equal(await post("locks/backup/", wanted), 400);
  assert.equal(await post("locks/backup%2F", wanted), 200);
});

test("the command line pauses and resumes only a queue that exists", async () => {
  await kv.queue("mails").add(1);
  for (const action of ["--pause", "--pause 1m", "--pause --group g", "--resume"]) {
    assert.equal((await run(`queue mail ${action}`)).code, 1, action);
    assert.equal((await run(`queue mails ${action}`)).code, 0, action);
  }
  assert.equal((await kv.queues()).length, 1);
});

test("new limits end an order only if they name it, or are empty", async () => {
  const places = [
    [{ eachGroup: { ordered: true } }, {}, ""],
    [{ ordered: true }, { group: "g" }, " --group g"],
  ] as const;
  for (const [ordered, options, where] of places) {
    const queue = kv.queue("q");
    const named = JSON.stringify(ordered);
    for (const json of [named, named.replace("true", "false"), "{}"]) {
      await queue.setLimits(ordered, options);
      const { code, text } = await run(`queue q --limits {"concurrency":5}${where}`);
      assert.deepEqual([code, text.includes(named.slice(1, -1))], [3, true], text);
      await assert.rejects(queue.setLimits({ concurrency: 5 }, options), { code: "BAD_REQUEST" });
      assert.deepEqual(await queue.limits(options), ordered);
      assert.equal((await run(`queue q --limits ${json}${where}`)).code, 0);
    }
    assert.equal((await run(`queue q --limits {"concurrency":5}${where}`)).code, 0);
  }
});

test("no list shows the beginning of a large job as its value", async () => {
  const queue = kv.queue("q");
  await queue.addMany(["x".repeat(5_000), new Uint8Array(5_000), "x".repeat(4_094)]);
  const beginning = `"${"x".repeat(4_095)}`;
  const [text, bytes, whole] = await queue.list("waiting");
  assert.throws(() => text?.value, INVALID);
  assert.throws(() => bytes?.value, INVALID);
  assert.deepEqual([text?.preview, bytes?.preview], [beginning, new Uint8Array(4_096)]);
  assert.deepEqual([whole?.value, whole?.preview], ["x".repeat(4_094), undefined]);
  assert.equal(JSON.parse(JSON.stringify(text)).wholeBytes, 5_002);
  const page = await kv.fetch("http://localhost/v1/jobs/q/list?state=waiting");
  const [sent] = Object(await page.json()).jobs;
  assert.deepEqual([sent.value, sent.preview], [null, beginning]);
  const [line = ""] = (await run("queue q --jobs waiting -o json")).text.split("\n");
  assert.deepEqual([JSON.parse(line).value, JSON.parse(line).preview], [undefined, beginning]);
  assert.match((await run("queue q --jobs waiting")).text, /\(the beginning of 5002 bytes\)/u);
});

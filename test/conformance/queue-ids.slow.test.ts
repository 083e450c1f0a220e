/** A job keeps the id that `add` returned. The clock stands still, so queues have equal ids. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import { KvClient, type Queue } from "../../clients/index.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { LEVEL_13 } from "../../server/kv/testing/levels.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";
import { storeAt } from "./served-level.ts";

let kv: MemoryKv;
beforeEach(() => {
  kv = openKv(":memory:");
});
afterEach(() => kv.close());

async function run(line: string, stdin = "") {
  const stdout = new Collected();
  const stderr = new Collected();
  const code = await runClientCommand([...line.split(" "), "-e", "localhost:8001"], {
    env: {},
    stdout,
    stderr,
    stdin: (async function* () {
      yield stdin;
    })(),
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch: (url, init) => kv.fetch(url, init) },
  });
  return { code, output: stdout.text, complaint: stderr.text };
}

function opened(name: string, deadLetter?: string): Queue<string> {
  return kv.queue<string>(name, { maxDeliveries: 1, deadLetter });
}

async function add(...[queue, ...given]: [Queue<string>, ...Parameters<Queue<string>["add"]>]) {
  return (await queue.add(...given)) ?? assert.fail("no id");
}

/** Makes dead letters of all waiting jobs, the last one first. */
async function failAll(queue: Queue<string>): Promise<void> {
  const jobs = await queue.receive({ limit: 100 });
  for (const job of [...jobs].reverse()) await job.release({ error: "declined" });
}

async function shown(queue: Queue<string>, id: string): Promise<string> {
  const job = await queue.get(id);
  return job === undefined ? "gone" : `${job.state} ${job.value}`;
}

test("get shows a job in each state with its whole value, and nothing once it is gone", async () => {
  const queue = kv.queue<string>("q", { visibility: "10s" });
  const value = "x".repeat(300_000);
  const id = await add(queue, value, { group: "a", delay: "1m" });
  const job = { id, value, type: "json", group: "a" };
  assert.deepEqual(await queue.get(id), {
    ...job,
    state: "delayed",
    deliveries: 0,
    dueInMs: 60_000,
  });
  await kv.advance(60_000);
  assert.deepEqual(await queue.get(id), { ...job, state: "waiting", deliveries: 0 });
  const [claimed] = await queue.receive();
  assert.deepEqual(await queue.get(id), {
    ...job,
    state: "claimed",
    deliveries: 1,
    expiresInMs: 10_000,
  });
  await claimed?.release({ error: "declined" });
  assert.equal((await queue.get(id))?.failure?.error, "declined");
  await queue.acknowledge(id);
  assert.equal(await queue.get(id), undefined);
  assert.equal(await kv.queue("absent").get(id), undefined);
  await assert.rejects(queue.get("first"), { code: "BAD_REQUEST" });
});

test("The id from add finds a job that has died and come back, however often", async () => {
  const queue = opened("q");
  const id = await add(queue, "job");
  for (let round = 0; round < 2; round += 1) {
    await failAll(queue);
    assert.equal(await shown(queue, id), "dead job");
    assert.equal(await queue.cancel({ ids: [id] }), 0);
    assert.equal(await queue.redrive({ ids: [id] }), 1);
    assert.equal(await shown(queue, id), "waiting job");
  }
  await (await kv.queue("q").receive())[0]?.release({ delay: "1h" });
  assert.equal(await queue.promote(id), true);
  const present = (await queue.get(id))?.id ?? "";
  assert.equal(await shown(queue, present), "waiting job");
  assert.equal(await queue.cancel({ ids: [id, present] }), 1);
  assert.equal(await shown(queue, id), "gone");
});

test("A redrive moves a job once, although the job dies again between two requests", async () => {
  const queue = opened("q");
  const gone = await add(queue, "gone");
  await queue.acknowledge(gone);
  const id = await add(queue, "job");
  await failAll(queue);
  const fetch: MemoryKv["fetch"] = async (url, init) => {
    const answer = await kv.fetch(url, init);
    await failAll(queue);
    return answer;
  };
  const client = new KvClient({ endpoints: "localhost:8001", fetch });
  assert.equal(await client.queue("q").redrive({ ids: [id, gone] }), 1);
  await client.close();
});

test("The id of a dead letter is not the first id of another job", async () => {
  const queue = opened("q");
  const done = await add(queue, "done");
  await queue.acknowledge(done);
  const ids = [await add(queue, "one"), await add(queue, "two")];
  await failAll(queue);
  const present = (await queue.list("dead")).map(({ id }) => id);
  assert.deepEqual(await Promise.all([done, ...ids, ...present].map((id) => shown(queue, id))), [
    "gone",
    "dead one",
    "dead two",
    "dead two",
    "dead one",
  ]);
});

test("In a shared dead-letter queue, no id finds the job of another queue", async () => {
  const a = opened("a", "dead");
  const b = opened("b", "dead");
  const id = await add(a, "of a");
  assert.equal(await add(b, "of b"), id);
  assert.equal(await add(opened("dead"), "added there"), id);
  await failAll(a);
  await failAll(b);
  assert.deepEqual([await shown(a, id), await shown(b, id)], ["dead of a", "dead of b"]);
  const ofA = (await a.get(id))?.id ?? "";
  assert.deepEqual([await shown(b, ofA), await b.redrive({ ids: [ofA] })], ["gone", 0]);
  assert.equal(await b.redrive({ ids: [id] }), 1);
  assert.equal(await b.cancel({ ids: [id] }), 1);
  assert.deepEqual([await shown(a, id), await shown(b, id)], ["dead of a", "gone"]);
});

test("An origin counts against a quota until its job ends, and lets a full queue drain", async () => {
  const queue = opened("q");
  const used = async () => (await kv.admin.quotas())[0]?.bytes ?? assert.fail("no quota");
  const cycle = async (): Promise<number> => {
    const id = await add(queue, "job");
    const [job] = await queue.receive();
    await kv.admin.setQuota("q", { bytesMax: await used() });
    await job?.release({ error: "declined" });
    assert.equal(await shown(queue, id), "dead job");
    await kv.admin.setQuota("q", { bytesMax: 1e6 });
    await queue.redrive();
    await (await queue.receive())[0]?.acknowledge();
    return used();
  };
  await kv.admin.setQuota("q", { bytesMax: 1e6 });
  await add(queue, "first");
  await failAll(queue);
  const withOrigin = await used();
  const lines = (await run("export")).output.replaceAll(/"origins":\[.*?\]/gu, '"origins":[]');
  assert.equal((await run("import --existing overwrite", lines)).code, 0);
  assert.ok((await used()) < withOrigin - 100, "the origin has a size");
  await kv.queue("q:dead").empty();
  assert.equal(await cycle(), await cycle());
});

test("An export and an import keep the first ids of dead and of returned jobs", async () => {
  const queue = opened("q");
  const back = await add(queue, "back", { group: "a" });
  const dead = await add(queue, "dead");
  await failAll(queue);
  await queue.redrive({ ids: [back] });
  const { output } = await run("export");
  await kv.close();
  kv = openKv(":memory:");
  assert.equal((await run("import", output)).code, 0);
  assert.deepEqual(
    [await shown(opened("q"), back), await shown(opened("q"), dead)],
    ["waiting back", "dead dead"],
  );
});

test("The command line shows one job whole, and exits with 1 if the job is gone", async () => {
  const queue = opened("q", "dead");
  const value = `${"x".repeat(5_000)}\u001b`;
  const id = await add(queue, value, { group: "a" });
  await failAll(queue);
  const line = `queue q --get --id ${id} --dead-letter dead`;
  const { output } = await run(line);
  for (const part of ["state\tdead", "group\ta", "failure.error\tdeclined", "x".repeat(5_000)])
    assert.ok(output.includes(part), part);
  const job = JSON.parse((await run(`${line} -o json`)).output);
  assert.deepEqual([job.state, job.value, job.failure.firstId], ["dead", value, id]);
  assert.equal((await run(`queue q --get --id ${id}`)).code, 1);
  assert.match((await run("queue q --get")).complaint, /needs one --id/u);
});

test("At level 13, get finds a job by its present id", async (context) => {
  const queue = (await storeAt(context, LEVEL_13)).kv.queue<string>("q", { maxDeliveries: 1 });
  assert.equal(await shown(queue, await add(queue, "job")), "waiting job");
  await failAll(queue);
  assert.equal(await shown(queue, (await queue.list("dead"))[0]?.id ?? ""), "dead job");
});

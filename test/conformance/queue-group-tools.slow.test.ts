/** Groups, limits and pauses on the command line, also through `export` and `import`. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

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

/** Returns the output of a command that must succeed. */
async function type(line: string, stdin?: string): Promise<string> {
  const { code, output, complaint } = await run(line, stdin);
  assert.equal(code, 0, complaint);
  return output;
}

async function table(line: string): Promise<readonly string[]> {
  return (await type(line)).replaceAll(/ +/gu, " ").trimEnd().split("\n").slice(1);
}

test("The command line sets, prints and removes the limits of a queue and of a group", async () => {
  await type('queue q --limits {"rate":20,"per":"1s","eachGroup":{"concurrency":2}}');
  await type('queue --limits q {"ordered":true} --group bank');
  const printed = await type("queue q --limits");
  assert.deepEqual(JSON.parse(printed), { rate: 20, perMs: 1_000, eachGroup: { concurrency: 2 } });
  assert.equal(await type("queue q --limits --group bank"), '{"ordered":true}\n');
  await type("queue q --limits {}");
  assert.equal(await type("queue q --limits"), "{}\n");
  await type(`queue q --limits ${printed}`);
  assert.equal(await type("queue q --limits"), printed);
});

test("The command line pauses, resumes and cancels, and says why jobs wait", async () => {
  const queue = kv.queue("q");
  await queue.setLimits({ concurrency: 1 }, { group: "b" });
  for (const group of ["a", "b", "b", "red\x1b[31m"]) await queue.add(1, { group });
  await type("queue q --pause 90s --group a");
  await type("queue q --pause");
  assert.deepEqual(await table("queue"), ["q 4 0 0 0 0s pause"]);
  assert.deepEqual(await queue.receive(), []);
  await type("queue q --resume");
  const [job] = await queue.receive({ limit: 9 });
  assert.deepEqual(await table("queue q --groups"), [
    "a 1 0 0 pause, 1m30s left -",
    'b 1 0 1 concurrency {"concurrency":1}',
    "red\\x1B[31m 0 0 1 - -",
  ]);
  assert.equal(JSON.parse(await type("queue q --groups --limit 1 -o json")).resumesInMs, 90_000);
  assert.match(await type("queue q --jobs waiting"), /^ID +GROUP .*\n\S+ +a /u);
  assert.equal(await type(`queue q --cancel --id ${job?.id} --id 1-0`), "cancelled\t1\n");
  assert.equal(await type("queue q --cancel --group b -o json"), '{"cancelled":1}\n');
  await type("queue q --resume --group a");
  assert.equal((await queue.receive())[0]?.group, "a");
});

test("An unclear command for a queue is refused, and changes nothing", async () => {
  await kv.queue("q").add(1, { group: "a" });
  const before = await type("export");
  for (const [words, advice] of [
    ["--pause", /needs the name/u],
    ["q --empty --group a", /--group needs --limits/u],
    ["q --redrive --group a", /--group needs/u],
    ["q --group a", /--group needs/u],
    ["q --cancel", /either --id or --group/u],
    ["q --cancel --group a --id 1-0", /either --id or --group/u],
    ["q --cancel --group=", /group/u],
    ["q --pause --group=", /group/u],
    ["q --pause 30", /write 30s/u],
    ["q --pause ", /pause is/u],
    ["q --pause --resume", /either/u],
    ["q --resume 30s", /too many arguments/u],
    ["q --limits ", /not JSON/u],
    ["q --limits 5", /object/u],
    ['q --limits {"concurency":5}', /concurency/u],
    ['q --limits {"rate":5}', /per/u],
  ] as const) {
    const { code, complaint } = await run(`queue ${words}`);
    assert.ok(code === 2 || code === 3, words);
    assert.match(complaint, advice, words);
  }
  assert.equal(await type("export"), before);
});

async function stateOf(name: string) {
  const queue = kv.queue(name);
  const { oldestMs: _, ...counts } = await queue.counts();
  return { counts, limits: await queue.limits(), groups: await queue.groups() };
}

const QUEUES: Readonly<Record<string, (name: string) => Promise<unknown>>> = {
  "only limits": (name) => kv.queue(name).setLimits({ concurrency: 3, rate: 5, per: "1m" }),
  "only a pause": (name) => kv.queue(name).pause(),
  "only a paused group": (name) => kv.queue(name).pause({ group: "a", for: "1h" }),
  "only a group": (name) => kv.queue(name).add(1, { group: "a" }),
  "jobs in each state": async (name) => {
    const queue = kv.queue(name);
    await queue.setLimits({ concurrency: 9, eachGroup: { concurrency: 1, rate: 7, per: "1s" } });
    await queue.setLimits({ ordered: true }, { group: "bänk" });
    for (const group of ["a", "bänk", undefined]) await queue.addMany([1, 2], { group });
    await queue.add(3, { group: "later", delay: "1h" });
    await queue.receive({ limit: 9 });
    await queue.pause({ group: "a" });
    await queue.pause({ for: "1m" });
  },
  "more groups than a line holds": async (name) => {
    const queue = kv.queue(name);
    for (let group = 1; group <= 1_100; group += 1) {
      await queue.add(group, { group: `${group}` });
      await queue.setLimits({ concurrency: group }, { group: `${group}` });
    }
  },
};

for (const [what, prepare] of Object.entries(QUEUES)) {
  test(`An export and each kind of import keep a queue with ${what}`, async () => {
    await prepare("old/q");
    const state = await stateOf("old/q");
    const lines = await type("export");
    const renamed = lines.replaceAll('"key":"old/', '"key":"new/');
    await type("import --dry-run", renamed);
    assert.equal((await kv.queues("new/")).length, 0);
    await type("import", renamed);
    assert.deepEqual(await stateOf("new/q"), state);
    await kv.queue("old/q").setLimits({ concurrency: 77 }, { group: "other" });
    const changed = await stateOf("old/q");
    await type("import --existing skip", lines);
    assert.deepEqual(await stateOf("old/q"), changed);
    await type("import --existing overwrite --fast", lines);
    assert.deepEqual(await stateOf("old/q"), state);
  });
}

test("An imported ordered group waits for the retry of its started job", async () => {
  const queue = kv.queue("q");
  await queue.setLimits({ eachGroup: { ordered: true } });
  await queue.addMany(["first", "second"], { group: "a" });
  await (await queue.receive())[0]?.release({ delay: "1m" });
  await type("import --existing overwrite", await type("export"));
  assert.deepEqual(await queue.receive(), []);
  await kv.advance(60_000);
  assert.deepEqual(
    (await queue.receive({ limit: 2 })).map(({ value }) => value),
    ["first"],
  );
});

test("The export of a plain queue has no limits, so older releases can import it", async () => {
  await kv.queue("q").add(1);
  assert.doesNotMatch(await type("export"), /limits/u);
});

test("An import refuses limits that it cannot keep, also as a dry run", async () => {
  for (const [limits, why] of [
    [{ concurency: 1 }, /concurency/u],
    [{ concurrency: 0 }, /concurrency/u],
    [{ rate: 1 }, /per/u],
    [{ ordered: true }, /ordered/u],
    [{ group: "a", eachGroup: { concurrency: 1 } }, /eachGroup/u],
    [{ group: "x".repeat(256) }, /group/u],
    [{ resumesInMs: 5 }, /paused/u],
    [{ paused: true, resumesInMs: -5 }, /negative/u],
  ] as const) {
    for (const command of ["import --dry-run", "import"]) {
      const line = JSON.stringify({ key: "q", type: "stream", limits: [limits] });
      const { code, complaint } = await run(command, line);
      assert.equal(code, 3, line);
      assert.match(complaint, /line 1/u, line);
      assert.match(complaint, why, line);
    }
  }
  assert.equal(await type("export"), "");
});

test("An imported job keeps its date and its place, and an export without dates still imports", async () => {
  const queue = kv.queue<string>("old/q");
  await queue.setLimits({ eachGroup: { ordered: true } });
  await queue.add("open", { group: "a", delay: "1s" });
  await queue.add("remind", { group: "a", delay: "1h" });
  await kv.advance(2_000);
  await queue.add("pay", { group: "a" });
  const lines = await type("export");
  await kv.advance(600_000);
  await type("import", lines.replaceAll('"key":"old/', '"key":"new/'));
  await type(
    "import",
    lines.replaceAll('"key":"old/', '"key":"undated/').replaceAll(/,"dueAt":\d+/gu, ""),
  );
  const dueInMs = async (name: string) => (await kv.queue(name).list("delayed"))[0]?.dueInMs;
  assert.deepEqual([await dueInMs("new/q"), await dueInMs("undated/q")], [2_998_000, 3_598_000]);
  assert.equal((await kv.queue("new/q").receive())[0]?.value, "open");
});

test("An export has no job of a cancellation that its caller has given up", async () => {
  const queue = kv.queue<string>("old/q");
  await queue.addMany(Array(1_000).fill("cancelled"), { group: "a", delay: "1s" });
  await queue.addMany(Array(1_000).fill("cancelled"), { group: "a" });
  const answer = await kv.fetch("http://localhost/v1/jobs/old/q/cancel?group=a", {
    method: "POST",
  });
  assert.deepEqual(await answer.json(), { count: 2_000, more: true });
  await queue.add("kept", { group: "a" });
  await type("import", (await type("export")).replaceAll('"key":"old/', '"key":"new/'));
  await kv.advance(1_000);
  assert.deepEqual(
    (await kv.queue("new/q").list("waiting")).map(({ value }) => value),
    ["kept"],
  );
});

test("The list of groups waits until a backlog is sorted, without any worker", async () => {
  const queue = kv.queue<string>("q");
  for (let round = 0; round < 3; round += 1) await queue.addMany(Array(1_000).fill("old"));
  await queue.add("new", { group: "a" });
  assert.deepEqual(
    (await queue.groups()).map(({ waiting }) => waiting),
    [3_000, 1],
  );
});

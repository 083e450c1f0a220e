/** What operators see of queues, on the store in memory: failures, lists and single redrives. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import { JOB_STATES } from "../../clients/contract/queue-contract.ts";
import { type JobState, KvClient, type Queue } from "../../clients/index.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

let kv: MemoryKv;
let token: string;
beforeEach(() => {
  token = "";
  kv = openKv(":memory:", { client: { token: () => token } });
});
afterEach(() => kv.close());

async function next(queue: Queue) {
  return (await queue.receive())[0] ?? assert.fail("no job waits");
}

async function only(queue: Queue, state: JobState) {
  const [job, other] = await queue.list(state);
  assert.equal(other, undefined);
  return job ?? assert.fail(`no job is ${state}`);
}

async function ask(method: string, path: string, body?: string) {
  const answer = await kv.fetch(`http://localhost/v1/${path}`, { method, body: body ?? null });
  return { status: answer.status, ...Object(await answer.json()) };
}

async function names(prefix = ""): Promise<readonly unknown[]> {
  return (await kv.queues(prefix)).map(({ key }) => key);
}

async function type(line: string): Promise<string> {
  const output = new Collected();
  const code = await runClientCommand([...line.split(" "), "-e", "localhost:8001"], {
    env: {},
    stdout: output,
    stderr: output,
    stdin: (async function* () {})(),
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch: (url, init) => kv.fetch(url, init) },
  });
  return `${code} ${output.text.replaceAll(/ +/gu, " ")}`;
}

describe("a failure", () => {
  test("has what the handler threw, and the first id even after a redrive", async () => {
    const queue = kv.queue("q", { maxDeliveries: 2 });
    const firstId = await queue.add({ to: "ann" });
    let tries = 0;
    const worker = await queue.work(() => Promise.reject(new RangeError(`try ${++tries}`)));
    await kv.advance(500);
    const delayed = await only(queue, "delayed");
    assert.deepEqual([delayed.deliveries, delayed.failure?.error], [1, "RangeError: try 1"]);
    await kv.advance(1_000);
    const { value, failure } = await only(queue, "dead");
    const time = (delayed.failure?.time ?? 0) + 1_000;
    assert.deepEqual(value, { to: "ann" });
    assert.deepEqual(failure, {
      firstId,
      deliveries: 2,
      time,
      error: "RangeError: try 2",
      queue: "q",
    });
    await queue.redrive();
    await kv.advance(2_000);
    await worker.stop();
    const again = await next(kv.queue("q:dead"));
    assert.deepEqual(
      [again.value, again.failure?.firstId, again.failure?.error],
      [value, firstId, "RangeError: try 4"],
    );
  });

  test("says that the last claim expired", async () => {
    const queue = kv.queue("q", { maxDeliveries: 2 });
    await queue.add(new Uint8Array([255, 0]));
    await (await next(queue)).release({ error: "first" });
    await next(queue);
    await kv.advance(30_000);
    assert.deepEqual(await queue.receive(), []);
    const { value, failure } = await only(queue, "dead");
    assert.deepEqual([value, failure?.error], [new Uint8Array([255, 0]), "the claim expired"]);
  });

  test("has a text for anything that is thrown, cut between characters", async () => {
    const queue = kv.queue("q");
    await queue.add("job");
    const circle: Record<string, unknown> = {};
    circle["self"] = circle;
    const cases = [
      [{ code: 7 }, '{"code":7}'],
      [null, "null"],
      [circle, "an error that has no text"],
      ["a+b&c \ud800", "a+b&c \ufffd"],
      ["€".repeat(9_000), "€".repeat(341)],
    ] as const;
    for (const [error, text] of cases) {
      await (await next(queue)).release({ error });
      assert.equal((await only(queue, "waiting")).failure?.error, text);
    }
    const { receipt } = await next(queue);
    await ask("POST", `jobs/q/release?receipt=${receipt}&error=${"%E2%82%AC".repeat(400)}`);
    assert.equal((await only(queue, "waiting")).failure?.error, "€".repeat(341));
  });

  test("is left out if a quota has no room for it", async () => {
    const queue = kv.queue("q", { maxDeliveries: 2 });
    await queue.add("job");
    const job = await next(queue);
    await kv.admin.setQuota("q", { bytesMax: 1 });
    const error = "x".repeat(1_000);
    await job.release({ error });
    assert.equal((await only(queue, "waiting")).failure, undefined);
    await (await next(queue)).release({ error });
    assert.deepEqual([(await only(queue, "dead")).value], ["job"]);
  });

  test("cannot be forged by the body of a job", async () => {
    const body =
      "x\x0ffailure:firstId\x031-0\x12failure:deliveries\x011\x0cfailure:time\x011\x0dfailure:error\x00";
    await ask("POST", "queues/q", body);
    const { value, failure } = await next(kv.queue("q"));
    assert.deepEqual([value, failure], [body, undefined]);
  });
});

test("a redrive picks single dead letters, and ignores those that are gone", async () => {
  const queue = kv.queue("q", { maxDeliveries: 1 });
  for (const job of ["a", "b", "c"]) await queue.add(job);
  for (const job of await queue.receive({ limit: 3 })) await job.release();
  const [, { id } = assert.fail()] = await queue.list("dead");
  assert.equal(await queue.redrive({ ids: [] }), 0);
  assert.equal(await queue.redrive({ ids: [id, id, "1-1"] }), 1);
  assert.equal(await queue.redrive({ ids: [id] }), 0);
  assert.equal((await next(queue)).value, "b");
  const page = await ask("GET", "jobs/q/list?state=dead&limit=1");
  const rest = await ask("GET", `jobs/q/list?state=dead&after=${page.jobs[0].id}`);
  assert.deepEqual([page.jobs[0].value, page.more], ["a", true]);
  assert.deepEqual([rest.jobs[0].value, rest.more], ["c", false]);
});

test("the lists of jobs agree with the counts, and cut large values", async () => {
  const queue = kv.queue("q");
  for (const job of ["overdue", "claimed", "without receipt"]) await queue.add(job);
  await next(kv.queue("q", { visibility: "1s" }));
  await next(queue);
  await queue.claim();
  await queue.add("delayed", { delay: "1h" });
  await queue.add("é".repeat(5_000));
  await kv.advance(1_000);
  const valuesOf = async (state: JobState) =>
    (await queue.list(state)).map((job) => job.preview ?? job.value);
  assert.deepEqual(await valuesOf("waiting"), [`"${"é".repeat(2_047)}`, "overdue"]);
  assert.deepEqual(await valuesOf("delayed"), ["delayed"]);
  assert.deepEqual(await valuesOf("claimed"), ["claimed", "without receipt"]);
  assert.equal((await queue.list("waiting"))[0]?.wholeBytes, 10_002);
  assert.deepEqual(await kv.queues(), [{ key: "q", ...(await queue.counts()) }]);
  for (const query of ["", "state=lost", "state=waiting&after=1-0", "state=dead&limit=101"])
    assert.equal((await ask("GET", `jobs/q/list?${query}`)).status, 400, query);
});

test("a delayed job says when it is due, and a claimed one when its claim ends", async () => {
  const queue = kv.queue("q", { visibility: "3h" });
  for (const job of ["with a receipt", "without"]) await queue.add(job);
  await queue.add("later", { delay: "2h" });
  await next(queue);
  await queue.claim();
  await kv.advance(30_000);
  const timesOf = async (state: JobState) =>
    (await queue.list(state)).map(({ dueInMs, expiresInMs }) => [dueInMs, expiresInMs]);
  assert.deepEqual(await timesOf("delayed"), [[7_170_000, undefined]]);
  assert.deepEqual(await timesOf("claimed"), [
    [undefined, 10_770_000],
    [undefined, 10_770_000],
  ]);
  assert.match(
    await type("queue q --jobs delayed"),
    /DUE IN ERROR VALUE\n\S+ 0 1h59m30s - "later"/u,
  );
  assert.match(
    await type("queue q --jobs claimed"),
    /ENDS IN .*\n\S+ 1 2h59m30s .*\n\S+ 1 2h59m30s /u,
  );
});

test("pages of any size show each job of a state once, in the order of one page", async () => {
  const queue = kv.queue("q", { maxDeliveries: 1 });
  for (let round = 0; round < 4; round += 1) {
    await queue.addMany(["dies", "overdue", "claimed", "without a receipt"]);
    await (await next(queue)).release();
    await next(kv.queue("q", { visibility: "1m" }));
    await next(kv.queue("q", { visibility: "1h" }));
    await kv.queue("q", { visibility: "1h" }).claim();
    await kv.advance(round % 2);
  }
  for (let round = 0; round < 4; round += 1) {
    await queue.add("new");
    await queue.addMany(["due", "due"], { delay: "30s" });
    await queue.add("delayed", { delayMs: 3_600_000 - (round % 2) });
    await kv.advance(20_000);
  }
  const counts = await queue.counts();
  assert.deepEqual([counts.waiting, counts.delayed, counts.claimed, counts.dead], [14, 6, 8, 4]);
  for (const state of JOB_STATES) {
    const all = (await queue.list(state)).map(({ id }) => id);
    assert.equal(new Set(all).size, counts[state], state);
    for (const limit of [1, 3]) {
      const ids: string[] = [];
      for (let place = ""; place !== "&cursor=undefined"; ) {
        const { jobs, cursor } = await ask(
          "GET",
          `jobs/q/list?state=${state}&limit=${limit}${place}`,
        );
        assert.notEqual(jobs.length, 0, state);
        ids.push(...jobs.map(({ id }: { id: string }) => id));
        place = `&cursor=${cursor}`;
      }
      assert.deepEqual(ids, all, state);
    }
  }
  for (const query of ["cursor=", "cursor=1-0", "cursor=0.0_0.0_0.0_0.0&after=1-0"])
    assert.equal((await ask("GET", `jobs/q/list?state=dead&${query}`)).status, 400, query);
});

test("a long list continues although the last job of its page is gone", async () => {
  const values = Array.from({ length: 250 }, (_, at) => at);
  await kv.queue("q").addMany(values, { delay: "1h" });
  const fetch: typeof kv.fetch = async (url, init) => {
    const answer = await kv.fetch(url, init);
    const { jobs } = Object(await answer.clone().json());
    await kv.queue("q").acknowledge(jobs.at(-1).id);
    return answer;
  };
  const client = new KvClient({ endpoints: "localhost:8001", fetch });
  const listed = await client.queue("q").list("delayed", { limit: Infinity });
  assert.deepEqual(
    listed.map(({ value }) => value),
    values,
  );
});

test("a promotion wakes a worker for a delayed job, and leaves other jobs as they are", async () => {
  const queue = kv.queue("q");
  const id = await queue.add("first", { delay: "1h" });
  await queue.add("second", { delay: "1h" });
  const promote = async (name = "q") => (await ask("POST", `jobs/${name}/promote?id=${id}`)).count;
  const waiting = queue.receive({ wait: "1m" });
  await kv.advance(1_000);
  assert.equal(await promote(), 1);
  const [job = assert.fail()] = await waiting;
  assert.deepEqual([job.id, job.deliveries], [id, 1]);
  assert.equal(await promote(), 0);
  await job.release({ delay: "1h" });
  assert.equal(await promote(), 1);
  assert.equal((await next(queue)).deliveries, 2);
  assert.equal((await only(queue, "delayed")).value, "second");
  assert.equal(await promote("absent"), 0);
  assert.deepEqual(await names(), ["q"]);
  assert.equal((await ask("POST", "jobs/q/promote")).status, 400);
});

describe("the list of queues", () => {
  test("has each queue of its database once, and no other key", async () => {
    for (const name of ["b", "a", "a:dead", "a:dead:dead", "c:dead", "gone", "replaced"])
      await kv.queue(name).add("job");
    await kv.database(2).queue("elsewhere").add("job");
    await ask("POST", "queues/%FF", "job");
    const stream = { type: "stream", groups: [{ name: "readers", lastId: "0-0" }] };
    assert.equal((await ask("POST", "collections/events", JSON.stringify(stream))).status, 200);
    await kv.delete("gone", { collections: true });
    await kv.delete("replaced", { collections: true });
    await kv.put("replaced", "value");
    assert.deepEqual(await names(), ["a", "a:dead:dead", "b", "c:dead", new Uint8Array([255])]);
    assert.deepEqual(await names("a:"), ["a:dead"]);
    assert.equal((await kv.queues())[0]?.dead, 1);
    assert.equal((await kv.database(2).queues())[0]?.key, "elsewhere");
    const page = await ask("GET", "queues?after=a&limit=2");
    assert.deepEqual([page.queues.at(-1).key, page.more], ["b", true]);
    await kv.queue("events").add("job");
    assert.deepEqual(await names("e"), ["events"]);
  });

  test("and of jobs has only what the token may read", async () => {
    for (const name of ["bank/a", "shop/a", "zoo/a"]) await kv.queue(name).add("job");
    await kv.admin.createToken({ name: "admin", admin: true });
    const roles = [
      { prefix: "shop/", may: ["read"] },
      { prefix: "zoo/", may: ["write"] },
    ] as const;
    const own = await kv.admin.createToken({ name: "shop", roles });
    await kv.admin.changeSettings({ tokensRequired: true });
    token = own.token;
    assert.deepEqual(await names(), ["shop/a"]);
    await assert.rejects(kv.queue("zoo/a").list("waiting"), { code: "FORBIDDEN" });
    const borrowed = kv.queue("shop/a", { deadLetter: "bank/a" });
    await assert.rejects(borrowed.list("dead"), { code: "FORBIDDEN" });
    await assert.rejects(borrowed.get("1-0"), { code: "FORBIDDEN" });
    assert.equal(await kv.queue("shop/a").get("1-0"), undefined);
  });
});

test("the command line lists queues and dead letters as text, and moves one back", async () => {
  const queue = kv.queue("q", { maxDeliveries: 1 });
  await queue.add({ to: "ann" });
  await (await next(queue)).release({ error: "red\x1b[31m" });
  const dead = await only(queue, "dead");
  assert.equal(
    await type("queue"),
    "0 QUEUE WAITING DELAYED CLAIMED DEAD LONGEST WAIT\nq 0 0 0 1 -\n",
  );
  const table = await type("queue q --jobs dead");
  assert.match(
    table,
    /^0 ID DELIVERIES ERROR VALUE\n\d+-1000000 1 red\\x1b\[31m \{"to":"ann"\}\n$/iu,
  );
  assert.deepEqual(JSON.parse((await type("queue q --jobs dead -o json")).slice(2)), dead);
  assert.match(await type(`queue q --id ${dead.id}`), /^2 .*--id needs --get or --redrive/u);
  assert.equal(await type(`queue q --redrive --id ${dead.id}`), "0 moved\t1\n");
});

test("empty deletes the jobs of all states, and keeps the queue and its dead letters", async () => {
  const queue = kv.queue("q", { maxDeliveries: 1 });
  assert.equal(await queue.empty(), 0);
  assert.deepEqual(await names(), []);
  for (const delayMs of [0, 0, 9]) await queue.addMany(Array(900).fill(1), { delayMs });
  await (await next(queue)).release();
  const held = await next(queue);
  assert.equal(await queue.empty(), 2_699);
  const counts = { waiting: 0, delayed: 0, claimed: 0, dead: 1, oldestMs: 0 };
  assert.deepEqual(await kv.queues(), [{ key: "q", ...counts }]);
  await assert.rejects(held.acknowledge(), { code: "CLAIM_LOST" });
  assert.equal(await kv.queue("q:dead").empty(), 1);
  await kv.put("value", "kept");
  await assert.rejects(kv.queue("value").empty(), { code: "WRONG_TYPE" });
});

test("empty ends although a producer is faster", async () => {
  const queue = kv.queue("q");
  for (const _ of [1, 2]) await queue.addMany(Array(1_000).fill("old"));
  const client = new KvClient({
    endpoints: kv.endpoints,
    fetch: async (url, init) => {
      if (url.includes("collections")) await queue.addMany(Array(1_000).fill("new"));
      return kv.fetch(url, init);
    },
  });
  await client.queue("q").empty();
  assert.equal((await next(queue)).value, "new");
  await client.close();
});

test("empty deletes the jobs that it found, however many come between its steps", async () => {
  const queue = kv.queue("q");
  for (const delayMs of [0, 9]) await queue.addMany(Array(900).fill("old"), { delayMs });
  const held = await next(queue);
  let steps = 0;
  const client = new KvClient({
    endpoints: kv.endpoints,
    fetch: async (url, init) => {
      if (String(init.body).includes("maxLength")) {
        steps += 1;
        for (const _ of Array(5)) await queue.addMany(Array(1_000).fill("new"));
      }
      return kv.fetch(url, init);
    },
    clock: { now: () => 0, after: () => () => {} },
  });
  assert.equal(await client.queue("q").empty(), 1_800);
  const counts = { waiting: 5_000 * steps, delayed: 0, claimed: 0, dead: 0, oldestMs: 0 };
  assert.deepEqual(await queue.counts(), counts);
  await assert.rejects(held.acknowledge(), { code: "CLAIM_LOST" });
  await client.close();
});

test("empty goes on if producers overtake a step that it had to repeat", async () => {
  const queue = kv.queue("q");
  await queue.addMany(["old", "old"]);
  let isReset = false;
  const client = new KvClient({
    endpoints: kv.endpoints,
    fetch: async (url, init) => {
      if (isReset || !String(init.body).includes("maxLength")) return kv.fetch(url, init);
      isReset = true;
      for (const _ of Array(5)) await queue.addMany(Array(1_000).fill("new"));
      throw new Error("the connection was reset");
    },
    timeoutMs: Number.POSITIVE_INFINITY,
  });
  assert.equal(await client.queue("q").empty(), 2);
  assert.equal((await queue.counts()).waiting, 5_000);
  await client.close();
});

test("a list fails instead of repeating its jobs if a page lacks its cursor", async () => {
  await kv.queue("q").addMany(Array(101).fill(1));
  const client = new KvClient({
    endpoints: kv.endpoints,
    fetch: async (url, init) => {
      const answer = await kv.fetch(url, init);
      return new Response((await answer.text()).replace('"cursor"', '"other"'), answer);
    },
  });
  await assert.rejects(client.queue("q").list("waiting", { limit: 200 }), {
    code: "UNEXPECTED_RESPONSE",
  });
  await client.close();
});

test("empty and redrive say not_applied only if they have changed no job", async () => {
  const queue = kv.queue("q");
  for (const name of ["q", "q", "q:dead"]) await kv.queue(name).addMany(Array(900).fill(1));
  const ids = (await queue.list("dead", { limit: 900 })).map(({ id }) => id).slice(-200);
  const calls: readonly (readonly [number, (queue: Queue) => Promise<number>])[] = [
    [2, (failing) => failing.empty()],
    [1, (failing) => failing.redrive()],
    [1, (failing) => failing.redrive({ ids })],
  ];
  for (const [firstChange, call] of calls) {
    for (const outcome of ["not_applied", "unknown"]) {
      let left = outcome === "unknown" ? firstChange : firstChange - 1;
      const client = new KvClient({
        endpoints: kv.endpoints,
        fetch: (url, init) => {
          const isRefused = /collections|redrive/u.test(url) && left-- <= 0;
          return kv.fetch(isRefused ? new URL("/v1/nowhere", url) : url, init);
        },
      });
      await assert.rejects(call(client.queue("q")), { code: "NO_SUCH_ROUTE", outcome });
      await client.close();
    }
  }
});

test("The command line runs a delayed job now, and empties a queue", async () => {
  const queue = kv.queue("q");
  const [id] = (await queue.addMany(["now", "later"], { delay: "1h" })) ?? [];
  assert.equal(await type(`queue q --promote --id ${id} --id 1-0`), "0 promoted\t1\n");
  assert.equal((await next(queue)).value, "now");
  assert.equal(await type(`queue q --promote --id ${id}`), "0 promoted\t0\n");
  for (const wrong of ["--id 1-0", "--jobs dead", "--redrive", "--dead-letter d"])
    assert.match(await type(`queue q --empty ${wrong}`), /^2 /u);
  assert.match(await type("queue --empty"), /^2 .*needs the name/u);
  assert.match(await type("queue q --promote"), /^2 .*needs --id/u);
  assert.equal(await type("queue q --empty -o json"), '0 {"deleted":2}\n');
});

test("The command line lists a queue that has only schedules, shows them and ends one", async () => {
  const next = () => new Date("2099-01-31T09:00Z");
  await kv.queue("q").schedule("red\u001b[31m", 1, { next });
  await kv.queue("q").schedule("over", 1, { next: () => null });
  assert.match(await type("queue"), /^q +0 +0 +0 +0 +-$/mu);
  assert.match(
    await type("queue q --schedules"),
    /^0 SCHEDULE +NEXT\nover +-\nred\\x1B\[31m +2099-01-31T09:00:00.000Z\n$/u,
  );
  assert.equal(
    await type("queue q --schedules -o json"),
    `0 {"name":"over"}\n{"name":"red\\u001b[31m","next":${next().getTime()}}\n`,
  );
  assert.equal(await type("queue q --unschedule over"), "0 ended\t1\n");
  assert.equal(await type("queue q --unschedule over -o json"), '0 {"ended":0}\n');
  for (const wrong of [
    "--schedules",
    "--unschedule s",
    "q --unschedule= --empty",
    "q --unschedule=",
  ])
    assert.match(await type(`queue ${wrong}`), /^2 /u);
  assert.equal((await kv.queue("q").schedules()).length, 1);
});

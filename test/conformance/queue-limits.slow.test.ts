/** Groups, limits and pauses through the client and HTTP, on the store in memory. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { DelayedError, type Queue } from "../../clients/index.ts";
import { OWN_REQUESTS_MAX } from "../../clients/transport/waits.ts";
import { LEVEL_12 } from "../../server/kv/testing/levels.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";
import { ObservedClient } from "./observed-client.ts";
import { storeAt } from "./served-level.ts";

let kv: MemoryKv;
let queue: Queue;
let token: string;
beforeEach(() => {
  token = "";
  kv = openKv(":memory:", { client: { token: () => token } });
  queue = kv.queue("q");
});
afterEach(() => kv.close());

async function ask(line: string, body?: string, headers: Record<string, string> = {}) {
  const [method = "", path] = line.split(" ");
  const response = await kv.fetch(`http://memory/v1/${path}`, {
    method,
    body: body ?? null,
    headers,
  });
  return { status: response.status, ...Object(await response.json()) };
}

async function lastIndex(): Promise<number> {
  const { lastLogIndex } = await kv.status();
  assert.ok(lastLogIndex > 0);
  return lastLogIndex;
}

const LONGEST = `${"ü".repeat(127)}/`;

const WAYS_TO_ADD: Readonly<Record<string, (group: string) => Promise<unknown>>> = {
  add: (group) => queue.add("x", { group }),
  "add with a delay": (group) => queue.add("x", { group, delay: "1s" }),
  "add with a date": (group) => queue.add("x", { group, at: 1 }),
  addMany: (group) => queue.addMany(["x"], { group }),
  addOnce: (group) => queue.addOnce("k", "x", { group, ttl: "1h" }),
  schedule: (group) => queue.schedule("s", "x", { group, every: "1m" }),
  enqueue: async (group) => kv.txn().enqueue("q", "x", { group }).commit(),
};

describe("groups", () => {
  for (const [way, add] of Object.entries(WAYS_TO_ADD)) {
    test(`${way} takes the longest name, and refuses bad ones`, async () => {
      for (const bad of ["", `${LONGEST}a`, "\ud800", 7, null])
        await assert.rejects(Reflect.apply(add, undefined, [bad]), {
          name: "InvalidArgumentError",
        });
      assert.deepEqual(await kv.queues(), []);
      await add(LONGEST);
      await kv.advance(60_000);
      for (const [job] of [await queue.list("waiting"), await queue.receive()])
        assert.deepEqual([job?.group, job?.value], [LONGEST, "x"]);
    });
  }

  test("the adds of one tick share a request, whatever their groups", async () => {
    const client = new ObservedClient();
    const paths: string[] = [];
    client.beforeAnswer = (url) => void paths.push(new URL(url).pathname);
    const own = client.kv.queue("q");
    await Promise.all([own.add(1, { group: "a" }), own.add(2, { group: "b" }), own.add(3)]);
    assert.deepEqual(paths, ["/v1/sessions", "/v1/txn"]);
    const jobs = (await own.list("waiting")).map(({ group, value }) => `${group} ${value}`);
    assert.deepEqual(new Set(jobs), new Set(["a 1", "b 2", "undefined 3"]));
    await client.kv.close();
  });

  test("the list has all groups in pages, each with its reason to wait", async () => {
    const names = Array.from({ length: 1_100 }, (_, at) => `g${1_000 + at}`);
    await Promise.all(names.map((group) => queue.add(1, { group })));
    await queue.setLimits({ rate: 1, per: "1s" }, { group: "g1001" });
    await queue.pause({ group: "g1001", for: "1m" });
    assert.deepEqual(
      (await queue.groups()).map(({ group }) => group),
      names,
    );
    const counts = { waiting: 1, delayed: 0, claimed: 0 };
    const held = { limitedBy: "pause", paused: true, resumesInMs: 60_000 };
    assert.deepEqual(await queue.groups({ after: "g1000", limit: 1 }), [
      { group: "g1001", ...counts, ...held, limits: { rate: 1, perMs: 1_000 } },
    ]);
  });

  test("a job without a receipt takes a slot until its id acknowledges it", async () => {
    await queue.setLimits({ eachGroup: { concurrency: 1 } });
    const [first = "", second = ""] = (await queue.addMany([1, 2], { group: "a" })) ?? [];
    assert.deepEqual([(await queue.claim())?.group, await queue.claim()], ["a", undefined]);
    assert.deepEqual([await queue.renew(first), await queue.renew(second)], [true, false]);
    assert.equal((await ask(`POST queues/q/ack?id=${first}`)).count, 1);
    assert.equal((await queue.claim())?.id, second);
  });

  test("an ordered group starts nothing while its first job is delayed", async () => {
    await queue.setLimits({ eachGroup: { ordered: true } });
    await queue.addMany([1, 2], { group: "a" });
    const seen: unknown[] = [];
    const handler = ({ value }: { value: unknown }): void => {
      if (seen.push(value) === 1) throw new DelayedError("1h");
    };
    await queue.work(handler, { concurrency: 5 });
    await kv.advance(3_599_000);
    const reasons = [(await queue.counts()).limitedBy, (await queue.groups())[0]?.limitedBy];
    assert.deepEqual([seen, reasons], [[1], ["groups", "order"]]);
    await kv.advance(1_000);
    assert.deepEqual(seen, [1, 1, 2]);
  });
});

describe("settings", () => {
  test("the limits that are read can be set again, and {} removes them", async () => {
    const limits = { concurrency: 5, eachGroup: { rate: 2, perMs: 1_500, ordered: true } };
    await queue.setLimits({ concurrency: 5, eachGroup: { rate: 2, per: "1.5s", ordered: true } });
    await queue.setLimits({ ordered: false }, { group: "a" });
    await queue.setLimits(await queue.limits());
    const read = () => Promise.all([queue.limits(), queue.limits({ group: "a" })]);
    assert.deepEqual(await read(), [limits, { ordered: false }]);
    await Promise.all([queue.setLimits({}), queue.setLimits({}, { group: "a" })]);
    assert.deepEqual(await read(), [{}, {}]);
    assert.deepEqual(await kv.queue("absent").limits(), {});
  });

  const BAD: readonly (readonly [line: string, body: string | undefined, message: RegExp])[] = [
    ["PUT jobs/q/limits", undefined, /To remove all, send \{\}/u],
    ["PUT jobs/q/limits", "[]", /must be a JSON object/u],
    ["PUT jobs/q/limits", '{"concurrency":0}', /concurrency is a whole number from 1 to/u],
    ["PUT jobs/q/limits", '{"rate":1.5,"per":"1s"}', /rate is a whole number/u],
    ["PUT jobs/q/limits", '{"rate":5}', /rate needs a window/u],
    ["PUT jobs/q/limits", '{"per":"1s"}', /per needs a rate/u],
    ["PUT jobs/q/limits", '{"rate":5,"per":1}', /per is a time such as/u],
    ["PUT jobs/q/limits", '{"rate":5,"per":"0s"}', /per(Ms)? is a/u],
    ["PUT jobs/q/limits", '{"max":5}', /unknown field, max/u],
    ["PUT jobs/q/limits", '{"ordered":true}', /Only groups are ordered/u],
    ["PUT jobs/q/limits", '{"eachGroup":2}', /eachGroup is an object/u],
    ["PUT jobs/q/limits", '{"eachGroup":{"rate":5}}', /eachGroup.rate needs a window/u],
    ["PUT jobs/q/limits", '{"eachGroup":{"rate":5,"per":"1s","perMs":1}}', /with perMs/u],
    ["PUT jobs/q/limits?group=a", '{"eachGroup":{}}', /Only a queue has eachGroup/u],
    ["PUT jobs/q/limits?group=a", '{"ordered":true,"concurrency":2}', /one job at a time/u],
    ["PUT jobs/q/limits?group=", "{}", /1 to 255 bytes/u],
    ["POST jobs/q/pause?group=%FF", undefined, /UTF-8/u],
    ["POST jobs/q/pause?for=30", undefined, /use forMs/u],
    ["POST jobs/q/cancel", undefined, /either id or group/u],
    ["POST jobs/q/cancel?id=1-1&group=a", undefined, /either id or group/u],
    ["POST jobs/q/cancel?id=1-1&continue", undefined, /only with group/u],
    [`POST queues/q?group=${"a".repeat(256)}`, "x", /1 to 255 bytes/u],
    ["POST txn", '{"then":[{"op":"enqueue","key":"q","value":"x","group":7}]}', /1 to 255 bytes/u],
    ["GET jobs/q/groups?cursor=a", undefined, /not a valid cursor/u],
  ];

  test("a bad request says what to write, and changes nothing", async () => {
    await queue.setLimits({ concurrency: 3 });
    const before = await lastIndex();
    for (const [line, body, message] of BAD) {
      const { status, error } = await ask(line, body);
      assert.equal(status, 400, `${line} ${body}`);
      assert.match(error.message, message, `${line} ${body}`);
    }
    for (const unclear of [{}, { group: undefined }, { ids: ["1-1"], group: "a" }])
      await assert.rejects(Reflect.apply(queue.cancel, queue, [unclear]), /either ids or a group/u);
    const lost = { group: undefined };
    for (const [call, message] of [
      [() => queue.setLimits({ concurrency: 9 }, lost), /^group is undefined/u],
      [() => queue.pause(lost), /^group is undefined/u],
      [() => queue.resume(lost), /^group is undefined/u],
      [() => queue.pause({ for: undefined }), /^for is undefined/u],
      [() => queue.pause({ forMs: undefined }), /^forMs is undefined/u],
      [() => queue.setLimits({ concurrency: undefined }), /^concurrency is undefined/u],
      [() => queue.setLimits({ eachGroup: undefined }), /^eachGroup is undefined/u],
      [() => queue.setLimits({ eachGroup: { ordered: undefined } }), /^ordered is undefined/u],
    ] as const) {
      await assert.rejects(call(), { code: "INVALID_ARGUMENT", message }, String(call));
    }
    for (const other of [[], new Map(), Promise.resolve({})]) {
      for (const limits of [other, { eachGroup: other }])
        await assert.rejects(Reflect.apply(queue.setLimits, queue, [limits]), /a plain object/u);
    }
    assert.equal(await lastIndex(), before);
  });

  const WRITES = [
    ["PUT jobs/q/limits", '{"concurrency":1}', {}],
    ["POST jobs/q/pause?group=a", undefined, {}],
    ["POST jobs/q/resume", undefined, {}],
    ["POST jobs/q/cancel?group=a", undefined, { count: 1, more: false }],
  ] as const;

  for (const [line, body, answer] of WRITES) {
    test(`${line} is executed once under an Idempotency-Key`, async () => {
      await queue.add(1, { group: "a" });
      const key = { "Idempotency-Key": "the-one-key-of-this-test" };
      assert.deepEqual(await ask(line, body, key), { status: 200, ...answer });
      await Promise.all([queue.setLimits({}), queue.resume({ group: "a" }), queue.pause()]);
      await queue.add(2, { group: "a" });
      const look = () => Promise.all([queue.limits(), queue.counts(), queue.groups()]);
      const before = await look();
      assert.deepEqual(await ask(line, body, key), { status: 200, ...answer });
      assert.deepEqual((await ask(`GET requests/${key["Idempotency-Key"]}`)).answer, answer);
      assert.deepEqual(await look(), before);
    });
  }

  const CALLS: Readonly<Record<string, (queue: Queue) => Promise<unknown>>> = {
    add: (own) => own.add(1, { group: "a" }),
    addMany: (own) => own.addMany([1], { group: "a" }),
    setLimits: (own) => own.setLimits({ concurrency: 1 }),
    pause: (own) => own.pause(),
    resume: (own) => own.resume({ group: "a" }),
    cancel: (own) => own.cancel({ group: "a" }),
    limits: (own) => own.limits(),
    groups: (own) => own.groups(),
  };

  for (const [may, allowed] of [
    [["add"], ["add", "addMany"]],
    [["read"], ["limits", "groups"]],
    [["read", "write"], Object.keys(CALLS)],
  ] as const) {
    test(`a token that may ${may.join(" and ")} makes only its calls`, async () => {
      await kv.admin.createToken({ name: "admin", admin: true });
      const own = await kv.admin.createToken({ name: "own", roles: [{ prefix: "q", may }] });
      await kv.admin.changeSettings({ tokensRequired: true });
      token = own.token;
      for (const [name, call] of Object.entries(CALLS)) {
        if (allowed.some((each) => each === name)) await call(queue);
        else await assert.rejects(call(queue), { code: "FORBIDDEN" }, name);
        await assert.rejects(call(kv.queue("other")), { code: "FORBIDDEN" }, name);
      }
    });
  }

  test("each call refuses a key of another type, and keeps to its database", async () => {
    await kv.put("q", "a value");
    for (const [name, call] of Object.entries(CALLS)) {
      await assert.rejects(call(queue), { code: "WRONG_TYPE" }, name);
      await call(kv.database(1).queue("q"));
    }
  });

  test("below feature level 13, the writes wait for the upgrade", async (context) => {
    const { http, kv: old } = await storeAt(context, LEVEL_12);
    const enqueue = '{"then":[{"op":"enqueue","key":"q","value":"x","group":"a"}]}';
    for (const [line, body = ""] of [
      ...WRITES,
      ["POST queues/q?group=a", "x"],
      ["POST txn", enqueue],
    ]) {
      const [method = "", path] = line.split(" ");
      assert.match(JSON.stringify(await http(method, `/v1/${path}`, body)), /upgrad/iu, line);
    }
    assert.deepEqual([await old.queues(), await old.queue("q").limits()], [[], {}]);
  });
});

/** Each keeps the waiting job of the group `a` from starting for 1,100 ms. */
const HOLDS: Readonly<
  Record<string, (queue: Queue, scope: { group?: string }) => Promise<unknown>>
> = {
  pause: (own, scope) => own.pause({ ...scope, forMs: 1_100 }),
  rate: async (own, scope) => {
    await own.setLimits({ rate: 1, perMs: 1_100 }, scope);
    await own.add("first", { group: "a" });
    await (await own.receive())[0]?.acknowledge();
  },
  "slot of a dead worker": async (own, scope) => {
    await own.setLimits({ concurrency: 1 }, scope);
    await own.add("first", { group: "a" });
    await ask("POST queues/q/claim?receipts&visibilityMs=1100");
  },
};

/** Each calls `onJob` when it may start a job. */
const WAITERS: Readonly<Record<string, (onJob: () => void) => unknown>> = {
  worker: (onJob) => queue.work(onJob),
  "worker among many": async (onJob) => {
    for (let at = 0; at <= OWN_REQUESTS_MAX; at += 1) await kv.queue(`idle/${at}`).work(() => {});
    for (const _ of [1, 2, 3]) await queue.work(onJob);
  },
  "waiting claim": (onJob) => void ask("POST queues/q/claim?receipts&wait=1m").then(onJob),
  "joined wait": (onJob) =>
    void ask("POST waits", '{"wait":"1m","waits":[{"queue":"q"}]}').then(onJob),
};

for (const [waiter, wait] of Object.entries(WAITERS)) {
  describe(`a ${waiter}`, () => {
    async function waiting(): Promise<() => boolean> {
      let hasJob = false;
      await queue.add("next", { group: "a" });
      const before = await lastIndex();
      await wait(() => {
        hasJob = true;
      });
      await kv.advance(1_099);
      assert.deepEqual([hasJob, await lastIndex()], [false, before]);
      return () => hasJob;
    }

    for (const [name, hold] of Object.entries(HOLDS)) {
      for (const group of [undefined, "a"]) {
        test(`it writes nothing until the ${name} of a ${group ? "group" : "queue"} ends`, async () => {
          await hold(queue, group === undefined ? {} : { group });
          const hasJob = await waiting();
          await kv.advance(2);
          assert.ok(hasJob());
        });
      }
    }

    for (const change of ["resume", "new limit", "acknowledgement", "cancelled job's release"]) {
      test(`a ${change} wakes it at once`, async () => {
        await queue.setLimits({ concurrency: 1 });
        const id = (await queue.add("first", { group: "b" })) ?? "";
        if (change === "resume") await queue.pause();
        const [first] = await queue.receive();
        const hasJob = await waiting();
        if (change === "resume") await queue.resume();
        if (change === "new limit") await queue.setLimits({ concurrency: 2 });
        if (change === "acknowledgement") await first?.acknowledge();
        if (change === "cancelled job's release") {
          await queue.cancel({ ids: [id] });
          await kv.advance(0);
          assert.ok(!hasJob());
          await assert.rejects(async () => first?.release(), { code: "CLAIM_LOST" });
        }
        await kv.advance(0);
        assert.ok(hasJob());
      });
    }
  });
}

test("many workers use all slots and no more, and hold no job that they do not run", async () => {
  await queue.setLimits({ concurrency: 30, eachGroup: { concurrency: 4 } });
  await Promise.all(
    Array.from({ length: 200 }, (_, at) => queue.add(at, { group: `g${at % 10}` })),
  );
  const running: (() => void)[] = [];
  const handler = () => new Promise<void>((resolve) => running.push(resolve));
  for (let at = 0; at < 40; at += 1) await queue.work(handler);
  for (let left = 200; left > 0; ) {
    await kv.advance(0);
    const groups = await queue.groups();
    const slots = groups.reduce((sum, each) => sum + Math.min(4, each.waiting + each.claimed), 0);
    const expected = Math.min(30, slots);
    assert.deepEqual([running.length, (await queue.counts()).claimed], [expected, expected]);
    assert.ok(groups.every(({ claimed }) => claimed <= 4));
    left -= running.length;
    for (const finish of running.splice(0)) finish();
  }
});

/** Runs the programs of docs/recipes.md and docs/queues.md as two processes on one machine. */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, test } from "node:test";
import { promisify } from "node:util";
import {
  clientOf,
  everybodyReady,
  PATIENCE_MS,
  ROOT,
  serverScript,
  startCluster,
  until,
} from "../support/cluster-process.ts";
import { LIBRARIES, skipWithout } from "../support/redis/libraries.ts";
import { pageOf, withoutTypes } from "../support/snippets.ts";

const { block, untyped } = pageOf("docs/recipes.md");
const queues = pageOf("docs/queues.md");
const cluster = await startCluster({ nodes: 1 });
await everybodyReady(cluster);
const kv = clientOf(cluster);

const withEndpoints = (text: string): string =>
  text.replace(/(?<=endpoints: )\[.*\]/u, JSON.stringify(cluster.endpoints));

/** What the recipes leave to the reader. `hold` lasts until the test sends a message. */
const GIVEN = `
  import { once } from "node:events";
  process.on("disconnect", () => process.exit());
  const tell = (kind, value) => process.send({ kind, value });
  const { prototype: socket } = (await import("node:net")).Socket;
  const { write } = socket;
  socket.write = function (data, ...rest) {
    if (String(data).includes("/v1/locks/")) tell("asks");
    return write.call(this, data, ...rest);
  };
  ${withEndpoints(block("new KvClient("))}
  const hold = (value, signal) => {
    tell("holds", value);
    return once(process, "message", { signal }).catch(() => signal.throwIfAborted());
  };
  const makeDump = async (signal) => hold((await kv.get("backup/last")) !== undefined, signal);
  const scheduleOnce = async (term) => {
    await hold(term.token, term.signal);
    throw new Error("the leader has failed");
  };
  const console = { log: (value) => tell("log", value), warn: (error) => tell("warn", String(error)) };
  const id = process.argv[1], token = id, user = "ann", address = "mail.example", cents = 25;
  // Only the recipe may keep its process running.
  process.channel.unref();
  process.on("newListener", (name) => name === "SIGTERM" && setImmediate(tell, "listens"));`;

/** The common beginning has the client already. */
const WORKER = queues.block("mails.work(").replace(/^import .*\n\nconst kv = .*\n/u, "");
const HOURLY = queues.block('.schedule("hourly"');

interface Message {
  readonly child: ChildProcess;
  readonly kind: string;
  readonly value: unknown;
}

const children: ChildProcess[] = [];
afterEach(() => {
  for (const child of children.splice(0)) child.kill("SIGKILL");
});
after(async () => {
  await kv.close();
  await cluster.endAll("SIGKILL");
  cluster.dispose();
});

function eventually(what: string, holds: () => boolean | Promise<boolean>): Promise<unknown> {
  return until({ what, limitMs: PATIENCE_MS }, async () => (await holds()) || undefined);
}

/** Starts two processes, each of which runs these programs in turn. */
function runTwice(programs: readonly string[], ids = ["1", "2"]) {
  const text = withoutTypes([GIVEN, ...programs, 'tell("done");'].join("\n"));
  const messages: Message[] = [];
  const pair = ids.map((id) => {
    const args = ["--input-type=module", "-e", text, id];
    const child = spawn(process.execPath, args, {
      cwd: ROOT,
      stdio: ["ignore", "ignore", "inherit", "ipc"],
    });
    return child.on("message", (message) => messages.push({ ...Object(message), child }));
  });
  children.push(...pair);
  const told = (kind: string) => messages.filter((message) => message.kind === kind);
  const both = (kind: string) =>
    eventually(
      `both say "${kind}"`,
      () => new Set(told(kind).map(({ child }) => child)).size === 2,
    );
  return { told, both, pair };
}

/** Lets the first holder go once both have asked. Returns what the two saw as holders. */
async function takeTurns(words: string): Promise<readonly unknown[]> {
  const { told, both } = runTwice([block(words)]);
  await both("asks");
  await eventually("one holds the lock", () => told("holds").length > 0);
  told("holds")[0]?.child.send("go");
  await both("holds");
  return told("holds").map(({ value }) => value);
}

async function isEmpty(queue: string): Promise<boolean> {
  return (await kv.elements(queue))?.length === 0;
}

test("Two commands under a lock run one after the other", async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "raft-kv-recipes-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  const script = "#!/bin/sh\necho in >>log; sleep 0.3; echo out >>log\n";
  writeFileSync(join(cwd, "backup.sh"), script, { mode: 0o755 });
  const [, ...words] = block("raft-kv lock").trim().split(" ");
  const args = [serverScript(), ...words.toSpliced(1, 0, "-e", cluster.endpoints.join())];
  await Promise.all([1, 2].map(() => promisify(execFile)(process.execPath, args, { cwd })));
  assert.equal(readFileSync(join(cwd, "log"), "utf8"), "in\nout\nin\nout\n");
});

test("The second holder of a lock sees the write of the first", async () => {
  assert.deepEqual(await takeTurns('kv.lock("backup"'), [false, true]);
});

test("Two workers lead in different terms", async () => {
  const [first, second] = await takeTurns("scheduleOnce");
  assert.ok(Number(first) < Number(second), `the tokens are ${first} and ${second}`);
});

test("Two workers do each job once", async () => {
  const { told, both } = runTwice([WORKER]);
  await both("done");
  const sent = () => told("log").filter(({ value }) => value === "sent to ann").length;
  await eventually("the jobs are done", () => sent() >= 2 && isEmpty("mails"));
  assert.equal(sent(), 2);
});

/** Runs a recipe in two processes, and returns the value that `expression` has in each. */
async function valuesOf(words: string, expression: string): Promise<readonly unknown[]> {
  const { told, both } = runTwice([block(words), `tell("value", ${expression});`]);
  await both("value");
  return told("value").map(({ value }) => value);
}

test("Two processes together get exactly the rate limit, and then say when to retry", async () => {
  const calls = `await Promise.all(Array.from({ length: 80 }, async () => {
    const { status, headers } = await app.request("/", { headers: { "x-real-ip": "ann" } });
    return [status, headers.get("ratelimit-remaining"), headers.get("retry-after")].join();
  }))`;
  const answers = (await valuesOf("rateLimit", calls)).flat().map(String);
  assert.deepEqual(
    new Set(answers.filter((answer) => answer.startsWith("200"))),
    new Set(Array.from({ length: 100 }, (_, remaining) => `200,${remaining},`)),
  );
  assert.equal(answers.filter((answer) => /^429,0,(?:60|[1-5]\d)$/u.test(answer)).length, 60);
});

test("Two processes each get the result of their job, after its progress", async () => {
  // The job cannot end before the watch has shown some progress.
  const render = `const render = (page) => page === 2 && once(process, "message");
    process.channel.ref();`;
  const programs = [render, block("exportPages"), 'tell("value", await exportPages(id, 2));'];
  const { told, both, pair } = runTwice(programs);
  await both("log");
  assert.deepEqual(
    told("log").map(({ value }) => value),
    [0.5, 0.5],
  );
  for (const child of pair) child.send("go");
  await both("value");
  const files = told("value").map(({ value }) => Object(value).file);
  assert.deepEqual(new Set(files), new Set(["1.pdf", "2.pdf"]));
});

test("The parts of two processes give one merge each, also if a part is a dead letter", async () => {
  const render = `import { UnrecoverableError } from "raft-kv/client";
    const render = async (part) => part === 7 ? Promise.reject(new UnrecoverableError("bad")) : part;`;
  await runTwice([render, block("function split("), "await split(id, 50);"]).both("done");
  await eventually("all parts are done", async () => (await kv.count("left/")) === 0);
  const merges = (await kv.queue("merges").list("waiting")).map(({ value }) => Object(value).id);
  assert.deepEqual([merges.length, new Set(merges)], [2, new Set(["1", "2"])]);
  assert.equal(await kv.count("results/"), 100);
  assert.deepEqual((await kv.get("results/1/7"))?.value, { error: "bad" });
});

test("A relay delays the job of a busy receiver, and gives up that of a missing one", async () => {
  const hooks = kv.queue("hooks");
  await hooks.addMany([429, 410, 204].map((status) => ({ url: status })));
  const relay = queues.block("retry-after").replace("await fetch(", "await receive(");
  const receive = `const receive = async (status) =>
    new Response(null, { status, headers: { "retry-after": "3600" } });`;
  runTwice([receive, relay]);
  await eventually("the jobs are decided", async () => {
    const { waiting, claimed } = await hooks.counts();
    return waiting + claimed === 0;
  });
  const [delayed, dead] = await Promise.all([hooks.list("delayed"), hooks.list("dead")]);
  assert.deepEqual(
    delayed.map(({ value, deliveries, dueInMs = 0 }) => [value, deliveries, dueInMs > 3_000_000]),
    [[{ url: 429 }, 0, true]],
  );
  assert.deepEqual(
    dead.map(({ value, failure }) => [value, failure?.error]),
    [[{ url: 410 }, "gone"]],
  );
});

test("A relay keeps the job of a redirect, and obeys a Retry-After that is a date", async (t) => {
  const inAnHour = new Date(Date.now() + 3_600_000).toUTCString();
  const headers = { location: "/200", "retry-after": inAnHour };
  const receiver = createServer(({ url = "" }, response) => {
    response.writeHead(Number(url.slice(1)), headers).end();
  }).listen(0, "127.0.0.1");
  t.after(() => receiver.close().closeAllConnections());
  await once(receiver, "listening");
  const origin = `http://127.0.0.1:${Object(receiver.address()).port}`;
  const moved = kv.queue("moved");
  await moved.addMany([301, 302, 303, 429].map((status) => ({ url: `${origin}/${status}` })));
  const options = '"moved", { maxDeliveries: 1 }';
  runTwice([queues.block("retry-after").replace(/"hooks", \{.*?\}/u, options)]);
  await eventually("the jobs are decided", async () => {
    const { waiting, claimed } = await moved.counts();
    return waiting + claimed === 0;
  });
  const [delayed, dead] = await Promise.all([moved.list("delayed"), moved.list("dead")]);
  assert.deepEqual(
    delayed.map(({ dueInMs = 0 }) => dueInMs > 3_000_000),
    [true],
  );
  assert.deepEqual(
    new Set(dead.map(({ failure }) => /status (\d+)/u.exec(failure?.error ?? "")?.[1])),
    new Set(["301", "302", "303"]),
  );
});

const SPANS = block("@opentelemetry/api");
const skip = skipWithout("@opentelemetry/sdk-trace-node");

test("Each call becomes a span below the span of its caller", { skip }, async () => {
  const { resolve } = createRequire(join(LIBRARIES, "package.json"));
  const sdk = `import sdk from "${resolve("@opentelemetry/sdk-trace-node")}";
    const exporter = new sdk.InMemorySpanExporter();
    new sdk.NodeTracerProvider({ spanProcessors: [new sdk.SimpleSpanProcessor(exporter)] }).register();`;
  const recipe = SPANS.replace("@opentelemetry/api", resolve("@opentelemetry/api"));
  // More requests than a client sends at once, and their adds share a request.
  const requests = `const queue = kv.queue("traced");
    await Promise.all(Array.from({ length: 60 }, (_, at) => tracer.startActiveSpan("request", async (span) => {
      await queue.add(at);
      await kv.get("traced/key");
      await kv.put("traced/key", "v", { lease: { id: 999 } }).catch(() => undefined);
      span.end();
    })));
    const all = exporter.getFinishedSpans();
    const below = (parent) => all.filter((span) => span.parentSpanContext?.spanId === parent.spanContext().spanId);
    const shown = ({ name, status, attributes }) =>
      [name, status.code, attributes["error.type"], attributes["db.namespace"],
        "http://" + attributes["server.address"] + ":" + attributes["server.port"],
        attributes["raft_kv.tries"] > 0].join();
    tell("value", [all.length, ...all.filter(({ name }) => name === "request").map((span) => below(span).map(shown))]);`;
  const { told, both } = runTwice([sdk, recipe, requests]);
  await both("value");
  const calls = ["queue.add,0,", "get,0,", "put,2,NO_SUCH_LEASE"];
  const spans = calls.map((call) => `${call},0,${cluster.urlOf(1)},true`);
  for (const { value } of told("value")) assert.deepEqual(value, [240, ...Array(60).fill(spans)]);
});

test("One of two processes gets a seat, which does not expire once it is confirmed", async () => {
  const steps = '[await holdSeat("7", id), await confirmSeat("7", id)].join()';
  const results = new Set(await valuesOf("holdSeat", steps));
  assert.deepEqual(results, new Set(["false,false", "true,true"]));
  const seat = (await kv.get("seats/7")) ?? assert.fail("the seat is taken");
  assert.equal(seat.ttlMs, undefined);
  assert.equal((await kv.queue("tickets").counts()).waiting, 1);
});

test("An order that both processes place is billed once", async () => {
  const programs = ['.enqueue("billing"', '("billing").work('].map(queues.block);
  await runTwice(programs, ["17", "17"]).both("done");
  await eventually("the job is done", () => isEmpty("billing"));
  assert.equal((await kv.get("revenue"))?.value, "25");
});

test("Two processes add one job for a missed hour", async () => {
  const hourMs = 3_600_000;
  const next = (Math.floor(Date.now() / hourMs) - 1) * hourMs;
  await kv.put("reports:schedule/hourly", JSON.stringify({ after: next - hourMs, next }));
  await runTwice([HOURLY]).both("done");
  const hours = async () =>
    (await kv.queue("reports").list("waiting")).map(({ value }) => Object(value).hour);
  await eventually("a job is added", async () => (await hours()).length > 0);
  assert.deepEqual(
    (await hours()).filter((hour) => hour <= next),
    [next],
  );
});

test("Two watchers each see both services", async () => {
  runTwice([block("kv.lease(")]);
  const { told } = runTwice([block('prefix: "services/mail/"')]);
  const watchersOf = (key: string) =>
    new Set(
      told("log").flatMap(({ child, value }) =>
        JSON.stringify(value).includes(key) ? [child] : [],
      ),
    );
  for (const key of ["services/mail/1", "services/mail/2"])
    await eventually(`both see ${key}`, () => watchersOf(key).size === 2);
});

test("The sessions of two processes both have an expiry", async () => {
  await runTwice([block("session/")]).both("done");
  const { items } = await kv.list({ prefix: "session/" });
  assert.deepEqual(
    items.map(({ ttlMs = 0 }) => ttlMs > 0),
    [true, true],
  );
});

const LONG_RUNNING = [
  ["a lock", block('kv.lock("backup"'), "holds"],
  ["a leader", block("scheduleOnce"), "holds"],
  ["a worker with retries", WORKER, "log"],
  ["a worker with a transaction", queues.block('("billing").work('), "done"],
  ["a schedule", HOURLY, "done"],
  ["a lease", block("kv.lease("), "listens"],
  ["a watch", block('prefix: "services/mail/"'), "log"],
] as const;

for (const [name, program, sign] of LONG_RUNNING) {
  test(`The program for ${name} exits with 0 after SIGTERM`, async () => {
    const { told, both, pair } = runTwice([program]);
    await both("listens");
    await eventually(`one says "${sign}"`, () => told(sign).length > 0);
    const signal = AbortSignal.timeout(PATIENCE_MS);
    const exits = pair.map((child) => once(child, "exit", { signal }));
    for (const child of pair) child.kill("SIGTERM");
    for (const exit of await Promise.all(exits)) assert.deepEqual(exit, [0, null]);
    assert.deepEqual(told("warn"), []);
  });
}

test("Every program of docs/recipes.md has been run", () => {
  assert.deepEqual(untyped(), []);
});

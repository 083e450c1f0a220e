/**
 * Runs docs/index.md as a user would, with a watch in a terminal and one in a browser. It also runs
 * the commands on the pages for users of Redis.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { REDIS_PORTS_ABOVE, SENTINEL_PORTS_ABOVE } from "../../../server/node/dev/dev-options.ts";
import { openBrowser, skip as skipsBrowser } from "../support/browser.ts";
import { PATIENCE_MS, ROOT, until, withCluster } from "../support/cluster-process.ts";
import { type Newcomer, newcomer, START, skip } from "../support/newcomer.ts";
import { pageOf, snippetsOf } from "../support/snippets.ts";

const skipsRedis =
  spawnSync("redis-cli", ["--version"]).status === 0 ? skip : "needs redis-cli (redis-tools)";

/** Starts a command that keeps running, as the page says. Returns its output. */
function leave(text: string, { directory }: Newcomer): { printed: string; end(): void } {
  const env = { ...process.env, CURL_HOME: directory };
  const process_ = spawn("sh", ["-c", `exec ${text}`], {
    cwd: ROOT,
    env,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const left = { printed: "", end: () => void process_.kill("SIGKILL") };
  process_.stdout.on("data", (chunk: Buffer) => {
    left.printed += chunk.toString();
  });
  return left;
}

async function sees(seen: { readonly printed: string }, value: string): Promise<void> {
  await until({ what: `the watch shows ${value}`, limitMs: PATIENCE_MS }, async () => {
    return seen.printed.includes(`"value":"${value}"`) || undefined;
  });
}

test("whoever types docs/index.md sees the first changes in a terminal and in a browser", {
  skip: skip === false ? skipsBrowser : skip,
}, async (context) => {
  const { block } = pageOf("docs/index.md");
  const start = block("npm start");
  const write = block("'hello'");
  const watch = block("curl -N");
  const inBrowser = block("EventSource");
  const breaks = block("dev kill");
  assert.equal(start, `${START}\n`);
  const person = await newcomer(context);
  assert.match(await person.type("sh", "-c", person.moved(write)), /\}\nhello\n$/u);

  const terminal = leave(person.moved(watch), person);
  context.after(() => terminal.end());
  const browser = await openBrowser();
  context.after(() => browser.close());
  const page = await browser.newPage();
  const console = { printed: "" };
  page.on("console", (message) => {
    console.printed += message.text();
  });
  await page.goto(person.moved("http://127.0.0.1:8001/"));
  await page.evaluate(person.moved(inBrowser));
  await until({ what: "both watches are open", limitMs: PATIENCE_MS }, async () => {
    await person.type("sh", "-c", person.moved(write));
    return (terminal.printed !== "" && console.printed !== "") || undefined;
  });
  await sees(terminal, "hello");
  await sees(console, "hello");

  await person.type("sh", "-c", `set -e\n${person.moved(breaks)}`);
  await sees(terminal, "still here");
  await sees(console, "still here");
  assert.match(await person.type("./raft-kv", "status"), /leader/u);
});

/** Returns the port that `raft-kv dev` gives a node at this distance from its HTTP port. */
function portOf(person: Newcomer, id: number, above: number): number {
  return Number(person.moved(`:800${id}`).slice(1)) + above;
}

/** Returns a text from a document with the HTTP, Redis and Sentinel ports of this cluster. */
function withOwnPorts(text: string, person: Newcomer): string {
  return person.moved(
    text.replaceAll(/\b(6379|2639)(\d)\b/gu, (_, kind, id) => {
      const above = kind === "6379" ? REDIS_PORTS_ABOVE : SENTINEL_PORTS_ABOVE;
      return String(portOf(person, Number(id), above));
    }),
  );
}

test("the commands of docs/redis.md have the effects that the page describes", {
  skip: skipsRedis,
}, async (context) => {
  const person = await newcomer(context);
  const { block, untyped } = pageOf("docs/redis.md");
  const type = (text: string): Promise<string> =>
    person.type("sh", "-ec", withOwnPorts(text, person));
  // The load test is shortened, because it would take a minute on a busy machine.
  assert.match(await type(block("greeting").replace("-n 100000", "-n 1000")), /^OK\nhello\n/u);
  assert.equal(await type(block("eval")), "5\n");
  assert.equal(await type(block("/v1/redis")), '{"result":7}\n');
  assert.deepEqual(
    untyped(),
    [block("token create")],
    "protocol-pages.e2e.test.ts runs this block",
  );
});

test("the program of docs/redis-libraries.md counts on when the page's commands kill its node", {
  skip: skipsRedis,
}, async (context) => {
  const person = await newcomer(context);
  const { block, inline } = pageOf("docs/redis-libraries.md");
  const file = join(person.directory, "counter.mjs");
  writeFileSync(file, withOwnPorts(block("ioredis"), person));
  symlinkSync(join(ROOT, "node_modules"), join(person.directory, "node_modules"));
  const program = leave(`'${process.execPath}' '${file}'`, person);
  context.after(() => program.end());
  const lines = (): readonly { readonly count: number; readonly port: number }[] =>
    Array.from(program.printed.matchAll(/^(\d+) at port (\d+)\n/gmu), ([, count, port]) => ({
      count: Number(count),
      port: Number(port),
    }));
  await until({ what: "the program counts", limitMs: PATIENCE_MS }, () => lines()[1]);

  // The ports of this cluster do not end in the numbers of their nodes.
  const [first, second] = [1, 2].map((id) => portOf(person, id, REDIS_PORTS_ABOVE));
  const id = `port == ${first} ? 1 : port == ${second} ? 2 : 3`;
  const kill = withOwnPorts(block("dev kill"), person).replace("port % 10", id);
  const said = await person.type("sh", "-ec", `${kill}echo "killed $node at $port"`);
  const [, node, killed] = /^killed (\w+) at (\d+)$/mu.exec(said) ?? assert.fail(said);
  assert.ok(
    lines().some(({ port }) => port === Number(killed)),
    program.printed,
  );
  const before = lines().length;
  await until({ what: "the program counts at another port", limitMs: PATIENCE_MS }, () =>
    lines()
      .slice(before)
      .find(({ port }) => port !== Number(killed)),
  );
  const counts = lines().map(({ count }) => count);
  assert.ok(
    counts.every((count, at) => count > (counts[at - 1] ?? 0)),
    program.printed,
  );
  await person.type("sh", "-ec", `node=${node}\n${inline("dev start")}`);
});

test(
  "the lines of docs/redis-queues.md pass a job through a list and a stream",
  {
    skip: skipsRedis,
  },
  () =>
    withCluster({ nodes: 3 }, async (cluster) => {
      const [list = "", stream = ""] = snippetsOf("docs/redis-queues.md")
        .filter(({ language }) => language === "sh")
        .map(({ text }) =>
          text.replaceAll(
            /-p 6379(\d)/gu,
            (_, id) => `-u redis://${cluster.node(Number(id)).redis}`,
          ),
        )
        .map((text) =>
          execFileSync("sh", ["-ec", text], { encoding: "utf8", timeout: PATIENCE_MS }),
        );
      assert.equal(list, "1\nsend mail 7\n1\n");
      assert.match(stream, /^OK\nevents\n\d+-0\nkind\nmail\nto\nann\n1\n0-0\n+$/u);
    }),
);

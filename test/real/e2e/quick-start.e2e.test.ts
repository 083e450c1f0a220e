/**
 * Runs docs/index.md as a user would, with a watch in a terminal and one in a browser. It also runs
 * the commands on the pages for users of Redis.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { test } from "node:test";
import { openBrowser, skip as skipsBrowser } from "../support/browser.ts";
import { PATIENCE_MS, ROOT, until, withCluster } from "../support/cluster-process.ts";
import { type Newcomer, newcomer, START, skip } from "../support/newcomer.ts";
import { snippetsOf } from "../support/snippets.ts";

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
  const blocks = snippetsOf("docs/index.md");
  assert.deepEqual(
    blocks.map(({ language }) => language),
    ["sh", "sh", "sh", "js", "sh"],
  );
  const [start = "", write = "", watch = "", inBrowser = "", breaks = ""] = blocks.map(
    ({ text }) => text,
  );
  assert.equal(start, `${START}\n`);
  const person = await newcomer(context);
  assert.match(await person.type("sh", "-c", person.moved(write)), /"value":"hello"/u);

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

test("the lines for redis-cli and redis-benchmark work as they stand in the documents", {
  skip: skipsRedis,
}, async (context) => {
  const person = await newcomer(context);
  const [, client = ""] = /:(\d+)/u.exec(person.moved(":8001")) ?? [];
  const [, second = ""] = /:(\d+)/u.exec(person.moved(":8002")) ?? [];
  const settings = await person.type("sh", "-c", `./${snippetsOf("docs/redis.md")[0]?.text}`);
  assert.match(settings, /^clock=wall\noutages=redis$/mu);
  for (const page of ["docs/coming-from.md", "docs/redis.md"]) {
    const lines = snippetsOf(page).find(({ text }) => text.startsWith("redis-cli"))?.text ?? "";
    assert.match(lines, /^redis-cli -p 63791 /u, page);
    const text = lines
      .replaceAll("63791", String(Number(client) + 200))
      .replaceAll("63792", String(Number(second) + 200))
      // The load test is shortened, because it would take a minute on a busy machine.
      .replaceAll("-n 100000", "-n 1000");
    const printed = await person.type("sh", "-c", `set -e\n${text}`);
    assert.match(printed, /^OK\n/u, page);
    if (text.includes("get greeting")) assert.match(printed, /^OK\nhello\n/u);
  }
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
      assert.match(stream, /^OK\n(\d+-0)\njobs\n\1\nkind\nmail\nto\nann\n0\n0-0\n+$/u);
    }),
);

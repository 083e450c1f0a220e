/** docs/client-reference.md covers the whole client, except for the queues' own reference. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as Check from "../../clients/encoding/arguments.ts";
import * as client from "../../clients/index.ts";
import { methodsOf } from "../../clients/testing/methods.ts";
import { defaultRetryPolicy } from "../../clients/transport/retry.ts";
import { ROOT } from "./planted/source-tree.ts";

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const PAGE = read("docs/client-reference.md").replaceAll(/^```.*?^```/gmsu, "");
const CODE = PAGE.match(/`[^`]+`/gu)?.join("") ?? "";
const OF_QUEUES =
  /^(?:QUEUE|ENQUEUE|ADD|RENEW|SCHEDULE|RELEASE|CLAIM|RECEIVE|WORK|STOP|GROUP|PAUSE|CANCEL)/u;

test("The page names each method, and none that does not exist", () => {
  const methods = methodsOf(new client.KvClient({ endpoints: "127.0.0.1:8001" }));
  const named = CODE.match(/(?<=`)(?:kv|txn|collection|counter)\.[\w.]+(?=\()/gu);
  assert.deepEqual(new Set(named), new Set(methods.keys()));
});

test("The page has a row for each error, with its code", () => {
  const ofHandlers = ["DelayedError", "UnrecoverableError"];
  for (const name of ofHandlers) assert.ok(read("docs/queues-reference.md").includes(name), name);
  const classes = Object.keys(client).filter(
    (name) => /(?<!KvClient)Error$/u.test(name) && !ofHandlers.includes(name),
  );
  const rows = [...PAGE.matchAll(/^\| `(\w+Error)` \|[^|]*`(\w+)` \|/gmu)];
  assert.deepEqual(new Set(rows.map(([, name]) => name)), new Set(classes));
  for (const [, name = "", code] of rows.filter(([, name]) => name !== "RefusedError")) {
    assert.equal(new (Reflect.get(client, name))("", {}, {}).code, code);
  }
});

test("The page names each option, and the defaults of retries", () => {
  const options = Object.entries(Check)
    .filter(([name]) => !OF_QUEUES.test(name))
    .flatMap(([, check]) => ("rules" in check ? [...check.rules.keys()] : []));
  assert.ok(options.includes("session"));
  const isNamed = (name: string): boolean =>
    new RegExp(`(?:\`|\`retry\\.|\\{[\\w, ]* )${name}[\`:, ]`, "u").test(CODE) ||
    name === "retry" ||
    (name.endsWith("Ms") && isNamed(name.slice(0, -2)));
  assert.deepEqual(
    options.filter((name) => !isNamed(name)),
    [],
  );
  const { tryTimeoutMs, delayMsMin, delayMsMax } = defaultRetryPolicy;
  assert.ok(PAGE.includes(`tryTimeoutMs\` | ${tryTimeoutMs} |`));
  assert.ok(PAGE.includes(`delayMsMax\` | ${delayMsMin}, ${delayMsMax} |`));
});

test("The main methods have an example that calls them", () => {
  const examples =
    read("clients/kv-client.ts")
      .match(/@example.*?\*\//gsu)
      ?.join("") ?? "";
  const main = "get put putJson delete update updateJson collection queue txn entries lock watch";
  for (const name of main.split(" ")) assert.match(examples, new RegExp(`kv\\.${name}[(<]`, "u"));
});

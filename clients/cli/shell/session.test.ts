import assert from "node:assert/strict";
import { test } from "node:test";
import { commandLine } from "../../testing/command-line.ts";
import { EXIT } from "../context.ts";

test("lines from a pipe run one after another, with one session for all", async () => {
  const { run, cluster } = commandLine();
  const lines = "put a 1\n# a remark\n\nput 'b c' \"it's\"\nget a -o json\nexit\nput a 2\n";
  const [code, output, complaints] = await run("shell", lines);
  assert.deepEqual([code, complaints], [EXIT.ok, ""]);
  assert.match(output, /^revision 1\nrevision 2\n\{"key":"a","value":"1",/u);
  assert.deepEqual(cluster.applied, ["PUT a 1", "PUT b c it's"]);
  assert.equal(cluster.sessions.size, 0);
});

test("what is absent is an answer; what cannot be done ends the rest", async () => {
  const { run, cluster } = commandLine();
  const [code, , complaints] = await run("shell", "get a\nput a 1\nget a b\nput a 2\n");
  assert.equal(code, EXIT.usage);
  assert.match(complaints, /^no such key: a\nraft-kv: too many arguments/u);
  assert.deepEqual(cluster.applied, ["PUT a 1"]);
  assert.equal((await run("shell", "get nothing"))[0], EXIT.absent);
  assert.equal((await run("shell", "put a -"))[0], EXIT.usage);
  assert.equal((await run("shell", "shell"))[0], EXIT.usage);
  assert.equal((await run("shell", "get 'a"))[0], EXIT.usage);
});

test("a transaction is typed line by line and sent as one", async () => {
  const { run, cluster } = commandLine();
  const sent: unknown[] = [];
  cluster.fault = ({ path, body }) => {
    if (!path.startsWith("/v1/txn")) return undefined;
    sent.push(JSON.parse(String(body)));
    return { status: 200, body: { succeeded: true, revision: 1, results: [] } };
  };
  const lines = [
    "begin",
    "if a exists",
    "if b = 'x y'",
    "if c revision 7",
    "if d >= 10",
    "if d < 007",
    "put a 1",
    'put j {"n":1e400}',
    "add n -2",
    "else",
    "get a",
    "del \\xFF",
    "commit",
  ];
  const [code] = await run("shell", lines.join("\n"));
  assert.equal(code, EXIT.ok);
  assert.deepEqual(sent, [
    {
      compare: [
        { key: "a", target: "exists", value: true },
        { key: "b", target: "value", op: "=", value: "x y" },
        { key: "c", target: "revision", value: 7 },
        { key: "d", target: "value", op: ">=", value: 10 },
        { key: "d", target: "value", op: "<", value: "007" },
      ],
      then: [
        { op: "put", key: "a", value: "1" },
        { op: "put", key: "j", value: { n: Number.POSITIVE_INFINITY } },
        { op: "add", key: "n", by: -2 },
      ],
      else: [
        { op: "get", key: "a" },
        { op: "delete", key: "/w==", keyEncoding: "base64" },
      ],
    },
  ]);
});

test("a wrong line of a transaction is refused, and nothing is sent", async () => {
  for (const line of [
    "if a",
    "if a ~ b",
    "put a",
    "add n x",
    "list",
    "get a b",
    "put a {x",
    "put a 1\nelse\nif b exists\nput a 2",
    "put a 1\ncommit --db 1",
    "commit",
  ]) {
    const { run, cluster } = commandLine();
    assert.equal((await run("shell", `begin\n${line}\ncommit\n`))[0], EXIT.usage, line);
    assert.deepEqual(cluster.seen, []);
  }
  const { run, cluster } = commandLine();
  assert.equal((await run("shell", "begin\nput a 1\ncancel\nput b 2"))[0], EXIT.ok);
  assert.deepEqual(cluster.applied, ["PUT b 2"]);
});

test("who types txn alone is told how a transaction is typed here", async () => {
  const { run, cluster } = commandLine();
  const [code, , complaints] = await run("shell", "txn");
  assert.equal(code, EXIT.usage);
  assert.match(complaints, /`begin` begins a transaction/u);
  assert.deepEqual(cluster.seen, []);
});

test("help says by example what can be typed, and all about one command", async () => {
  const { run } = commandLine();
  const [, general] = await run("shell", "help");
  assert.match(general, /^ {2}put color blue +write a value$/mu);
  assert.match((await run("shell", "help put"))[1], /^Usage: raft-kv put KEY VALUE/u);
  assert.match((await run("shell", "begin\nhelp"))[1], /if KEY = VALUE/u);
});

test("a transaction takes no options at its beginning", async () => {
  const { run, cluster } = commandLine();
  assert.equal((await run("shell", "begin --db 1\ndel a\ncommit\n"))[0], EXIT.usage);
  assert.deepEqual(cluster.seen, []);
});

test("a pipe that ends within a transaction fails, since its writes were not made", async () => {
  for (const lines of ["begin\nput a 1\n", "begin\nput a 1\nexit\n"]) {
    const { run, cluster } = commandLine();
    const [code, , complaints] = await run("shell", lines);
    assert.equal(code, EXIT.usage);
    assert.match(complaints, /commit/u);
    assert.deepEqual(cluster.seen, []);
  }
});

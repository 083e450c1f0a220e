import assert from "node:assert/strict";
import { test } from "node:test";
import { broken, Collected, commandLine, STATUS } from "../testing/command-line.ts";
import { FakeClock } from "../testing/fake-clock.ts";
import { failure } from "../testing/fake-cluster.ts";
import { COMMANDS } from "./commands.ts";
import { EXIT } from "./context.ts";
import { statusTable } from "./format.ts";

test("put, get and del work together", async () => {
  const { run, cluster } = commandLine();
  assert.deepEqual(await run("put greeting hello"), [EXIT.ok, "revision 1\n", ""]);
  assert.deepEqual(await run("del greeting"), [EXIT.ok, "deleted, revision 2\n", ""]);
  assert.deepEqual(await run("del greeting"), [EXIT.absent, "", "no such key: greeting\n"]);
  assert.deepEqual(await run("get greeting"), [EXIT.absent, "", "no such key: greeting\n"]);
  assert.equal(cluster.sessions.size, 0, "each command closes its session");
});

test("a value from standard input is written as it is", async () => {
  const { run, cluster } = commandLine();
  await run("put a -", "two\nlines\n");
  await run("put b -- -5");
  assert.deepEqual(
    [cluster.records.get("a")?.value, cluster.records.get("b")?.value],
    ["two\nlines\n", "-5"],
  );
});

test("lock takes no option of its program, and no program for its name", async () => {
  const { run, cluster } = commandLine();
  for (const line of ["lock L prog --ttl 1h", "lock L git checkout -- file", "lock -- sh job.sh"]) {
    const [code, , said] = await run(line);
    assert.equal(code, EXIT.usage, line);
    assert.match(said, /lock NAME -- PROGRAM/u);
  }
  assert.deepEqual(cluster.seen, []);
});

test("get prints text with a newline, and bytes exactly when asked", async () => {
  const { run, cluster } = commandLine();
  cluster.fault = () => ({ status: 200, body: "hello" });
  assert.deepEqual(await run("get a"), [EXIT.ok, "hello\n", ""]);
  assert.deepEqual(await run("get a --raw"), [EXIT.ok, "hello", ""]);
});

test("-o json prints what a script can read", async () => {
  const { run } = commandLine({ env: { RAFT_KV_OUTPUT: "json" } });
  const numbers = { revision: 1, createRevision: 1, version: 1 };
  const [, written] = await run("put a one");
  assert.deepEqual(JSON.parse(written), { key: "a", ...numbers });
  const [, record] = await run("get a");
  assert.deepEqual(JSON.parse(record), { key: "a", value: "one", type: "text", ...numbers });
  const [code, failed] = await run("put a two --if-absent");
  assert.equal(code, EXIT.absent);
  assert.equal(JSON.parse(failed).current.value, "one");
});

test("a condition that does not hold says what is there", async () => {
  const { run } = commandLine();
  await run("put a one");
  assert.deepEqual(await run("put a two --if-absent"), [
    EXIT.absent,
    "",
    "condition failed: the key is at revision 1\n",
  ]);
  assert.deepEqual(await run("del b --if-exists"), [
    EXIT.absent,
    "",
    "condition failed: the key is absent\n",
  ]);
});

test("an answer without its record is not said to come from a later write", async () => {
  const { run, cluster } = commandLine();
  const { body } = failure("CONDITION_FAILED");
  const refused = { status: 412, body: { ...Object(body), omitted: "current" } };
  cluster.fault = ({ method }) => (method === "PUT" ? refused : undefined);
  assert.deepEqual(await run("put a two --if-absent"), [
    EXIT.absent,
    "",
    "condition failed: the current record is missing from the answer\n",
  ]);
});

test("list prints one pair per line and stops at the limit", async () => {
  const { run, cluster } = commandLine();
  const items = [
    { key: "a\tb", value: "x\ny\\", type: "text", ...NUMBERS },
    { key: "j", value: { n: 1 }, type: "json", ...NUMBERS },
    { key: "/w==", keyEncoding: "base64", value: "AP8=", type: "binary", ...NUMBERS },
  ];
  cluster.fault = () => ({ status: 200, body: { items, revision: 1 } });
  const lines = ["a\\x09b\tx\\x0Ay\\\n", 'j\t{"n":1}\n', "\\xFF\t\\x00\\xFF\n"];
  assert.deepEqual(await run("list"), [EXIT.ok, lines.join(""), ""]);
  assert.deepEqual(await run("list a --limit 2 --keys"), [EXIT.ok, "a\\x09b\nj\n", ""]);
  assert.match(cluster.seen.at(-1)?.path ?? "", /^\/v1\/kv\?keys=true&prefix=a&limit=2/);
  const [, json] = await run("list -o json");
  assert.deepEqual(
    json
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line)),
    items,
  );
});

test("status asks every endpoint and fails when no leader is known", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n1:8001,n2:8002" } });
  cluster.fault = ({ endpoint }) =>
    endpoint.endsWith("n1:8001") ? { status: 200, body: STATUS } : "refused";
  const [code, output, complaints] = await run("status");
  assert.equal(code, EXIT.ok);
  assert.match(output, /http:\/\/n1:8001 +1 +leader +7 +127\.0\.0\.1:8001 +42 +50 +61s\n/);
  assert.match(output, /http:\/\/n2:8002 +- +unreachable\n/);
  assert.match(complaints, /n2:8002: no node is running there/);
  cluster.fault = () => "refused";
  assert.equal((await run("status"))[0], EXIT.notApplied);
});

test("status shows a member that was added but has not started", () => {
  const member = (id: number) => {
    const addresses = { peerAddress: `n${id}:9001`, clientAddress: `n${id}:8001` };
    return { id, role: "voter", ...addresses } as const;
  };
  const follower = (id: number, active: boolean) =>
    ({ id, state: "probe", matchIndex: 0, nextIndex: 1, active }) as const;
  const status = {
    ...STATUS,
    members: [1, 2, 3, 4].map(member),
    progress: [follower(2, false), follower(3, true), follower(4, false)],
  };
  const reports = [
    { endpoint: "http://n1:8001", status },
    { endpoint: "http://n2:8001", error: "no node is running there" },
  ];
  const [, , , added = "", end] = statusTable(reports).split("\n");
  assert.match(added, /^n4:8001 +4 +unreachable$/u);
  assert.equal(end, "", "member 3 runs, and was not asked; member 2 has a line already");
});

test("status says why a node has no leader", async () => {
  const { run, cluster } = commandLine();
  const { body } = failure("NO_LEADER");
  const message = "This node lost its disk. Run raft-kv member replace.";
  const error = { ...Object(body).error, message };
  const lost = { ...STATUS, leaderId: null, leader: null };
  cluster.fault = ({ path }) =>
    path === "/readyz" ? { status: 503, body: { error } } : { status: 200, body: lost };
  const [code, , complaints] = await run("status -e 127.0.0.1:8001");
  assert.deepEqual([code, complaints], [EXIT.notApplied, `http://127.0.0.1:8001: ${message}\n`]);
});

test("status says what an upgrade waits for, and how it is finished", () => {
  const line = (waitsFor: readonly number[]): string | undefined => {
    const status = { ...STATUS, upgrade: { level: 3, next: 4, waitsFor } };
    return statusTable([{ endpoint: "n1:8001", status }]).split("\n")[2];
  };
  const begun = "an upgrade is not finished, so the nodes can still return to the older version";
  assert.equal(line([2, 3]), `${begun}; nodes 2, 3 must run the newer version first`);
  assert.equal(line([]), `${begun}; finish it with raft-kv upgrade finish`);
});

test("exit codes tell not done from unknown", async () => {
  const { run, cluster } = commandLine();
  cluster.fault = () => "refused";
  assert.equal((await run("put a 1"))[0], EXIT.notApplied);
  cluster.fault = ({ method }) => (method === "PUT" ? failure("INTERNAL") : undefined);
  const [code, , complaints] = await run("put a 1");
  assert.equal(code, EXIT.unknown);
  const unknown = "It is not known whether this was done. Check before you repeat it.";
  assert.equal(complaints, `raft-kv: refused with INTERNAL\n${unknown}\n`);
  cluster.fault = () => failure("BAD_KEY");
  assert.equal((await run("get a"))[0], EXIT.notApplied);
});

test("with -o json, what was not done is JSON, too, and says what became of it", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_OUTPUT: "json" } });
  const complained = async (line: string) => JSON.parse((await run(line))[2]).error;
  assert.deepEqual(await complained("get a"), {
    code: "NOT_FOUND",
    message: "no such key: a",
    outcome: "not_applied",
  });
  assert.equal((await complained("put a 1 --if-exists")).code, "CONDITION_FAILED");
  assert.equal((await complained("get a b")).code, "INVALID_ARGUMENT");
  cluster.fault = ({ method }) => (method === "PUT" ? failure("INTERNAL") : undefined);
  const { code, outcome, advice } = await complained("put a 1");
  assert.deepEqual([code, outcome], ["INTERNAL", "unknown"]);
  assert.match(advice[0], /not known whether/);
});

test("a wrong command line is refused before anything is sent", async () => {
  const { run, cluster } = commandLine();
  const wrong = [
    "nonsense",
    "get",
    "get a b",
    "get a --limit 3",
    "get a --unknown",
    "put a",
    "put a b --if-absent --if-exists",
    "put a b --if-revision x",
    "put a {broken --json",
    "list --limit -1",
    "get a -o yaml",
    "get a --timeout soon",
    "get a -e ftp://x",
  ];
  for (const line of wrong) {
    const [code, output, complaints] = await run(line);
    assert.deepEqual([code, output], [EXIT.usage, ""], line);
    assert.match(complaints, /^raft-kv: /, line);
  }
  assert.match((await run("put a"))[2], /an argument is missing; usage: raft-kv put KEY VALUE/);
  assert.equal(cluster.seen.length, 0);
});

test("every command explains itself", async () => {
  const { run } = commandLine();
  for (const name of Object.keys(COMMANDS)) {
    const [code, output] = await run(`${name} --help`);
    assert.equal(code, EXIT.ok);
    assert.match(output, new RegExp(`^Usage: raft-kv ${name}`));
    assert.match(output, /Exit codes:/);
    for (const line of output.split("\n")) assert.ok(line.length <= 100, line);
  }
  assert.equal((await run("server"))[0], EXIT.usage);
});

test("a key that is typed as list shows it is the same key", async () => {
  const { run, cluster } = commandLine();
  const items = [{ key: "/2E=", keyEncoding: "base64", value: "", type: "text", ...NUMBERS }];
  cluster.fault = () => ({ status: 200, body: { items, revision: 1 } });
  const [, shownKey] = await run("list --keys");
  assert.equal(shownKey, "\\xFFa\n");
  cluster.fault = () => failure("NOT_FOUND");
  assert.equal((await run(`get ${shownKey.trim()}`))[2], "no such key: \\xFFa\n");
  assert.match(cluster.seen.at(-2)?.path ?? "", /^\/v1\/kv\/%FFa\?/u);
});

test("what is not UTF-8 on the command line is refused, never written as something else", async () => {
  const { run, cluster } = commandLine();
  const mangled = Buffer.from([0xff, 0xfe]).toString("utf8");
  for (const line of [
    `put ${mangled} v`,
    `put k ${mangled}`,
    `del ${mangled}`,
    `list ${mangled}`,
  ]) {
    const [code, , complaints] = await run(line);
    assert.equal(code, EXIT.usage, line);
    assert.match(complaints, /is not UTF-8; /u);
  }
  assert.equal(cluster.seen.length, 0);
});

test("a JSON value is printed as it was stored", async () => {
  const { run, cluster } = commandLine();
  const stored = '{"n":12345678901234567890, "e":1e400,\n"z":-0,"a":1,"a":"}\\"\u0085"}';
  const numbers = '"revision":1,"createRevision":1,"version":1';
  const record = (key: string, value: string) =>
    `{"key":"${key}","value":${value},"type":"json",${numbers}}`;
  const text = `{"items":[${record("a", stored)},${record("b", '"\\u0061"')}],"revision":1}`;
  cluster.fault = () => ({ status: 200, body: text });
  const safe = '{"n":12345678901234567890, "e":1e400, "z":-0,"a":1,"a":"}\\"\\u0085"}';
  assert.deepEqual(await run("list"), [EXIT.ok, `a\t${safe}\nb\t"\\u0061"\n`, ""]);
  const lines = `${record("a", safe)}\n${record("b", '"\\u0061"')}\n`;
  assert.deepEqual(await run("list -o json"), [EXIT.ok, lines, ""]);
  cluster.fault = () => ({ status: 200, body: record("a", stored) });
  assert.deepEqual(await run("get a -o json"), [EXIT.ok, `${record("a", safe)}\n`, ""]);
});

test("a terminal obeys nothing that somebody has stored, and a pipe gets the bytes", async () => {
  const stored = "\u001b[2Jone\ttwo\r\nthree\u009b31m \u202Eeerht";
  const get = async (stdout: Collected, line: string) => {
    const { run, cluster } = commandLine({ stdout });
    cluster.fault = () => ({ status: 200, body: stored });
    await run(line);
    return stdout.text;
  };
  const safe = "\\x1B[2Jone\ttwo\r\nthree\\xC2\\x9B31m \\xE2\\x80\\xAEeerht\n";
  assert.equal(await get(new Collected({ isTTY: true }), "get a"), safe);
  assert.equal(await get(new Collected({ isTTY: true }), "get a --raw"), stored);
  assert.equal(await get(new Collected(), "get a"), `${stored}\n`);
});

test("what a server says is no command for the terminal either", async () => {
  const { run, cluster } = commandLine();
  const { body } = failure("BAD_KEY");
  const message = "\u001b]0;owned\u0007";
  const error = { ...Object(body).error, message };
  cluster.fault = () => ({ status: 400, body: { error } });
  assert.equal((await run("get a"))[2], "raft-kv: \\x1B]0;owned\\x07\n");
});

test("an answer that cannot be written is neither an absent key nor a failed write", async () => {
  const stdout = broken("ENOSPC");
  const { run, cluster } = commandLine({ stdout });
  for (const line of ["put a 1", "get a", "list --keys", "status", "put a 2 --if-absent -o json"]) {
    cluster.fault = ({ path }) => {
      if (path.startsWith("/v1/status")) return { status: 200, body: STATUS };
      return path.startsWith("/v1/kv?") ? { status: 200, body: ONE_PAGE } : undefined;
    };
    const [code, , complaints] = await run(line);
    assert.equal(code, EXIT.output, line);
    const message = "raft-kv: cannot write the output: ENOSPC: write";
    const error = { message, code: "OUTPUT_FAILED", outcome: "unknown" };
    const isJson = line.endsWith("-o json");
    assert.equal(complaints, `${isJson ? JSON.stringify({ error }) : message}\n`, line);
  }
  assert.deepEqual(cluster.applied, ["PUT a 1"]);
});

test("A list ends without an error if its reader stops early", async () => {
  const { run, cluster } = commandLine({ stdout: broken("EPIPE") });
  // Long lines fill the buffer for the first write within a few pages.
  const items = ONE_PAGE.items.map((item) => ({ ...item, key: "k".repeat(1_000) }));
  cluster.fault = () => ({ status: 200, body: { ...ONE_PAGE, items, cursor: "more" } });
  assert.deepEqual(await run("list"), [EXIT.ok, "", ""]);
});

test("complaints that cannot be written leave the exit code as it is", async () => {
  const { run } = commandLine({ stderr: broken("ENOSPC") });
  assert.equal((await run("get a"))[0], EXIT.absent);
  assert.equal((await run("get a b"))[0], EXIT.usage);
});

test("a value that cannot be read, or that no node would take, is not sent", async () => {
  const unreadable: AsyncIterable<string> = {
    [Symbol.asyncIterator]: () => ({ next: () => Promise.reject(new Error("EISDIR: read")) }),
  };
  const endless = (async function* () {
    for (;;) yield new Uint8Array(1024 * 1024);
  })();
  for (const [stdin, complaint] of [
    [unreadable, "raft-kv: cannot read standard input: EISDIR: read\n"],
    [endless, "raft-kv: standard input is larger than the largest possible value\n"],
  ] as const) {
    const { run, cluster } = commandLine({ stdin });
    assert.deepEqual(await run("put a -"), [EXIT.usage, "", complaint]);
    assert.equal(cluster.seen.length, 0);
  }
});

test("in a container with a node, status asks only the default ports that are open", async () => {
  const asked = async (ports: readonly number[]) => {
    const env = { RAFT_KV_ENDPOINTS: "" };
    const { run, cluster } = commandLine({ env, containerPorts: () => ports });
    cluster.fault = () => failure("BAD_REQUEST");
    await run("status");
    return new Set(cluster.seen.map(({ endpoint }) => new URL(endpoint).port));
  };
  assert.deepEqual(await asked([6379, 8001]), new Set(["8001"]));
  assert.deepEqual(await asked([6379]), new Set(["8001", "8002", "8003"]));
});

test("every command asks whom it is told to, then the cluster that runs here", async () => {
  const devEndpoints = () => ["127.0.0.1:7001"];
  const asked = async (line: string, env: Readonly<Record<string, string>>) => {
    const { run, cluster } = commandLine({ env, devEndpoints });
    cluster.fault = () => failure("BAD_REQUEST");
    await run(line);
    return new Set(cluster.seen.map(({ endpoint }) => endpoint));
  };
  const named = { RAFT_KV_ENDPOINTS: "n1:8001", RAFT_KV_OUTPUT: "", RAFT_KV_TIMEOUT_MS: "" };
  for (const line of ["get a", "put a b", "del a", "list", "status"]) {
    assert.deepEqual(await asked(`${line} -e n2:8002`, named), new Set(["http://n2:8002"]));
    assert.deepEqual(await asked(line, named), new Set(["http://n1:8001"]));
    assert.deepEqual(await asked(line, {}), new Set(["http://127.0.0.1:7001"]));
  }
});

test("the status table lines up", () => {
  const [head = "", row = ""] = statusTable([{ endpoint: "http://n1:8001", error: "x" }]).split(
    "\n",
  );
  assert.equal(head.indexOf("ROLE"), row.indexOf("unreachable"));
});

const NUMBERS = { revision: 1, createRevision: 1, version: 1 };
const ONE_PAGE = { items: [{ key: "a", value: "1", type: "text", ...NUMBERS }], revision: 1 };

test("txn prints the answer as it came, and says by its code whether the conditions held", async () => {
  const { run, cluster } = commandLine();
  const bodies: unknown[] = [];
  let succeeded = true;
  cluster.fault = ({ path, body }) => {
    if (!path.startsWith("/v1/txn")) return undefined;
    bodies.push(body);
    const answer = `{"succeeded":${succeeded},"revision":1,"results":[{"value":12345678901234567890}]}\n`;
    return { status: 200, body: answer };
  };
  const json = '{"then":[{"op":"get","key":"a"}]}';
  const [code, output] = await run("txn", json);
  assert.deepEqual([code, output.includes("12345678901234567890")], [EXIT.ok, true]);
  succeeded = false;
  assert.equal((await run(`txn ${json}`))[0], EXIT.absent);
  assert.deepEqual(bodies, [json, json]);
  assert.equal((await run("txn {"))[0], EXIT.usage);
});

test("del --prefix deletes all that begins so, never everything by mistake", async () => {
  const { run, cluster } = commandLine();
  cluster.fault = ({ method, path }) => {
    if (method !== "DELETE" || !path.startsWith("/v1/kv?prefix=a%2F")) return undefined;
    return { status: 200, body: { deleted: 3, revision: 4, more: false } };
  };
  assert.deepEqual(await run("del a/ --prefix"), [EXIT.ok, "3 deleted, revision 4\n", ""]);
  assert.equal((await run("del  --prefix"))[0], EXIT.usage);
});

test("the past on the command line: a revision, a history, a count, and the last keys first", async () => {
  const { run, cluster } = commandLine();
  const queries: string[] = [];
  const body = {
    versions: [
      { key: "a", type: "deleted", cause: "expired", revision: 4, time: 0 },
      { key: "a", type: "json", value: 12, revision: 3, createRevision: 3, version: 1 },
    ],
    count: 2,
    items: [],
    revision: 9,
  };
  cluster.fault = ({ path }) => {
    queries.push(path.replace("&forward=false", ""));
    return { status: 200, body };
  };
  const text = "4\t1970-01-01T00:00:00.000Z\t(expired)\n3\t-\t12\n";
  assert.deepEqual(await run("get a --history"), [EXIT.ok, text, ""]);
  const [, json] = await run("get a --history --revision 5 -o json");
  assert.deepEqual(
    json
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line)),
    body.versions,
  );
  assert.deepEqual(await run("list a --count"), [EXIT.ok, "2\n", ""]);
  assert.deepEqual(await run("list --reverse --keys --revision 5"), [EXIT.ok, "", ""]);
  assert.deepEqual(queries, [
    "/v1/kv/a?history=true",
    "/v1/kv/a?history=true&revision=5",
    "/v1/kv?count=true&prefix=a",
    // What lists lack is counted, too.
    "/v1/kv?count=true&prefix=a&limit=1",
    "/v1/kv?keys=true&prefix=&reverse=true&limit=1000&revision=5",
    "/v1/kv?count=true&prefix=&limit=1&revision=5",
  ]);
});

test("watch prints changes as they happen, JSON values as they were stored", async () => {
  const { run, cluster } = commandLine();
  const put = (key: string, value: string, valueType: string) =>
    `{"type":"put","cause":"write","key":"${key}","value":${value},"valueType":"${valueType}",` +
    '"createRevision":1,"version":1}';
  const expired = '{"type":"delete","cause":"expired","key":"gone"}';
  const changes = [put("a", "1e400", "json"), put("b", '"two"', "text"), expired].join();
  const data = `{"revision":7,"time":0,"changes":[${changes}]}`;
  const body = `:\n\nid: 7\nevent: change\ndata: ${data}\n\n`;
  cluster.fault = ({ method }) => (method === "GET" ? { status: 200, body } : undefined);
  const lines = "7\ta\t1e400\n7\tb\ttwo\n7\tgone\t(expired)\n";
  assert.deepEqual(await run("watch --limit 3"), [EXIT.ok, lines, ""]);
  const [, json] = await run("watch a --key --limit 1 -o json");
  assert.match(json, /^\{"revision":7,"changes":\[\{"key":"a","value":1e400,/u);
  assert.equal(cluster.seen.at(-1)?.path, "/v1/watch?key=a&from=0");
});

test("a watch continues after --timeout, which limits each request", async () => {
  const clock = new FakeClock();
  const { run, cluster } = commandLine({}, { clock });
  let revision = 0;
  cluster.fault = ({ method }) => {
    if (method !== "GET") return undefined;
    revision += 1;
    const change = { type: "put", cause: "write", key: "a", value: "1", valueType: "text" };
    const changes = [{ ...change, createRevision: 1, version: revision }];
    const data = JSON.stringify({ revision, time: 0, changes });
    return { status: 200, body: `id: ${revision}\nevent: change\ndata: ${data}\n\n` };
  };
  const startMs = clock.now();
  const [code, output] = await run("watch --timeout 1ms --limit 3");
  assert.deepEqual([code, output], [EXIT.ok, "1\ta\t1\n2\ta\t1\n3\ta\t1\n"]);
  assert.ok(clock.now() - startMs > 1, "more time has passed");
  assert.match((await run("watch --help"))[1], /--timeout does not end it/u);
});

test("the help of lock has its options before the program, which has its own", async () => {
  const [, text] = await commandLine().run("lock --help");
  assert.match(text, /^Usage: raft-kv lock NAME \[options\] -- PROGRAM\.\.\.$/mu);
});

test("a time that is stored needs a unit, and a time to wait does not", async () => {
  const { run, cluster } = commandLine();
  const why = "raft-kv: --ttl needs a unit: write 3000s for seconds, or 3000ms\n";
  for (const line of ["put a 1 TTL", "lock a TTL -- true", "token create a --admin TTL"]) {
    assert.deepEqual(await run(line.replace("TTL", "--ttl 3000")), [EXIT.usage, "", why]);
  }
  assert.equal((await run("put a 1 --ttl 30 -o json"))[0], EXIT.usage);
  assert.equal(cluster.seen.length, 0);
  const asked = () => /ttlMs=(\d+)/u.exec(cluster.seen.at(-2)?.path ?? "")?.[1];
  for (const [typed, ms] of Object.entries({ "30ms": "30", "30s": "30000", "1h": "3600000" })) {
    const [code, output, said] = await run(`put a 1 --ttl ${typed} --timeout 3000`);
    assert.deepEqual([code, asked(), said], [EXIT.ok, ms, ""], output);
  }
  for (const line of ["put a 1 --ttl soon", "lock a --wait 5w -- true", "get a --timeout 5x"]) {
    assert.equal((await run(line))[0], EXIT.usage, line);
  }
  assert.match((await run("put a 1 --ttl soon"))[2], /ttl is a time such as 30s, 5m or 1h/u);
});

test("lock outlives a cluster that goes away, and says so when there never was one", async () => {
  const ports = { clock: new FakeClock() };
  const { run, cluster } = commandLine({}, ports);
  cluster.fault = () => "refused";
  assert.equal((await run("lock a -- true"))[0], EXIT.notApplied);
  assert.ok(ports.clock.now() < 10_000);
  const backMs = ports.clock.now() + 60_000;
  let isHeld = true;
  cluster.fault = () => {
    if (ports.clock.now() >= backMs) return { status: 200, body: { token: 7 } };
    if (!isHeld) return "refused";
    isHeld = false;
    return failure("LOCK_HELD");
  };
  const [code, , said] = await run("lock a -- true");
  assert.equal(code, EXIT.ok);
  assert.match(said, /^no node listens at .*; trying again\n$/u);
});

test("an import of an empty file says that there were no keys", async () => {
  // The client loads this when it is used first, and virtual time does not wait for files.
  await import("../import/import-lines.ts");
  const { run } = commandLine();
  for (const stdin of ["", "\n", "key,value\n", '{"header":{"revision":3}}\n']) {
    assert.deepEqual(await run("import", stdin), [0, "", "no keys were found in the input\n"]);
    const [code, output, said] = await run("import --dry-run", stdin);
    assert.deepEqual([code, output], [0, ""]);
    assert.equal(said, "no keys were found in the input; nothing was written\n");
  }
});

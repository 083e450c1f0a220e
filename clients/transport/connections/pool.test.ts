/** Tests the client's own connections on real sockets, with a server that a test scripts. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { CLUSTER_HEADER } from "../../contract.ts";
import { KvClient } from "../../kv-client.ts";
import type { KvClientOptions } from "../../options.ts";
import { Cancellation } from "../cancellation.ts";
import { sharedSend } from "./pool.ts";
import { nodeRuntime } from "./runtime.ts";

const skip = nodeRuntime() === undefined && "needs process.getBuiltinModule";
const HEAD = `HTTP/1.1 200 OK\r\n${CLUSTER_HEADER}: c\r\n`;
const WRITTEN = '{"key":"k","revision":1,"createRevision":1,"version":1}';
const ANSWER = `${HEAD}content-length: ${WRITTEN.length}\r\n\r\n${WRITTEN}`;

type Script = (socket: Socket) => unknown;

/** The client has no session, so a lost attempt shows as an error. Each call is a request. */
async function serve(context: TestContext, script: Script, options: Partial<KvClientOptions> = {}) {
  const sockets: Socket[] = [];
  const requests: string[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on("error", () => socket.destroy());
    socket.on("data", (data) => {
      requests.push(data.toString());
      script(socket);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const endpoints = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const kv = new KvClient({ endpoints, session: false, batch: false, ...options });
  return { kv, server, sockets, requests, endpoints };
}

const answer: Script = (socket) => socket.write(ANSWER);

test("Calls share a connection without the global fetch, unless they get a fetch", {
  skip,
}, async (t) => {
  const { mock } = t.mock.method(globalThis, "fetch");
  const { kv, sockets, requests, endpoints } = await serve(t, answer, { token: "secret\n" });
  await kv.put("k", "größe");
  await kv.database(1).put("k", "v");
  assert.deepEqual([sockets.length, mock.callCount()], [1, 0]);
  assert.match(requests[0] ?? "", /Bearer secret\r\ncontent-length: 7\r\n\r\ngröße$/u);
  assert.match(requests[1] ?? "", /^PUT \S+db=1 /u);
  await new KvClient({ endpoints, session: false, fetch }).put("k", "v");
  assert.equal(mock.callCount(), 1);
});

const IDLE_ENDS: Readonly<Record<string, Script>> = {
  closed: (socket) => socket.destroy(),
  reset: (socket) => socket.resetAndDestroy(),
  "answered with 408": (socket) => socket.write("HTTP/1.1 408\r\ncontent-length: 0\r\n\r\n"),
};

for (const [how, end] of Object.entries(IDLE_ENDS)) {
  test(`An idle connection that was just ${how} costs no error`, { skip }, async (t) => {
    const { kv, sockets, requests } = await serve(t, answer);
    await Promise.all([kv.put("k", "v"), kv.put("k", "v")]);
    for (const socket of sockets) end(socket);
    await kv.put("k", "v");
    assert.equal(requests.length, 3);
  });
}

const LAST_ANSWERS: Readonly<Record<string, Script>> = {
  "asks for the close": (socket) =>
    socket.write(ANSWER.replace("\r\n", "\r\nConnection: Close\r\n")),
  "allows no idle time": (socket) =>
    socket.write(ANSWER.replace("\r\n", "\r\nKeep-Alive: timeout=0\r\n")),
  "is of HTTP/1.0": (socket) => socket.write(ANSWER.replace("1.1", "1.0")),
  "has further bytes": (socket) => socket.write(ANSWER + ANSWER),
  "ends with its connection": (socket) => socket.end(`${HEAD}\r\n${WRITTEN}`),
};

for (const [how, script] of Object.entries(LAST_ANSWERS)) {
  test(`A response that ${how} is the last on its connection`, { skip }, async (t) => {
    const { kv, sockets } = await serve(t, script);
    await kv.put("k", "v");
    await kv.put("k", "v");
    assert.equal(sockets.length, 2);
  });
}

const LOSSES: Readonly<Record<string, Script>> = {
  missing: (socket) => socket.destroy(),
  "cut short": (socket) => socket.end(ANSWER.slice(0, -1)),
  "not HTTP": (socket) => socket.write("-ERR\r\n\r\n"),
};

for (const [how, lose] of Object.entries(LOSSES)) {
  test(`A write whose response is ${how} is sent once, with an unknown outcome`, {
    skip,
  }, async (t) => {
    let script = answer;
    const { kv, requests } = await serve(t, (socket) => script(socket));
    await kv.put("k", "v");
    script = lose;
    await assert.rejects(kv.put("k", "v"), { code: "OUTCOME_UNKNOWN" });
    assert.equal(requests.length, 2);
  });
}

for (const how of ["drops", "resets"] as const) {
  test(`A gateway that ${how} its old connections costs one attempt`, { skip }, async (t) => {
    const giveUp = new AbortController();
    let forgotten: readonly Socket[] = [];
    let lostAttempts = 0;
    const { kv, sockets } = await serve(t, (socket) => {
      if (!forgotten.includes(socket)) return answer(socket);
      lostAttempts += 1;
      if (how === "resets") return socket.resetAndDestroy();
      const laterMs = performance.now() + 1_000;
      t.mock.method(performance, "now", () => laterMs);
      return giveUp.abort();
    });
    await Promise.all([kv.put("k", "v"), kv.put("k", "v"), kv.put("k", "v")]);
    forgotten = [...sockets];
    await assert.rejects(kv.put("k", "v", { signal: giveUp.signal }), { outcome: "unknown" });
    await kv.put("k", "v");
    assert.equal(lostAttempts, 1);
  });
}

test("A caller that gives up early costs only its own connection", { skip }, async (t) => {
  t.mock.method(performance, "now", () => 1_000);
  const giveUp = new AbortController();
  let script = answer;
  const { kv, sockets } = await serve(t, (socket) => script(socket));
  await Promise.all([kv.put("k", "v"), kv.put("k", "v"), kv.put("k", "v")]);
  script = () => giveUp.abort();
  await assert.rejects(kv.put("k", "v", { signal: giveUp.signal }), { outcome: "unknown" });
  script = answer;
  await Promise.all([kv.put("k", "v"), kv.put("k", "v")]);
  assert.equal(sockets.length, 3);
});

test("A connection that has answered meanwhile outlives a lost request", { skip }, async (t) => {
  let script = answer;
  const { kv, sockets } = await serve(t, (socket) => script(socket));
  await Promise.all([kv.put("k", "v"), kv.put("k", "v")]);
  const lost = assert.rejects(kv.put("k", "v"), { outcome: "unknown" });
  const silent = await new Promise<Socket>((resolve) => (script = resolve));
  script = answer;
  await kv.put("k", "v");
  silent.destroy();
  await lost;
  await kv.put("k", "v");
  assert.equal(sockets.length, 2);
});

test("A write that gets no connection was not applied", { skip }, async (t) => {
  const retry = { delayMsMin: 1e6, delayMsMax: 1e6 };
  const { kv, server } = await serve(t, answer, { retry, random: () => 0.5 });
  await once(server.close(), "close");
  await assert.rejects(kv.put("k", "v"), { outcome: "not_applied", message: /ECONNREFUSED/u });
});

test("A signal closes the connection, before the response or within it", { skip }, async (t) => {
  for (const begun of ["", ANSWER.slice(0, -1)]) {
    const stopping = new AbortController();
    let closed: Promise<unknown> | undefined;
    const { kv } = await serve(t, (socket) => {
      closed = new Promise((resolve) => socket.on("close", resolve));
      socket.write(begun, () => setImmediate(() => setImmediate(() => stopping.abort())));
    });
    const write = kv.put("k", "v", { signal: stopping.signal });
    await assert.rejects(write, { code: "ABORTED", outcome: "unknown" });
    await closed;
  }
});

test("A silent server costs a call its timeout", { skip }, async (t) => {
  const { kv } = await serve(t, () => {});
  await assert.rejects(kv.get("k", { timeoutMs: 20 }), { code: "TIMEOUT" });
});

test("A token cannot add a header", { skip }, async (t) => {
  const { kv, requests } = await serve(t, answer, { token: "a\r\nif-match: *" });
  await assert.rejects(kv.put("k", "v"), /the header authorization is invalid/u);
  assert.deepEqual(requests, []);
});

test("A slow reader holds its sender back, and gets every byte", { skip }, async (t) => {
  const sent = Buffer.alloc(32 * 1024 * 1024, "0123456");
  const { sockets, endpoints } = await serve(t, (socket) => {
    socket.write(`${HEAD}content-length: ${sent.length}\r\n\r\n`);
    socket.write(sent);
  });
  const init = { method: "GET", headers: {}, body: null, cancellation: new Cancellation() };
  const response = await sharedSend(nodeRuntime() ?? assert.fail())(`${endpoints}/`, init);
  // Without the pause, these turns would read the whole body.
  for (let turn = 0; turn < 200; turn += 1) await new Promise(setImmediate);
  assert.ok(sockets[0]?.writableLength);
  const reader = response.body?.getReader() ?? assert.fail();
  const parts: Uint8Array[] = [];
  for (let next = await reader.read(); next.value; next = await reader.read())
    parts.push(next.value);
  assert.ok(Buffer.concat(parts).equals(sent));
});

test("Only Node.js itself gets these connections, and not within Next.js", { skip }, (t) => {
  const named = (userAgent: string) => nodeRuntime({ process, navigator: { userAgent } });
  assert.notEqual(named("Node.js/24"), undefined);
  for (const name of ["Bun/1.5.0", "Deno/2.9.6", "Cloudflare-Workers", "Mozilla/5.0"])
    assert.equal(named(name), undefined);
  assert.equal(nodeRuntime({}), undefined);
  assert.equal(nodeRuntime({ process: { versions: { node: "20.15.0" } } }), undefined);
  t.after(() => delete process.env["NEXT_RUNTIME"]);
  process.env["NEXT_RUNTIME"] = "nodejs";
  assert.equal(nodeRuntime(), undefined);
});

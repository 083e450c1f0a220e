import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { SystemClock } from "../../platform/clock.ts";
import { accountOf, fill, heldUses } from "../../platform/testing/accounts.ts";
import { StillClock } from "../../platform/testing/still-clock.ts";
import { createApp, createHttpServer, HTTP_TIMEOUTS } from "./index.ts";
import {
  errorCode,
  exchange,
  type Fixture,
  type FixtureOptions,
  nodeHeadersOf,
  openSocket,
  parseResponses,
  request,
  startFixture,
} from "./testing/http-fixture.ts";

async function withFixture(
  options: FixtureOptions,
  run: (fixture: Fixture) => Promise<void>,
): Promise<void> {
  const fixture = await startFixture(options);
  try {
    await run(fixture);
    assert.deepEqual(fixture.errors, []);
  } finally {
    await fixture.close();
  }
}

function put(key: string, value: string, headers = ""): string {
  return (
    `PUT /v1/kv/${key} HTTP/1.1\r\nHost: localhost\r\n${headers}` +
    `Content-Length: ${value.length}\r\n\r\n${value}`
  );
}

function get(path: string, headers = ""): string {
  return `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`;
}

const CLOSE = "Connection: close\r\n";

/** Returns everything that `socket` receives until it is closed. */
async function received(socket: Socket): Promise<string> {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk) => chunks.push(chunk));
  await once(socket, "close");
  return Buffer.concat(chunks).toString("latin1");
}

function drained(fixture: Fixture, deadlineMs: number): Promise<void> {
  return new Promise((resolve) => fixture.server.drain(deadlineMs, resolve));
}

/** Resolves when the gateway has this many writes, asked once per turn of the event loop. */
async function submitted(fixture: Fixture, count: number): Promise<void> {
  while (fixture.gateway.submitted < count) await new Promise((next) => setImmediate(next));
}

test("pipelined requests run one after the other, each seeing the one before", async () => {
  await withFixture({}, async ({ port }) => {
    const requests =
      put("p", "1") +
      get("/v1/kv/p?raw&consistency=stale") +
      put("p", "22") +
      get("/v1/kv/p?raw&consistency=stale") +
      get("/v1/kv/p?raw", CLOSE);
    const responses = parseResponses(await exchange(port, requests));
    assert.deepEqual(
      responses.map(({ status }) => status),
      [200, 200, 200, 200, 200],
    );
    assert.deepEqual(
      [1, 3, 4].map((index) => responses[index]?.body),
      ["1", "22", "22"],
    );
  });
});

test("a pipelined request waits while the one before is not answered", async () => {
  await withFixture({}, async (fixture) => {
    fixture.gateway.isHolding = true;
    const socket = await openSocket(fixture.port);
    const text = received(socket);
    socket.write(put("p", "1") + put("p", "2", CLOSE));
    await submitted(fixture, 1);
    await new Promise((next) => setImmediate(next));
    assert.equal(fixture.gateway.submitted, 1);
    fixture.gateway.release();
    await submitted(fixture, 2);
    fixture.gateway.release();
    assert.equal(parseResponses(await text).length, 2);
  });
});

test("a connection that pipelines without end is cut off", async () => {
  await withFixture({}, async (fixture) => {
    fixture.gateway.isHolding = true;
    const socket = await openSocket(fixture.port);
    const text = received(socket);
    socket.write(put("p", "1") + get("/livez").repeat(1_000));
    assert.equal(await text, "");
    assert.equal((await request(fixture.port, "GET /livez")).status, 200);
  });
});

test("requests that wait on a connection are bounded in bytes, too", async () => {
  await withFixture({}, async (fixture) => {
    fixture.gateway.isHolding = true;
    const fat = get("/livez", `X: ${"a".repeat(7_000)}\r\n`);
    const patient = await openSocket(fixture.port);
    const answers = received(patient);
    patient.write(put("p", "1") + fat.repeat(50));
    assert.equal(await exchange(fixture.port, put("q", "1") + fat.repeat(100)), "");
    fixture.gateway.release();
    patient.end();
    assert.equal(parseResponses(await answers).length, 51);
  });
});

test("a long pipeline is parsed over several passes of the event loop", async () => {
  await withFixture({}, async (fixture) => {
    fixture.gateway.isHolding = true;
    const socket = await openSocket(fixture.port);
    const answers = received(socket);
    let parsed = 0;
    const count = (): void => {
      parsed += 1;
    };
    subscribe("http.server.request.start", count);
    socket.write(put("p", "1") + get("/livez", `X: ${"a".repeat(7_000)}\r\n`).repeat(50));
    let mostInOnePass = 0;
    while (parsed < 51) {
      const before = parsed;
      await new Promise((next) => setImmediate(next));
      mostInOnePass = Math.max(mostInOnePass, parsed - before);
    }
    unsubscribe("http.server.request.start", count);
    fixture.gateway.release();
    socket.end();
    assert.equal(parseResponses(await answers).length, 51);
    // One read of 64 KiB has up to ten of them, and the first pause follows the second read.
    assert.ok(mostInOnePass <= 20, `${mostInOnePass} requests in one pass`);
  });
});

test("a long poll keeps waiting in front of a long pipeline", async () => {
  await withFixture({}, async ({ port }) => {
    const socket = await openSocket(port);
    const answers = received(socket);
    for (const part of [get("/v1/watch?from=0&wait=30s"), get("/livez").repeat(99)]) {
      socket.write(part);
      // Each round trip takes several passes of the event loop.
      for (let round = 0; round < 3; round += 1) await request(port, "GET /livez");
    }
    socket.write(get("/livez", CLOSE));
    await request(port, "PUT /v1/kv/awaited", [], "x");
    const responses = parseResponses(await answers);
    assert.equal(responses.length, 101);
    assert.match(responses[0]?.body ?? "", /awaited/);
  });
});

test("a write whose body ends after its refusal for a timeout is not executed", async () => {
  const timeouts = { ...HTTP_TIMEOUTS, headersMs: 1_000, requestMs: 1_000, checkMs: 20 };
  await withFixture({ timeouts }, async ({ port, gateway }) => {
    const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
    const answer = received(socket);
    socket.write(put("late", "xy").slice(0, -1));
    await once(socket, "end");
    socket.end("y");
    assert.equal(parseResponses(await answer)[0]?.status, 408);
    assert.equal((await request(port, "GET /v1/kv/late")).status, 404);
    assert.equal(gateway.submitted, 0);
  });
});

test("bodies that arrive slowly are bounded in all, and give their room back", async () => {
  const memory = accountOf(new SystemClock(), 500_000, Number.POSITIVE_INFINITY);
  await withFixture({ memory }, async (fixture) => {
    const { port, gateway } = fixture;
    const value = "x".repeat(600_000);
    const slow = await openSocket(port);
    const answer = received(slow);
    const whole = put("slow", value, CLOSE);
    await new Promise((sent) => slow.write(whole.slice(0, -1), sent));
    const status = async (): Promise<number> =>
      (await request(port, "PUT /v1/kv/other", [], value)).status;
    while (!memory.isFull) await new Promise(setImmediate);
    assert.equal(await status(), 503);
    slow.write("x");
    assert.equal(parseResponses(await answer)[0]?.status, 200);
    const submitted = gateway.submitted;
    assert.equal(await status(), 200);
    assert.equal(gateway.submitted, submitted + 1);
  });
});

test("a large body counts until it is answered, also while it waits for a commit", async () => {
  const memory = accountOf(new SystemClock(), 500_000);
  await withFixture({ memory }, async ({ port, gateway }) => {
    const value = "x".repeat(600_000);
    gateway.isHolding = true;
    const first = request(port, "PUT /v1/kv/first", [], value);
    while (gateway.submitted === 0) await new Promise(setImmediate);
    const second = await request(port, "PUT /v1/kv/second", [], value);
    assert.deepEqual([second.status, errorCode(second)], [503, "OVERLOADED"]);
    assert.equal((await request(port, "GET /livez")).status, 200);
    gateway.isHolding = false;
    gateway.release();
    assert.equal((await first).status, 200);
    assert.equal((await request(port, "PUT /v1/kv/second", [], value)).status, 200);
  });
});

test("a stalled body is shed for another one, and its refusal keeps the connection", async () => {
  const clock = new ManualClock();
  const memory = accountOf(clock, 500_000);
  await withFixture({ memory }, async ({ port, gateway }) => {
    const value = "x".repeat(600_000);
    const slow = await openSocket(port);
    const answer = received(slow);
    slow.write(put("slow", value).slice(0, -1));
    while (!memory.isFull) await new Promise(setImmediate);
    clock.advance(memory.limits.patienceMs);
    assert.equal((await request(port, "PUT /v1/kv/other", [], value)).status, 200);
    slow.write(`x${put("next", "x", CLOSE)}`);
    const statuses = parseResponses(await answer).map(({ status }) => status);
    assert.deepEqual([statuses, gateway.submitted], [[503, 200], 2]);
  });
  assert.deepEqual(heldUses(memory), []);
});

test("a body returns its memory if its client leaves, also during the commit", async () => {
  const memory = accountOf(new SystemClock());
  await withFixture({ memory }, async ({ port, gateway }) => {
    gateway.isHolding = true;
    const whole = put("k", "x".repeat(600_000));
    for (const sent of [whole.slice(0, -1), whole]) {
      const socket = await openSocket(port);
      socket.write(sent);
      const isThere = (): boolean => (sent === whole ? gateway.submitted : memory.bytes) > 0;
      while (!isThere()) await new Promise(setImmediate);
      socket.resetAndDestroy();
      while (heldUses(memory).length > 0) await new Promise(setImmediate);
    }
    gateway.release();
    assert.deepEqual([heldUses(memory), gateway.reader.keyCount], [[], 1]);
  });
});

test("small requests and other ports' shares are served while the memory is full", async () => {
  const memory = accountOf(new SystemClock(), 6_000_000);
  await withFixture({ memory, valueBytesMax: 2_000_000 }, async ({ port }) => {
    const status = async (bytes: number): Promise<number> =>
      (await request(port, "PUT /v1/kv/k", [], "x".repeat(bytes))).status;
    fill(memory, "redis-replies");
    assert.deepEqual([await status(2_000_000), await status(900_000)], [503, 200]);
    fill(memory, "http-bodies");
    assert.deepEqual([await status(900_000), await status(60_000)], [503, 200]);
    assert.equal((await request(port, "GET /livez")).status, 200);
  });
});

test("no request runs after a refusal that closes the connection", async () => {
  await withFixture({ valueBytesMax: 10 }, async ({ port, gateway }) => {
    const responses = parseResponses(
      await exchange(port, put("a", "x".repeat(11)) + put("b", "x")),
    );
    assert.deepEqual(
      responses.map(({ status }) => status),
      [413],
    );
    assert.equal(gateway.submitted, 0);
  });
});

test("a refusal whose body is whole keeps the connection", async () => {
  await withFixture({}, async ({ port }) => {
    const bad = put("%zz", "x") + put("a?y", "x") + put("a", "x", "Content-Encoding: br\r\n");
    const responses = parseResponses(await exchange(port, bad + put("a", "x", CLOSE)));
    assert.deepEqual(
      responses.map(({ status }) => status),
      [400, 400, 415, 200],
    );
  });
});

test("a client that half-closes still gets its answer", async () => {
  await withFixture({}, async (fixture) => {
    fixture.gateway.isHolding = true;
    const socket = await openSocket(fixture.port);
    const text = received(socket);
    socket.end(put("a", "x"));
    await submitted(fixture, 1);
    fixture.gateway.release();
    const [response] = parseResponses(await text);
    assert.equal(response?.status, 200);
  });
});

test("an idle connection is shed for one that sends a request", async () => {
  const clock = new StillClock();
  await withFixture({ connectionsMax: 4, clock }, async ({ port }) => {
    const sockets: Socket[] = [];
    for (let count = 0; count < 4; count += 1) {
      const socket = await openSocket(port);
      socket.write(get("/livez"));
      await once(socket, "data");
      sockets.push(socket.resume());
      clock.nowMs += 1;
    }
    const [first, second] = sockets;
    assert(first !== undefined && second !== undefined);
    first.write(get("/livez"));
    await once(first, "data");
    // Now the second connection has been idle for the longest time.
    clock.nowMs += 1_000;
    const closed = once(second, "close");
    assert.equal((await request(port, "PUT /v1/kv/a", [], "x")).status, 200);
    await closed;
    assert.deepEqual(
      sockets.map(({ closed: isClosed }) => isClosed),
      [false, true, false, false],
    );
  });
});

test("no busy connection is shed, and a health check is still answered", async () => {
  const clock = new StillClock();
  await withFixture({ connectionsMax: 16, clock }, async (fixture) => {
    const { port, gateway } = fixture;
    gateway.isHolding = true;
    const sockets = await Promise.all(Array.from({ length: 16 }, () => openSocket(port)));
    const answers = sockets.map((socket) => received(socket));
    for (const socket of sockets) socket.write(put("a", "x", CLOSE));
    await submitted(fixture, 16);
    for (let second = 0; second < 3; second += 1) {
      clock.nowMs += 1_000;
      const refused = await request(port, "PUT /v1/kv/b", [], "x");
      assert.deepEqual([refused.status, errorCode(refused)], [503, "TOO_MANY_CONNECTIONS"]);
      assert.equal(refused.headers.get("connection"), "close");
      for (const path of ["/livez", "/readyz", "/v1/status"]) {
        assert.equal((await request(port, `GET ${path}`)).status, 200, path);
      }
    }
    assert.equal(gateway.submitted, 16, "what is refused is not run");
    gateway.release();
    for (const answer of answers) assert.match(await answer, /^HTTP\/1\.1 200 /);
  });
});

test("a client is shed if it stops sending a request, or reading an answer", async () => {
  const clock = new StillClock();
  await withFixture({ connectionsMax: 2, clock }, async ({ port }) => {
    // JSON has six characters for each byte, which is much more than the socket buffers accept.
    await request(port, "PUT /v1/kv/large", [], "\u0001".repeat(1_000_000));
    const deaf = await openSocket(port);
    deaf.write(get("/v1/kv/large"));
    await once(deaf, "readable");
    const half = await openSocket(port);
    half.write(put("b", "value").slice(0, -1));
    const statuses: number[] = [];
    for (let second = 0; second < 4; second += 1) {
      const { status } = await request(port, "PUT /v1/kv/c", [], "x");
      statuses.push(status);
      clock.nowMs += 1_000;
    }
    assert.deepEqual(statuses, [503, 503, 200, 200]);
  });
});

test("silent connections do not lock other clients out", async () => {
  const clock = new StillClock();
  await withFixture({ connectionsMax: 16, clock }, async ({ port }) => {
    for (let round = 0; round < 5; round += 1) {
      const silent = await Promise.all(Array.from({ length: 10 }, () => openSocket(port)));
      for (const socket of silent) socket.resume();
      // The server accepts one connection in each turn of the event loop.
      for (let turn = 0; turn < 20; turn += 1) await new Promise((next) => setImmediate(next));
      clock.nowMs += 200;
      assert.equal((await request(port, "PUT /v1/kv/a", [], "x")).status, 200);
      assert.equal((await request(port, "GET /livez")).status, 200);
    }
  });
});

test("a server that may be reached from anywhere answers to any Host but not to nonsense", async () => {
  await withFixture({ bindAddress: "0.0.0.0" }, async ({ port }) => {
    const named = await exchange(port, `GET /livez HTTP/1.1\r\nHost: kv.example\r\n${CLOSE}\r\n`);
    assert.match(named, /^HTTP\/1\.1 200 /);
    for (const host of ["a b", "[::", "a@b", "a:99999999", "%41", "a/b"]) {
      const text = await exchange(port, `GET /livez HTTP/1.1\r\nHost: ${host}\r\n${CLOSE}\r\n`);
      assert.match(text, /^HTTP\/1\.1 400 /, host);
    }
  });
});

test("host names that are given restrict a server on any address", async () => {
  const options = {
    bindAddress: "0.0.0.0",
    ownHost: "Node1.example",
    allowedHosts: ["kv.example"],
  };
  await withFixture(options, async ({ port }) => {
    const answerTo = (host: string): Promise<string> =>
      exchange(port, `GET /livez HTTP/1.1\r\nHost: ${host}\r\n${CLOSE}\r\n`);
    for (const host of ["kv.example:8001", "node1.example", "localhost", "127.0.0.1", "[::1]:1"]) {
      assert.match(await answerTo(host), /^HTTP\/1\.1 200 /, host);
    }
    const refused = await answerTo("rebound.example");
    assert.match(refused, /^HTTP\/1\.1 421 .*--allowed-hosts/s);
  });
});

test("with * any name is answered to, also where only this machine can connect", async () => {
  await withFixture({ allowedHosts: ["*"] }, async ({ port }) => {
    const text = await exchange(port, `GET /livez HTTP/1.1\r\nHost: any.example\r\n${CLOSE}\r\n`);
    assert.match(text, /^HTTP\/1\.1 200 /);
  });
});

test("a name that is configured is answered to", async () => {
  await withFixture({ allowedHosts: ["KV.example"] }, async ({ port }) => {
    const text = await exchange(port, `GET /livez HTTP/1.1\r\nHost: kv.EXAMPLE:80\r\n${CLOSE}\r\n`);
    assert.match(text, /^HTTP\/1\.1 200 /);
  });
});

test("a drain answers requests in flight, closes idle connections, and accepts no new ones", async () => {
  const fixture = await startFixture();
  const { gateway, port } = fixture;
  const silent = await openSocket(port);
  const idle = await openSocket(port);
  idle.write(get("/livez"));
  await once(idle, "data");
  gateway.isHolding = true;
  const busy = await openSocket(port);
  const answer = received(busy);
  busy.write(put("a", "x"));
  await submitted(fixture, 1);

  const closed = Promise.all([once(silent.resume(), "close"), once(idle.resume(), "close")]);
  const done = drained(fixture, 60_000);
  await closed;
  assert.equal(await exchange(port, get("/livez")), "");
  gateway.release();
  const [response] = parseResponses(await answer);
  assert.equal(response?.status, 200);
  assert.equal(response?.headers.get("connection"), "close");
  await done;
});

test("a client that is sent away first gets its answer, marked as the last one", async () => {
  const fixture = await startFixture();
  const { gateway, port } = fixture;
  gateway.isHolding = true;
  const busy = await openSocket(port);
  const late = await openSocket(port);
  busy.write(put("a", "x"));
  await submitted(fixture, 1);
  const dismissed = new Promise<void>((resolve) => fixture.server.dismiss(resolve));
  late.write(get("/livez"));
  const answers = [received(busy), received(late)];
  gateway.release();
  for (const answer of answers) {
    const [response] = parseResponses(await answer);
    assert.deepEqual([response?.status, response?.headers.get("connection")], [200, "close"]);
  }
  await dismissed;
  assert.match(await exchange(port, get("/livez")), /^HTTP\/1\.1 200 /);
  await drained(fixture, 60_000);
});

test("a drain cuts off unanswered requests at its deadline", async () => {
  const fixture = await startFixture();
  fixture.gateway.isHolding = true;
  const busy = await openSocket(fixture.port);
  const answer = received(busy);
  busy.write(put("a", "x"));
  await submitted(fixture, 1);
  await drained(fixture, 10);
  assert.equal(await answer, "");
  fixture.gateway.release();
});

test("a client that does not read its answer is let go", async () => {
  const fixture = await startFixture({ timeouts: { ...HTTP_TIMEOUTS, stalledMs: 100 } });
  // JSON has six characters for each byte, which is much more than the socket buffers accept.
  for (const key of ["a", "b", "c"]) {
    await request(fixture.port, `PUT /v1/kv/${key}`, [], "\u0001".repeat(1_000_000));
  }
  const deaf = await openSocket(fixture.port);
  deaf.pause();
  deaf.write(get("/v1/kv?consistency=stale"));
  await once(deaf, "readable");
  await drained(fixture, 600_000);
  deaf.destroy();
});

test("a client that does not read is shed when there is no room for others", async () => {
  const memory = accountOf(new SystemClock(), 4_000_000, 20);
  await withFixture({ valueBytesMax: 4_000_000, memory }, async ({ port }) => {
    // JSON has six characters for each byte, which is much more than the socket buffers accept.
    await request(port, "PUT /v1/kv/a", [], "\u0001".repeat(4_000_000));
    const deaf = await openSocket(port);
    const cut = new Promise((resolve) => deaf.once("close", resolve));
    deaf.write(get("/v1/kv/a"));
    await once(deaf, "readable");
    let answer = await request(port, "GET /v1/kv/a?raw");
    while (answer.status === 503) answer = await request(port, "GET /v1/kv/a?raw");
    assert.deepEqual([answer.status, answer.body.length], [200, 4_000_000]);
    deaf.resume();
    await cut;
  });
});

test("a port in use is reported", async () => {
  await withFixture({}, async ({ gateway, port }) => {
    const logger = { error: () => {} };
    const app = createApp({ gateway, clock: new SystemClock(), logger, version: "0.0.0" });
    const second = createHttpServer({
      app,
      clock: new SystemClock(),
      logger,
      node: nodeHeadersOf(gateway),
      bindAddress: "127.0.0.1",
    });
    const error = await new Promise((resolve) => second.listen(port, resolve));
    assert(error instanceof Error);
    assert.equal(Reflect.get(error, "code"), "EADDRINUSE");
  });
});

import assert from "node:assert/strict";
import { once } from "node:events";
import { Socket } from "node:net";
import { test } from "node:test";
import { StillClock } from "../../../platform/testing/still-clock.ts";
import { Activity } from "../../insight/index.ts";
import { ROUTES } from "../app.ts";
import { HTTP_TIMEOUTS } from "../index.ts";
import {
  exchange,
  type FixtureOptions,
  openSocket,
  request,
  startFixture,
} from "../testing/http-fixture.ts";
import { Accelerator } from "./accelerator.ts";
import { readRequest } from "./direct-request.ts";

const GET = "GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n";

/** Returns everything that arrives until the server closes the connection, and when it did. */
async function untilClosed(
  options: FixtureOptions,
  bytes: string,
): Promise<{ readonly received: string; readonly tookMs: number }> {
  const fixture = await startFixture(options);
  // The server may count from a moment before the client knows that it is connected.
  const beganMs = performance.now();
  const socket = await openSocket(fixture.port);
  let received = "";
  socket.on("data", (chunk) => {
    received += chunk.toString("latin1");
  });
  socket.write(bytes);
  await once(socket, "close");
  const tookMs = performance.now() - beganMs;
  await fixture.close();
  return { received, tookMs };
}

test("a connection that sends nothing, or only a part of a request, is told so", async () => {
  const timeouts = { ...HTTP_TIMEOUTS, headersMs: 200, requestMs: 300, checkMs: 20 };
  const put = "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\n";
  for (const bytes of ["", "GET /v1/kv/a HTTP/1.1\r\nHo", put, `${put}1234`]) {
    const { received, tookMs } = await untilClosed({ timeouts }, bytes);
    assert.match(received, /^HTTP\/1\.1 408 .*REQUEST_TIMEOUT/su, bytes);
    assert(tookMs >= 200, `${bytes} was given up after ${tookMs} ms`);
  }
});

test("a connection is closed when it was idle for too long after an answer", async () => {
  const timeouts = { ...HTTP_TIMEOUTS, headersMs: 400, keepAliveMs: 800, checkMs: 20 };
  const { received, tookMs } = await untilClosed({ timeouts }, GET);
  assert.equal(received.match(/HTTP\/1\.1 /gu)?.length, 1);
  assert.match(received, /^HTTP\/1\.1 404 /u);
  assert(tookMs >= 800, `it was closed after ${tookMs} ms`);
});

for (const fastPath of ["on", "off"] as const) {
  test(`a request that waits for long work is not idle time (fast path ${fastPath})`, async (t) => {
    const timeouts = { ...HTTP_TIMEOUTS, keepAliveMs: 100, checkMs: 20 };
    const clock = new StillClock();
    const fixture = await startFixture({ timeouts, fastPath, clock });
    t.after(() => fixture.close());
    const socket = await openSocket(fixture.port);
    socket.write(GET);
    await once(socket, "data");
    socket.write(GET);
    // node:http adds a second to the limit.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_200);
    clock.nowMs += 1_200;
    assert.match(String(await once(socket, "data")), /^HTTP\/1\.1 404 /u);
    clock.nowMs += 1_200;
    await once(socket, "close");
  });
}

test("requests are counted by route, method and status", async () => {
  const activity = new Activity({ now: () => performance.now() });
  const fixture = await startFixture({ activity });
  const socket = await openSocket(fixture.port);
  socket.write(GET);
  await once(socket, "data");
  socket.write("PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n1");
  await once(socket, "data");
  socket.end();
  await fixture.close();
  const counted = activity.meters
    .of()
    .map(({ command, byClass, seconds }) => [command, [...byClass], seconds.count]);
  assert.deepEqual(counted, [
    ["GET /v1/kv/*", [0, 0, 0, 0, 1, 0], 1],
    ["PUT /v1/kv/*", [0, 0, 1, 0, 0, 0], 1],
  ]);
});

test("an answer that fails after its beginning is cut off", async (t) => {
  const body = (): ReadableStream<Uint8Array> => {
    const pieces = [Buffer.from("begun")];
    return new ReadableStream({
      pull: (controller) => {
        const piece = pieces.pop();
        if (piece === undefined) controller.error(new Error("the rest is lost"));
        else controller.enqueue(piece);
      },
    });
  };
  t.mock.method(Accelerator.prototype, "answer", () => ({
    status: 200,
    headers: {},
    body: body(),
  }));
  const fixture = await startFixture();
  t.after(() => fixture.close());
  assert.match(await exchange(fixture.port, GET), /\r\n\r\n5\r\nbegun\r\n$/u);
  assert.deepEqual(fixture.errors, []);
});

for (const [fastPath, calls] of [
  ["on", 1],
  ["off", 0],
] as const) {
  test(`with the fast path ${fastPath}, the accelerator answers ${calls} of 1 reads`, async (t) => {
    const answer = t.mock.method(Accelerator.prototype, "answer");
    const fixture = await startFixture({ fastPath });
    t.after(() => fixture.close());
    assert.equal((await request(fixture.port, "GET /v1/kv/a")).status, 404);
    assert.equal(answer.mock.callCount(), calls);
  });
}

test("the parser of the fast path reads a request for each accelerated route", () => {
  const accelerated = ROUTES.filter(({ direct }) => direct !== undefined);
  assert.ok(accelerated.some(({ id }) => id === "addJob"));
  for (const { method, path } of accelerated) {
    const text = `${method} ${path.replace(/:\w+/u, "1")} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
    assert.equal(typeof readRequest(Buffer.from(text), new Socket(), undefined), "object", path);
  }
});

for (const [query, calls] of [
  ["limit=2", 1],
  ["wait=1ms", 0],
  ["limit=2&waitMs=1", 0],
] as const) {
  test(`the accelerator answers ${calls} of 1 claims with ?${query}`, async (t) => {
    const answer = t.mock.method(Accelerator.prototype, "answer");
    const fixture = await startFixture();
    t.after(() => fixture.close());
    const socket = await openSocket(fixture.port);
    socket.write(`POST /v1/queues/q/claim?${query} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    assert.match(String(await once(socket, "data")), /^HTTP\/1\.1 200/u);
    socket.destroy();
    assert.equal(answer.mock.callCount(), calls);
  });
}

test("a new job takes the fast path, and so does the next request of its connection", async (t) => {
  const answer = t.mock.method(Accelerator.prototype, "answer");
  const fixture = await startFixture();
  t.after(() => fixture.close());
  const socket = await openSocket(fixture.port);
  socket.write("POST /v1/queues/q HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n1");
  await once(socket, "data");
  socket.end(GET);
  await once(socket, "data");
  assert.equal(answer.mock.callCount(), 2);
});

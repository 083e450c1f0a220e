import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectSecurely } from "node:tls";
import { SystemClock } from "../../platform/clock.ts";
import { createLogger } from "../../platform/logger.ts";
import { accountOf, heldUses } from "../../platform/testing/accounts.ts";
import { Certificate } from "../../platform/tls/certificate.ts";
import { OwnFiles, pem } from "../../platform/tls/testing/files.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { PREFACE, settingsFrame } from "./http2/frames.ts";
import { closeServer, startServer, withPort } from "./testing/etcd-port.ts";
import { GrpcClient } from "./testing/grpc-client.ts";
import { PUT_REQUEST, PUT_RESPONSE, RANGE_REQUEST } from "./wire/kv-messages.ts";
import { WATCH_REQUEST, WATCH_RESPONSE } from "./wire/watch-messages.ts";

const LIMIT_MS = 10_000;
const MIB = 1024 * 1024;

/** Files are not looked at again. */
class UnwatchfulClock extends SystemClock {
  override every() {
    return { cancel() {} };
  }
}

async function until(isSo: () => boolean): Promise<void> {
  const endMs = performance.now() + LIMIT_MS;
  while (!isSo()) {
    assert.ok(performance.now() < endMs, `not within ${LIMIT_MS} ms`);
    await sleep(5);
  }
}

test("a client that closes its connection leaves nothing behind", async () => {
  await withPort(async ({ server, client }) => {
    await client.close();
    const hello = Buffer.concat([PREFACE, settingsFrame([])]);
    const request = Buffer.from("GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n");
    for (const bytes of [Buffer.alloc(0), hello, request]) {
      const socket = connect(server.port, "127.0.0.1");
      await once(socket, "connect");
      if (bytes.length > 0) {
        socket.write(bytes);
        await once(socket, "data");
      }
      await until(() => server.connectionCount === 1);
      socket.resume();
      socket.end();
      await until(() => server.connectionCount === 0);
    }
  });
});

test("bytes that arrive one at a time are put together, and cost nothing while they do", async () => {
  const files = new OwnFiles({ needsClientCertificate: false });
  const log = createLogger({ level: "error", format: "json", nodeId: 1 });
  const certificate = new Certificate(files, new UnwatchfulClock(), log);
  const hello = Buffer.concat([PREFACE, settingsFrame([])]);
  const request = Buffer.from("POST /version HTTP/1.1\r\nHost: localhost\r\n\r\n");
  for (const options of [{}, { certificate }]) {
    const server = await startServer(new FakeGateway(), options);
    for (const bytes of [hello, request]) {
      const where = { host: "localhost", port: server.port, ca: pem("authority.pem") };
      const isSecure = "certificate" in options;
      const socket = isSecure ? connectSecurely(where) : connect(where);
      await once(socket, isSecure ? "secureConnect" : "connect");
      socket.setNoDelay(true);
      for (const byte of bytes.subarray(0, 5)) {
        socket.write(Buffer.of(byte));
        await sleep(5);
      }
      socket.write(bytes.subarray(5));
      const [answer] = await once(socket, "data");
      assert.match(answer.toString("latin1"), bytes === hello ? /^\0\0/u : /^HTTP\/1\.1 /u);
      socket.destroy();
    }
    await closeServer(server);
  }
  files.remove();
});

test("over TLS, clients that offer both versions of HTTP get HTTP/2", async () => {
  const files = new OwnFiles({ needsClientCertificate: false });
  const log = createLogger({ level: "error", format: "json", nodeId: 1 });
  const certificate = new Certificate(files, new UnwatchfulClock(), log);
  const server = await startServer(new FakeGateway(), { certificate });
  const chosen: unknown[] = [];
  for (const ALPNProtocols of [["h2", "http/1.1"], ["h2"], ["grpc-exp", "h2"], ["http/1.1"]]) {
    const where = { host: "localhost", port: server.port, ca: pem("authority.pem") };
    const socket = connectSecurely({ ...where, ALPNProtocols });
    await once(socket, "secureConnect");
    chosen.push(socket.alpnProtocol);
    socket.destroy();
  }
  await closeServer(server);
  files.remove();
  assert.deepEqual(chosen, ["h2", "h2", "h2", "http/1.1"]);
});

const PATIENCE_MS = 200;

test("a client that does not take its answers is closed when they fill the memory", async () => {
  const gateway = new FakeGateway();
  const memory = accountOf(new SystemClock(), 4 * MIB, PATIENCE_MS);
  const server = await startServer(gateway, { memory });
  const careless = new GrpcClient(server.port);
  const healthy = new GrpcClient(server.port);
  const put = [PUT_REQUEST, PUT_RESPONSE] as const;
  assert.ok("prev_kv" in (await healthy.call("KV/Put", put, { key: "a", value: "v".repeat(MIB) })));
  careless.session.on("error", () => undefined);
  careless.session.settings({ initialWindowSize: 0 });
  const ended = Array.from({ length: 20 }, () => {
    const call = careless.open("KV/Range");
    call.send(RANGE_REQUEST, { key: "a" });
    call.finish();
    return call.ended.catch(() => undefined);
  });
  await Promise.all(ended);
  await until(() => server.connectionCount === 1);
  assert.ok("prev_kv" in (await healthy.call("KV/Put", put, { key: "b", value: "1" })));
  healthy.session.destroy();
  await closeServer(server);
  await until(() => heldUses(memory).length === 0);
});

test("answers in JSON that a client does not read count, too", async () => {
  const gateway = new FakeGateway();
  const memory = accountOf(new SystemClock(), 16 * MIB, PATIENCE_MS);
  const server = await startServer(gateway, { memory });
  const url = `http://127.0.0.1:${server.port}`;
  const ask = (path: string, body: object): Promise<Response> =>
    fetch(url + path, { method: "POST", body: JSON.stringify(body) });
  const value = Buffer.alloc(MIB, "v").toString("base64");
  for (const key of ["YTA=", "YTE=", "YTI=", "YTM=", "YTQ=", "YTU=", "YTY=", "YTc="]) {
    assert.equal((await ask("/v3/kv/put", { key, value })).status, 200);
  }
  const body = JSON.stringify({ key: "YQ==", range_end: "Yg==" });
  const head = `POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n`;
  const careless = Array.from({ length: 8 }, () => {
    const socket = connect(server.port, "127.0.0.1");
    socket.on("error", () => undefined);
    socket.write(head + body);
    return socket;
  });
  await until(() => memory.shedCountOf("etcd-buffers") >= 3);
  await until(() => server.connectionCount <= 5);
  assert.ok((await ask("/v3/kv/range", { key: "YTA=" })).ok);
  for (const socket of careless) socket.destroy();
  await closeServer(server);
  await until(() => heldUses(memory).length === 0);
});

test("a node that has not caught up with its cluster greets nobody yet", async () => {
  const gateway = new FakeGateway();
  gateway.statusOverrides = { caughtUp: false };
  const server = await startServer(gateway);
  const socket = connect(server.port, "127.0.0.1");
  let greeting = 0;
  socket.on("data", (chunk: Buffer) => {
    greeting += chunk.length;
  });
  socket.write(Buffer.concat([PREFACE, settingsFrame([])]));
  // A client that gives up is forgotten.
  const impatient = connect(server.port, "127.0.0.1");
  impatient.write(PREFACE);
  await until(() => server.connectionCount === 2);
  await sleep(100);
  assert.equal(greeting, 0);
  impatient.destroy();
  await until(() => server.connectionCount === 1);
  assert.ok((await fetch(`http://127.0.0.1:${server.port}/version`)).ok);
  gateway.statusOverrides = {};
  await until(() => greeting > 0);
  socket.destroy();
  await closeServer(server);
});

/** Longer than any test, so that only connections that are closed on purpose end. */
const LONG_GRACE_MS = 600_000;

test("a closed port greets nobody who had connected before", { timeout: LIMIT_MS }, async () => {
  const gateway = new FakeGateway();
  gateway.statusOverrides = { caughtUp: false };
  const server = await startServer(gateway);
  const hello = Buffer.concat([PREFACE, settingsFrame([])]);
  let greeting = 0;
  const clients = [0, 1, hello.length].map((sent) => {
    const socket = connect(server.port, "127.0.0.1");
    socket.on("error", () => socket.destroy());
    socket.on("data", (chunk: Buffer) => {
      greeting += chunk.length;
    });
    socket.write(hello.subarray(0, sent));
    return { socket, rest: hello.subarray(sent) };
  });
  await until(() => server.connectionCount === clients.length);
  assert.ok((await fetch(`http://127.0.0.1:${server.port}/version`)).ok);
  const closed = closeServer(server, LONG_GRACE_MS);
  gateway.statusOverrides = {};
  for (const { socket, rest } of clients) socket.write(rest);
  await closed;
  await until(() => clients.every(({ socket }) => socket.closed));
  assert.equal(greeting, 0);
});

test("a closed port answers a request in progress, and then closes its connection", async () => {
  await withPort(async ({ gateway, server, url }) => {
    const { submitted } = gateway;
    gateway.isHolding = true;
    const answer = fetch(`${url}/v3/kv/put`, { method: "POST", body: '{"key":"YQ=="}' });
    await until(() => gateway.submitted > submitted);
    const closed = closeServer(server, LONG_GRACE_MS);
    gateway.release();
    assert.equal((await answer).status, 200);
    const answeredMs = performance.now();
    await closed;
    // The client would keep it for four seconds.
    assert.ok(performance.now() - answeredMs < 3_000);
  });
});

test("a closed port lets a slow client read all of a large answer", async () => {
  await withPort(async ({ server, url }) => {
    const ask = (path: string, body: object): Promise<Response> =>
      fetch(url + path, { method: "POST", body: JSON.stringify(body) });
    const value = Buffer.alloc(MIB, "v").toString("base64");
    const keys = Array.from({ length: 12 }, (_, at) => Buffer.from(`a${at}`).toString("base64"));
    for (const key of keys) assert.ok((await ask("/v3/kv/put", { key, value })).ok);
    const answer = await ask("/v3/kv/range", { key: "YQ==", range_end: "Yg==" });
    const closed = closeServer(server, LONG_GRACE_MS);
    await sleep(100);
    assert.equal(JSON.parse(await answer.text()).kvs.length, keys.length);
    await closed;
  });
});

test("over TLS, a probe that offers both versions of HTTP is answered while the node starts", async (context) => {
  const files = new OwnFiles();
  const log = createLogger({ level: "error", format: "json", nodeId: 1 });
  const certificate = new Certificate(files, new UnwatchfulClock(), log);
  const gateway = new FakeGateway();
  gateway.statusOverrides = { caughtUp: false };
  const server = await startServer(gateway, { certificate });
  const options = { ca: pem("authority.pem"), ALPNProtocols: ["h2", "http/1.1"] };
  const createConnection = () => connectSecurely(server.port, "localhost", options);
  const session = connectHttp2(`https://localhost:${server.port}`, { createConnection });
  context.after(async () => {
    session.destroy();
    await closeServer(server);
    files.remove();
  });
  assert.equal(await text(session.request({ ":path": "/livez" })), "ok\n");
});

test("a client that reduces its table of headers is told the new size", async () => {
  await withPort(async ({ client }) => {
    for (const headerTableSize of [2_048, 0]) {
      client.session.settings({ headerTableSize });
      await once(client.session, "localSettings");
      assert.ok(
        "header" in (await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "a" })),
      );
      client.session.settings({ headerTableSize: 4_096 });
      await once(client.session, "localSettings");
    }
  });
});

test("a call with too much metadata is refused alone, and a watch on its connection goes on", async () => {
  await withPort(async ({ client }) => {
    const watch = client.open("Watch/Watch");
    watch.send(WATCH_REQUEST, { create_request: { key: "a" } });
    await watch.take(WATCH_RESPONSE, 1);
    const put = (metadata = {}) =>
      client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "a" }, metadata);
    await assert.rejects(put({ baggage: "k=v,".repeat(12_000) }), /ENHANCE_YOUR_CALM/u);
    await put();
    const [told] = await watch.take(WATCH_RESPONSE, 1);
    assert.equal(told?.events[0]?.kv?.version, 1);
  });
});

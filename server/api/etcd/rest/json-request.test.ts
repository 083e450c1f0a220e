import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { request } from "../../http/testing/http-fixture.ts";
import type { EtcdServer } from "../etcd-server.ts";
import { closeServer, startServer, withPort } from "../testing/etcd-port.ts";

const SILENCE_MS = 20;

/** Sends a request for a watch of the key `a`. */
async function openWatch({ port }: EtcdServer): Promise<Socket> {
  const socket = connect(port, "127.0.0.1");
  await once(socket, "connect");
  const body = '{"create_request":{"key":"YQ=="}}';
  const head = `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}`;
  socket.write(`${head}\r\n\r\n${body}`);
  return socket;
}

test("a client that leaves before its watch begins leaves nothing behind", async (context) => {
  const gateway = new FakeGateway();
  const server = await startServer(gateway);
  context.after(() => closeServer(server));
  // The first call of all waits for a write.
  gateway.isHolding = true;
  const socket = await openWatch(server);
  while (gateway.submitted === 0) await sleep(1);
  socket.destroy();
  while (server.connectionCount > 0) await sleep(1);
  gateway.isHolding = false;
  gateway.release();
  await sleep(SILENCE_MS);
  assert.equal(server.watchCount, 0);
});

test("a watch of a quiet key stays open", async (context) => {
  const server = await startServer(new FakeGateway(), { silenceMs: SILENCE_MS });
  context.after(() => closeServer(server));
  const socket = await openWatch(server);
  context.after(() => socket.destroy());
  await once(socket, "data");
  await sleep(5 * SILENCE_MS);
  assert.equal(server.watchCount, 1);
});

test("a request that arrives during long work does not count as silence", async (context) => {
  const server = await startServer(new FakeGateway(), { silenceMs: 500 });
  context.after(() => closeServer(server));
  const socket = connect(server.port, "127.0.0.1");
  context.after(() => socket.destroy());
  socket.write("GET /version HTTP/1.1\r\n");
  await sleep(SILENCE_MS);
  // From here, the event loop runs timers before it reads sockets.
  await new Promise(setImmediate);
  socket.write("Host: localhost\r\n\r\n");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
  assert.match(String(await once(socket, "data")), /^HTTP\/1\.1 200 /u);
});

test("a request for the metrics does not change how long history is kept", async (context) => {
  const gateway = new FakeGateway();
  const server = await startServer(gateway);
  context.after(() => closeServer(server));
  assert.equal((await request(server.port, "GET /metrics")).status, 200);
  assert.equal(gateway.submitted, 0);
});

test("metrics whose module cannot be read fail only their request", async (context) => {
  const logged: object[] = [];
  const log = (fields: object): void => void logged.push(fields);
  const server = await startServer(new FakeGateway(), {
    metrics: () => Promise.reject(new Error("ENOENT")),
    logger: { debug: log, info: log, warn: log, error: log },
  });
  context.after(() => closeServer(server));
  assert.equal((await request(server.port, "GET /metrics")).status, 500);
  assert.deepEqual(logged, [{ error: "Error: ENOENT" }]);
});

test("unknown fields are ignored, and /v3beta is another name for /v3", async () => {
  await withPort(async ({ url, gateway }) => {
    const body = '{"key":"YQ==","value":"Yg==","note":{"any":1}}';
    const answer = await fetch(`${url}/v3beta/kv/put?x=1`, { method: "POST", body });
    assert.match(await answer.text(), /"revision"/u);
    assert.equal(gateway.reader.get("a")?.value, "b");
  });
});

test("the messages of a stream may follow each other with or without line ends", async () => {
  await withPort(async ({ url }) => {
    const body = '{"ID":1,"note":"}{\\"}"}{\n"ID":2} \n{"ID":3}';
    const answer = await fetch(`${url}/v3/lease/keepalive`, { method: "POST", body });
    assert.deepEqual((await answer.text()).match(/"ID":"\d"/gu), [
      '"ID":"1"',
      '"ID":"2"',
      '"ID":"3"',
    ]);
    const cut = await fetch(`${url}/v3/lease/keepalive`, { method: "POST", body: '{"ID":' });
    assert.equal(cut.status, 400);
    await cut.text();
  });
});

test("pages, calls and streams work over HTTP/2, too", async () => {
  await withPort(async ({ client: { session } }) => {
    const post = (path: string, body: string) =>
      text(session.request({ ":method": "POST", ":path": path }).end(body));
    assert.match(await text(session.request({ ":path": "/version" })), /etcdserver/u);
    const value = btoa("x".repeat(200_000));
    await post("/v3/kv/put", JSON.stringify({ key: "YQ==", value }));
    assert.equal(JSON.parse(await post("/v3/kv/range", '{"key":"YQ=="}')).kvs[0].value, value);
    assert.match(await post("/v3/lease/keepalive", '{"ID":1}'), /^\{"result":.*\n$/u);
    assert.match(await post("/nothing", ""), /Not Found/u);
  });
});

test("a watch that asks for a leader ends without one, and no other begins", async (context) => {
  const gateway = new FakeGateway();
  const clock = new ManualClock();
  const server = await startServer(gateway, { clock });
  context.after(() => closeServer(server));
  const watch = () =>
    fetch(`http://127.0.0.1:${server.port}/v3/watch`, {
      method: "POST",
      headers: { "Grpc-Metadata-hasleader": "true" },
      body: '{"create_request":{"key":"YQ=="}}',
    });
  const opened = await watch();
  gateway.currentLeader = undefined;
  for (let look = 0; look < 6; look += 1) clock.advance(500);
  assert.match(await opened.text(), /"created":true.*\n.*etcdserver: no leader/u);
  assert.match(await (await watch()).text(), /^\{"error":"etcdserver: no leader"/u);
});

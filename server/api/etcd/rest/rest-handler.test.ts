import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { request } from "../../http/testing/http-fixture.ts";
import type { EtcdServer } from "../etcd-server.ts";
import { closeServer, startServer } from "../testing/etcd-port.ts";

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

test("a request for the metrics does not change how long history is kept", async (context) => {
  const gateway = new FakeGateway();
  const server = await startServer(gateway);
  context.after(() => closeServer(server));
  assert.equal((await request(server.port, "GET /metrics")).status, 200);
  assert.equal(gateway.submitted, 0);
});

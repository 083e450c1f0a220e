import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { createLogger } from "../../platform/logger.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { Channels } from "./channels/channels.ts";
import { RespServer } from "./resp-server.ts";
import { RespService } from "./resp-service.ts";
import { PortNode } from "./testing/ports.ts";

const PORT_BUSY = "a free port is needed";

/**
 * `cutOff` runs what the clock would run later. `closed` resolves when the server has forgotten the
 * socket.
 */
async function start(connectionsMax: number) {
  let cutOff = (): void => {};
  let forget = (): void => {};
  const closed = new Promise<void>((resolve) => {
    forget = resolve;
  });
  const clock = {
    now: () => 0,
    soon: (run: () => void) => void setImmediate(run),
    every: () => ({ cancel: () => {} }),
    after: (_ms: number, run: () => void) => {
      cutOff = run;
      return { cancel: forget };
    },
  };
  const options = {
    gateway: new FakeGateway(),
    channels: new Channels(clock),
    clock,
    logger: createLogger({ level: "error", format: "json", nodeId: 1 }),
    version: "test",
    bindAddress: "127.0.0.1",
    connectionsMax,
    valueBytesMax: () => 1024,
  };
  const server = new RespServer({ ...options, service: new RespService(options) });
  const error = await new Promise<Error | undefined>((resolve) => server.listen(0, resolve));
  assert.equal(error, undefined, PORT_BUSY);
  return { server, closed, cutOff: () => cutOff() };
}

/**
 * Sends `text` first, as libraries do. Resolves with everything that the server sends until it
 * closes its side.
 */
function ask(port: number, text: string): Promise<{ told: string; leave: () => void }> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
    let told = "";
    socket.on("error", reject);
    socket.on("data", (chunk) => {
      told += String(chunk);
    });
    socket.on("end", () => resolve({ told, leave: () => socket.end() }));
    socket.write(text);
  });
}

test("a client beyond the limit is told so, and nothing is left of it when it goes", async () => {
  const { server, closed } = await start(0);
  const { told, leave } = await ask(server.port, "PING\r\n");
  assert.equal(told, "-ERR max number of clients reached\r\n");
  leave();
  await closed;
  await new Promise<void>((resolve) => server.close(0, resolve));
});

test("a client that does not close after the end is cut off", async () => {
  const { server, closed, cutOff } = await start(1);
  const { told, leave } = await ask(server.port, "QUIT\r\n");
  assert.equal(told, "+OK\r\n");
  cutOff();
  await closed;
  leave();
  await new Promise<void>((resolve) => server.close(0, resolve));
});

async function listening({ service, gateway: { clock } }: PortNode, isSentinel: boolean) {
  const logger = createLogger({ level: "error", format: "json", nodeId: 1 });
  const place = { bindAddress: "127.0.0.1", connectionsMax: 10, isSentinel };
  const server = new RespServer({ service, clock, logger, ...place });
  const error = await new Promise<Error | undefined>((resolve) => server.listen(0, resolve));
  assert.equal(error, undefined, PORT_BUSY);
  return server;
}

test("a Sentinel port turns new connections away until its node has a leader", async () => {
  const node = new PortNode(1, true);
  node.setLeader(false);
  const server = await listening(node, true);
  const refused = await ask(server.port, "PING\r\n");
  assert.equal(refused.told, "-CLUSTERDOWN this node has no leader: use another one\r\n");
  node.setLeader(true);
  const served = await ask(server.port, "DBSIZE\r\nQUIT\r\n");
  assert.match(served.told, /^-ERR unknown command 'DBSIZE'.*\r\n\+OK\r\n$/u);
  for (const { leave } of [refused, served]) leave();
  await new Promise<void>((resolve) => server.close(0, resolve));
});

test("a port that drains waits one second for a transaction that is never finished", async () => {
  const node = new PortNode(1, false);
  const { clock } = node.gateway;
  const server = await listening(node, false);
  const socket = connect({ port: server.port, host: "127.0.0.1" });
  socket.write("MULTI\r\n");
  await once(socket, "data");
  let isDrained = false;
  server.drain(() => {
    isDrained = true;
  }, clock);
  clock.advance(990);
  assert.equal(isDrained, false);
  clock.advance(10);
  assert.equal(isDrained, true);
  await new Promise<void>((resolve) => server.close(1_000, resolve));
});

/** Returns the counter after a pause, in which one client has sent INCR and left. */
async function countAfterPause(pauseMs: number, longWorkMs: number): Promise<string> {
  const node = new PortNode(1, true);
  const { clock } = node.gateway;
  node.gateway.raiseLevel(3);
  const server = await listening(node, false);
  clock.nowMs += pauseMs;
  Object.assign(node.gateway, { longWorkMs });
  const leaving = connect({ port: server.port, host: "127.0.0.1" });
  await once(leaving.end("INCR a\r\n").resume(), "close");
  let answer: Awaited<ReturnType<typeof ask>> | undefined;
  const asking = ask(server.port, "INCR a\r\nQUIT\r\n").then((given) => {
    answer = given;
  });
  while (answer === undefined) {
    await Promise.race([asking, new Promise(setImmediate)]);
    clock.runSoon();
  }
  answer.leave();
  await new Promise<void>((resolve) => server.close(0, resolve));
  return answer.told;
}

test("after a hang, only the commands of clients that are still there are executed", async () => {
  assert.equal(await countAfterPause(3_000, 0), ":1\r\n+OK\r\n");
});

test("after a short pause or long work, a client that has closed its side is served", async () => {
  assert.equal(await countAfterPause(2_000, 0), ":2\r\n+OK\r\n");
  assert.equal(await countAfterPause(10_000, 9_000), ":2\r\n+OK\r\n");
});

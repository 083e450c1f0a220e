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
import { Wires } from "./testing/wires.ts";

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
  const service = new RespService(options);
  const server = new RespServer({ ...options, service: () => service });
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
  const server = new RespServer({ service: () => service, clock, logger, ...place });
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

interface Pause {
  readonly pauseMs: number;
  readonly longWorkMs?: number;
  /** Whether the leaving client has had no reply before. */
  readonly isNew?: boolean;
  readonly isAlone?: boolean;
  /** Whether no client has asked a Sentinel. */
  readonly isUnused?: boolean;
}

/** Returns the counter after a pause, in which one client has sent INCR and closed its side. */
async function countAfter(pause: Pause): Promise<string> {
  const { pauseMs, longWorkMs = 0, isNew, isAlone, isUnused } = pause;
  const node = new PortNode(1, true);
  const { clock } = node.gateway;
  if (isAlone === true) await node.atSentinel().command("SENTINEL", "masters");
  else await meetOtherSentinel(node, isUnused !== true);
  const server = await listening(node, false);
  const leaving = connect({ port: server.port, host: "127.0.0.1" });
  if (isNew !== true) {
    leaving.write("PING\r\n");
    await once(leaving, "data");
  }
  clock.nowMs += pauseMs;
  Object.assign(node.gateway, { longWorkMs });
  await once(leaving.end("INCR a\r\n").resume(), "close");
  const { told, leave } = await ask(server.port, "INCR a\r\nQUIT\r\n");
  leave();
  await new Promise<void>((resolve) => server.close(0, resolve));
  return told;
}

async function meetOtherSentinel(node: PortNode, isAsked: boolean): Promise<void> {
  const wires = new Wires();
  const other = new PortNode(2, true);
  wires.join(1, node);
  wires.join(2, other);
  wires.connect(1, 2);
  wires.connect(2, 1);
  if (isAsked) await other.atSentinel().command("SENTINEL", "masters");
  other.gateway.clock.advance(1_000);
  wires.deliver();
}

test("After a hang, the commands of a client that has left are not executed", async () => {
  assert.equal(await countAfter({ pauseMs: 3_000 }), ":1\r\n+OK\r\n");
});

for (const [situation, pause] of Object.entries<Pause>({
  "after a short pause": { pauseMs: 2_000 },
  "after long work": { pauseMs: 10_000, longWorkMs: 9_000 },
  "after a hang, if the client has had no reply yet": { pauseMs: 3_000, isNew: true },
  "after a hang, if no other node has a Sentinel port": { pauseMs: 3_000, isAlone: true },
  "after a hang, if no client has asked a Sentinel": { pauseMs: 3_000, isUnused: true },
})) {
  test(`A client that has closed its side is served ${situation}`, async () => {
    assert.equal(await countAfter(pause), ":2\r\n+OK\r\n");
  });
}

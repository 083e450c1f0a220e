import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectSecurely, createServer } from "node:tls";
import { SystemClock } from "../clock.ts";
import { sortByFirstByte } from "./first-byte.ts";
import { pem } from "./testing/files.ts";

const SILENCE_MS = 1_000;

/** Starts a server that sends back what it gets, with and without TLS. */
async function startEcho(context: TestContext) {
  const certificate = { cert: pem("first.pem"), key: pem("first-key.pem") };
  const echo = (socket: Socket): void => void socket.pipe(socket);
  const server = createServer(certificate, echo);
  sortByFirstByte(server, { silenceMs: SILENCE_MS, clock: new SystemClock(), plain: echo });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  return { server, where: { host: "127.0.0.1", port: address.port } };
}

test("a first byte that arrives during long work does not count as silence", async (context) => {
  const { server, where } = await startEcho(context);
  const socket = connect(where);
  context.after(() => socket.destroy());
  await Promise.all([once(socket, "connect"), once(server, "connection")]);
  socket.write("in time");
  // From here, the event loop runs timers before it reads sockets.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, SILENCE_MS + 50);
  assert.equal(String(await once(socket, "data")), "in time");
});

test("only a client without a first byte is cut off", { timeout: 30_000 }, async (context) => {
  const { where } = await startEcho(context);
  const secure = connectSecurely({ ...where, servername: "localhost", ca: pem("authority.pem") });
  const plain = connect(where);
  const silent = connect(where);
  context.after(() => {
    for (const socket of [secure, plain, silent]) socket.destroy();
  });
  const echoes = (text: string): Promise<string[]> =>
    Promise.all(
      [secure, plain].map(async (socket) => {
        socket.write(text);
        return String(await once(socket, "data"));
      }),
    );
  const cutOff = once(silent.resume(), "close");
  assert.deepEqual(await echoes("first"), ["first", "first"]);
  await cutOff;
  await sleep(SILENCE_MS);
  assert.deepEqual(await echoes("later"), ["later", "later"]);
});

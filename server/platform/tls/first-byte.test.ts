import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectSecurely, createServer } from "node:tls";
import { sortByFirstByte } from "./first-byte.ts";
import { pem } from "./testing/files.ts";

const SILENCE_MS = 1_000;

test("only a client without a first byte is cut off", { timeout: 10_000 }, async (context) => {
  const certificate = { cert: pem("first.pem"), key: pem("first-key.pem") };
  const server = createServer(certificate, (socket) => socket.pipe(socket));
  sortByFirstByte(server, { silenceMs: SILENCE_MS, plain: (socket) => socket.pipe(socket) });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  const where = { host: "127.0.0.1", port: address.port };
  const secure = connectSecurely({ ...where, servername: "localhost", ca: pem("authority.pem") });
  const plain = connect(where);
  const silent = connect(where);
  context.after(() => {
    for (const socket of [secure, plain, silent]) socket.destroy();
    server.close();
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

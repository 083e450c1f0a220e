import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { SystemClock } from "../../../platform/clock.ts";
import { Connector } from "./connector.ts";
import { HttpConnection } from "./http-connection.ts";
import { HostResolver } from "./resolve-host.ts";

const TLS = { ciphers: "PSK+HIGH", maxVersion: "TLSv1.2" } as const;
const SERVER = `
  const options = { ...${JSON.stringify(TLS)}, pskCallback: () => Buffer.alloc(32) };
  const server = require("node:https").createServer(options, (_, response) => response.end());
  const { parentPort } = require("node:worker_threads");
  server.listen(0, "127.0.0.1", () => parentPort.postMessage(server.address().port));`;

/** Lets the other end answer the handshake before this thread goes on. */
class PausingConnector extends Connector {
  override connect(...[address, done]: Parameters<Connector["connect"]>): () => void {
    return super.connect(address, (outcome) => {
      done(outcome);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
    });
  }
}

test("A member that answers the TLS handshake at once is reached", async (t) => {
  const server = new Worker(SERVER, { eval: true, execArgv: [] });
  t.after(() => server.terminate());
  const [port] = await once(server, "message");
  const clock = new SystemClock();
  const ignore = (): undefined => undefined;
  const pskCallback = () => ({ psk: Buffer.alloc(32), identity: "test" });
  const connection = new HttpConnection({
    clock,
    address: { host: "127.0.0.1", port },
    connector: new PausingConnector(clock, new HostResolver(clock)),
    encryption: { ...TLS, pskCallback, checkServerIdentity: ignore },
    claim: { clusterId: "test", from: 1, to: 2 },
    misunderstood: ignore,
    unknown: ignore,
    reached: ignore,
  });
  t.after(() => connection.close());
  const outcome = await new Promise((resolve) => {
    const answered = ({ status }: { readonly status: number }): void => resolve(status);
    const events = { answered, upgraded: answered, failed: resolve };
    connection.request({ method: "GET", path: "/", headers: {} }, events).end();
  });
  assert.equal(outcome, 200);
});

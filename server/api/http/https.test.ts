/** Tests the client port with TLS. */
import assert from "node:assert/strict";
import { request as secureRequest } from "node:https";
import { test } from "node:test";
import type { TLSSocket } from "node:tls";
import { SystemClock } from "../../platform/clock.ts";
import { createLogger } from "../../platform/logger.ts";
import { Certificate } from "../../platform/tls/certificate.ts";
import { OwnFiles, pem } from "../../platform/tls/testing/files.ts";
import { type Fixture, request, startFixture } from "./testing/http-fixture.ts";

interface Asked {
  readonly status: number;
  readonly body: string;
  /** The host name in the certificate of the node. */
  readonly name: string;
}

function ask(port: number, path: string, own: object = {}): Promise<Asked> {
  return new Promise((resolve, reject) => {
    const options = { host: "localhost", port, path, ca: pem("authority.pem"), agent: false };
    const call = secureRequest({ ...options, ...own }, (response) => {
      const { subject } = (response.socket as TLSSocket).getPeerCertificate();
      let body = "";
      response.setEncoding("utf8");
      response.on("data", (text: string) => {
        body += text;
      });
      response.on("end", () => {
        resolve({ status: response.statusCode ?? 0, body, name: String(subject.CN) });
      });
    });
    call.on("error", reject);
    call.end();
  });
}

async function withCertificate(
  needsClientCertificate: boolean,
  run: (fixture: Fixture, files: OwnFiles, look: () => void) => Promise<void>,
): Promise<void> {
  const files = new OwnFiles({ needsClientCertificate });
  let look = (): void => {};
  class WatchfulClock extends SystemClock {
    override every(_ms: number, tick: () => void) {
      look = tick;
      return { cancel() {} };
    }
  }
  const log = createLogger({ level: "error", format: "json", nodeId: 1 });
  const certificate = new Certificate(files, new WatchfulClock(), log);
  const fixture = await startFixture({ certificate });
  try {
    await run(fixture, files, () => look());
    assert.deepEqual(fixture.errors, []);
  } finally {
    await fixture.close();
    files.remove();
  }
}

test("clients see the newest certificate, and who speaks no TLS is told so", async () => {
  await withCertificate(false, async ({ port }, files, look) => {
    assert.deepEqual(await ask(port, "/livez"), {
      status: 200,
      body: '{"live":true}\n',
      name: "first",
    });
    files.use("second");
    look();
    assert.equal((await ask(port, "/livez")).name, "second");
    const plain = await request(port, "GET /livez");
    assert.equal(plain.status, 400);
    assert.match(plain.body, /This port speaks TLS: use https:/u);
  });
});

test("who has no certificate is told what is missing, and whether the node is well", async () => {
  await withCertificate(true, async ({ port }) => {
    assert.equal((await ask(port, "/livez")).status, 200);
    const stranger = await ask(port, "/v1/status");
    assert.equal(stranger.status, 401);
    assert.match(stranger.body, /UNAUTHENTICATED.*need a certificate from a CA.*trusts\./u);
    const client = { cert: pem("client.pem"), key: pem("client-key.pem") };
    assert.equal((await ask(port, "/v1/status", client)).status, 200);
  });
});

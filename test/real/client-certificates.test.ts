import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { fetchWithCertificates } from "../../clients/cli/certificates.ts";
import { KvClient } from "../../clients/index.ts";
import { tlsFetch } from "../../clients/tls.ts";
import { openPorts } from "../../server/api/testing/three-ports.ts";
import { createLogger } from "../../server/platform/logger.ts";
import { Certificate } from "../../server/platform/tls/certificate.ts";
import { OwnFiles, pem } from "../../server/platform/tls/testing/files.ts";
import { ManualClock } from "../../storage/testing/manual-clock.ts";

const FOLDER = fileURLToPath(new URL("../../server/platform/tls/testing/", import.meta.url));
const FILES = { "tls-cert": `${FOLDER}client.pem`, "tls-key": `${FOLDER}client-key.pem` };

test("a client with a certificate writes, reads and watches, and one without is refused", async (context) => {
  const files = new OwnFiles({ needsClientCertificate: true });
  context.after(() => files.remove());
  const log = createLogger({ level: "error", format: "json", nodeId: 1 });
  const certificate = new Certificate(files, new ManualClock(), log);
  const { servers } = await openPorts(context, { certificate });
  const endpoints = `https://localhost:${servers.http.port}`;
  const fetch = await fetchWithCertificates(FILES, { RAFT_KV_CLIENT_CA: `${FOLDER}authority.pem` });
  const kv = new KvClient({ endpoints, fetch });
  const { revision } = await kv.put("a", Uint8Array.of(0, 255));
  assert.deepEqual((await kv.get("a"))?.value, Uint8Array.of(0, 255));
  const changes = kv.watch({ keys: ["a"], from: revision - 1 })[Symbol.asyncIterator]();
  assert.equal((await changes.next()).done, false);
  await kv.close();
  const stranger = new KvClient({ endpoints, fetch: tlsFetch({ ca: pem("authority.pem") }) });
  await assert.rejects(stranger.get("a"), { code: "UNAUTHENTICATED" });
  await stranger.close();
});

test("the command line names what is wrong with the files of a certificate", async () => {
  assert.equal(await fetchWithCertificates({}, {}), undefined);
  const wrong = [
    [{ "tls-cert": FILES["tls-cert"] }, /must be used together/u],
    [{ ...FILES, "tls-key": `${FOLDER}first-key.pem` }, /cannot use .*first-key.pem: .*mismatch/u],
    [{ "tls-ca": `${FOLDER}none.pem` }, /cannot use .*ENOENT/u],
  ] as const;
  for (const [values, why] of wrong) await assert.rejects(fetchWithCertificates(values, {}), why);
});

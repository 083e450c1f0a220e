/**
 * Tests the time limits of backups in a bucket, which limit the time without data, not the total
 * time.
 */
import assert from "node:assert/strict";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { ObjectStore } from "../../../server/node/backup/object-store.ts";
import { retryUntilDeadline } from "../../../server/node/backup/objects/retries.ts";
import { SystemClock } from "../../../server/platform/clock.ts";

const SILENCE_MS = 2_000;
const PIECE_MS = 250;
const VALUE = "0123456789";

/** Sends one byte at a time, so that the total time exceeds the limit for silence. */
async function sendSlowly(response: ServerResponse, text: string): Promise<void> {
  response.writeHead(200, { "content-length": text.length, etag: '"one"' });
  for (const byte of text) {
    response.write(byte);
    await pause(PIECE_MS);
  }
  response.end();
}

async function readFrom(store: ObjectStore, name: string): Promise<string> {
  let text = "";
  for await (const bytes of store.read(name)) text += Buffer.from(bytes).toString();
  return text;
}

test("a service may be slow, and one that falls silent is asked again or given up", async (t) => {
  const asked: string[] = [];
  const server = createServer(({ url = "", headers: { range = "" } }, response) => {
    asked.push(`${url} ${range}`);
    if (url.startsWith("/bucket/slow")) void sendSlowly(response, VALUE);
    if (!url.startsWith("/bucket/stalls")) return;
    const from = Number(/\d+/u.exec(range)?.[0] ?? 0);
    response.writeHead(from === 0 ? 200 : 206, { "content-length": VALUE.length - from });
    if (from === 0) response.write(VALUE.slice(0, 4));
    else response.end(VALUE.slice(from));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const clock = new SystemClock();
  const store = new ObjectStore("s3://bucket", {
    credentials: { accessKeyId: "somebody", secretAccessKey: "not-a-secret" },
    endpoint: `http://127.0.0.1:${port}`,
    requestHandler: { socketTimeout: SILENCE_MS },
    // By this clock, the deadline has passed at the second failure.
    retryStrategy: retryUntilDeadline(
      { now: () => 10 * clock.now(), after: clock.after.bind(clock) },
      2,
    ),
  });
  assert.equal(await readFrom(store, "slow"), VALUE);
  assert.equal(await readFrom(store, "stalls"), VALUE);
  assert.match(asked.at(-1) ?? "", /^\/bucket\/stalls\S* bytes=4-$/u);
  // Forces garbage collection. A limit that depends on an object without other references would be
  // lost.
  setFlagsFromString("--expose-gc");
  const collect: unknown = runInNewContext("gc");
  const collecting = setInterval(() => typeof collect === "function" && collect(), PIECE_MS);
  t.after(() => clearInterval(collecting));
  await assert.rejects(
    readFrom(store, "hangs"),
    /s3:\/\/bucket\/hangs cannot be reached: .*timed out/u,
  );
});

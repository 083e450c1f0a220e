import assert from "node:assert/strict";
import { test } from "node:test";
import { exchange, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

async function withFixture(run: (fixture: Fixture) => Promise<void>): Promise<void> {
  const fixture = await startFixture({ valueBytesMax: 100 });
  try {
    await run(fixture);
  } finally {
    await fixture.close();
  }
}

/**
 * Returns the cluster, node and revision in the headers of a response, which must have each only
 * once.
 */
function namesIn(answer: string): string[] {
  const head = answer.slice(0, answer.indexOf("\r\n\r\n"));
  return ["cluster", "node", "revision"].map((name) => {
    const found = [...head.matchAll(new RegExp(`^x-raft-kv-${name}: (.*)\r?$`, "gimu"))];
    assert.equal(found.length, 1, `${name} in ${head}`);
    return found[0]?.[1] ?? "";
  });
}

const CLOSE = "Host: localhost\r\nConnection: close\r\n";

test("every answer names the cluster, the node and a revision, refusals of all layers too", async () => {
  await withFixture(async ({ port }) => {
    await request(port, "PUT /v1/kv/a", [], "x");
    const requests = [
      `GET /v1/kv/a HTTP/1.1\r\n${CLOSE}\r\n`,
      `HEAD /v1/kv/a HTTP/1.1\r\n${CLOSE}\r\n`,
      `GET /v1/kv/a?raw HTTP/1.1\r\n${CLOSE}\r\n`,
      `GET /v1/kv/a HTTP/1.1\r\n${CLOSE}If-None-Match: "1"\r\n\r\n`,
      `GET /v1/kv/b HTTP/1.1\r\n${CLOSE}\r\n`,
      `GET /v1/kv?prefix= HTTP/1.1\r\n${CLOSE}\r\n`,
      `PUT /v1/kv/a HTTP/1.1\r\n${CLOSE}If-Match: "9"\r\nContent-Length: 1\r\n\r\nx`,
      `GET / HTTP/1.1\r\n${CLOSE}\r\n`,
      `GET /livez HTTP/1.1\r\n${CLOSE}\r\n`,
      `GET /nothing HTTP/1.1\r\n${CLOSE}\r\n`,
      // These are refused before a route is chosen, or by the parser.
      `PUT /v1/kv/a HTTP/1.1\r\n${CLOSE}Content-Length: 101\r\n\r\n`,
      "GET /livez HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n",
      "GET\r\n\r\n",
    ];
    for (const bytes of requests) {
      assert.deepEqual(namesIn(await exchange(port, bytes)), ["test", "1", "1"], bytes);
    }
  });
});

test("a read names the revision it was read at, a write the one it led to", async () => {
  await withFixture(async ({ port, gateway }) => {
    await request(port, "PUT /v1/kv/a", [], "x");
    const { read } = gateway;
    // The state changes between the read and the response.
    gateway.read = (asked, done) => {
      read.call(gateway, asked, (outcome) => {
        done(outcome);
        gateway.isHolding = false;
        gateway.release();
      });
    };
    gateway.isHolding = true;
    const put = request(port, "PUT /v1/kv/b", [], "x");
    while (gateway.submitted < 2) await new Promise((next) => setImmediate(next));
    const absent = await request(port, "GET /v1/kv/b");
    assert.deepEqual([absent.status, absent.headers.get("x-raft-kv-revision")], [404, "1"]);
    assert.equal((await put).headers.get("x-raft-kv-revision"), "2");
  });
});

/** A client waits, sends more behind its request, and ends. It must not get what it waited for. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { encode } from "./resp/testing/talker.ts";
import { httpRequest, openPorts } from "./testing/three-ports.ts";

const MUCH = "v".repeat(400_000);
const LARGE_PUT = httpRequest("PUT /v1/kv/result", MUCH);

async function until(isMet: () => boolean): Promise<void> {
  while (!isMet()) await nextTurn();
}

for (const command of ["BLPOP jobs 0", "XREADGROUP GROUP g c BLOCK 0 STREAMS events >"]) {
  test(`The end of a client in ${command} is noticed behind much input`, async (context) => {
    const { servers, dial, ask } = await openPorts(context);
    await ask("redis", "XGROUP CREATE events g 0 MKSTREAM\r\n");
    const socket = await dial("redis");
    socket.end(`${command}\r\n${encode(["ECHO", "v".repeat(1_000)]).repeat(400)}`);
    await once(socket.resume(), "close");
    await until(() => servers.redis.connectionCount === 1);
    await ask("redis", "MULTI\r\nRPUSH jobs job\r\nXADD events * a b\r\nEXEC\r\n");
    assert.equal(await ask("redis", "LLEN jobs\r\n"), ":1\r\n");
    assert.match(await ask("redis", "XPENDING events g\r\n"), /^\*4\r\n:0\r\n/u);
  });
}

const CLAIM = "POST /v1/queues/jobs/claim?wait=30s";

function lock(owner: string): string {
  return httpRequest("POST /v1/locks/l", JSON.stringify({ owner, ttl: "60s", wait: "30s" }));
}

for (const [what, request, answer] of [
  ["claim", httpRequest(CLAIM, ""), /"jobs":\[\]/u],
  ["lock", lock("second"), /LOCK_HELD/u],
  ["BLPOP over HTTP", httpRequest("POST /v1/redis", '["BLPOP","list",0]'), /nothing was done/u],
] as const) {
  test(`A ${what} stops waiting when its connection is no longer read`, async (context) => {
    const { ask } = await openPorts(context);
    assert.match(await ask("http", lock("first")), /^HTTP.{5}20/u);
    assert.match(await ask("http", request + LARGE_PUT), answer);
  });
}

test("A claim goes on waiting before a small pipelined request", async (context) => {
  const { gateway, ask } = await openPorts(context);
  const small = httpRequest("PUT /v1/kv/result", "v");
  const answer = ask("http", httpRequest(CLAIM, "") + small);
  await until(() => gateway.lastRead?.consistency === "stale");
  await ask("http", httpRequest("POST /v1/queues/jobs", "the job"));
  assert.match(await answer, /the job/u);
});

for (const path of ["lock/lock", "election/campaign"]) {
  const contend = (lease: number): string =>
    httpRequest(`POST /v3/${path}`, JSON.stringify({ name: btoa("l"), lease }));
  const range = httpRequest("POST /v3/kv/range", JSON.stringify({ key: btoa("large") }));

  for (const isUnread of [false, true]) {
    const how = isUnread ? "is no longer read" : "has ended";
    test(`etcd's ${path} leaves the queue when its connection ${how}`, async (context) => {
      const { gateway, servers, dial, ask } = await openPorts(context);
      const large = JSON.stringify({ key: btoa("large"), value: btoa(MUCH) });
      await ask("etcd", httpRequest("POST /v3/kv/put", large));
      for (const ID of [1, 2, 3]) {
        await ask("etcd", httpRequest("POST /v3/lease/grant", JSON.stringify({ ID, TTL: 60 })));
      }
      await ask("etcd", contend(1));
      const socket = await dial("etcd");
      socket.write(contend(2) + contend(3) + range);
      await until(() => servers.etcd.watchCount === 2);
      // node:http pauses at a request that follows a large answer which cannot be sent yet.
      if (isUnread) socket.write(range);
      else socket.end();
      await until(() => gateway.reader.countKeys("l/", "l0") === 1);
      assert.notEqual(gateway.reader.get("l/1"), undefined);
    });
  }
}

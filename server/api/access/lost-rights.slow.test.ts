/**
 * No open call gets data after its rights have ended. The clocks stand still, so no connection is
 * closed by the periodic check of long-calls.ts.
 */
import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Protocol } from "../../../clients/contract.ts";
import { encode } from "../resp/testing/talker.ts";
import { change, giveToken, httpRequest, openPorts, requireToken } from "../testing/three-ports.ts";
import { setRole } from "./set-role.ts";
import type { Decide } from "./system-change.ts";
import { requireTokens, revoke, type TokenRefusal, tokensIn } from "./tokens.ts";

const SHOP = { prefix: "shop/", may: ["read" as const, "write" as const] };

interface OpenCall {
  readonly protocol: Protocol;
  readonly open: (token: string | undefined) => string;
  /** Is sent after the change of rights. */
  readonly later?: string;
  /** The Redis command of an admin that gives the call its data. */
  readonly cause: string;
  readonly data: RegExp;
}

function redis(commands: string, cause: string, data = /secret/u): OpenCall {
  const lines = `${commands.replaceAll("; ", "\r\n")}\r\n`;
  const open = (token?: string) => (token === undefined ? "" : encode(["AUTH", token])) + lines;
  return { protocol: "redis", open, cause, data };
}

function http(line: string, cause: string, data = /secret/u, body = ""): OpenCall {
  const open = (token?: string) => httpRequest(line, body, token === undefined ? {} : { token });
  return { protocol: "http", open, cause, data };
}

const SET = "SET shop/a secret";
const JOB = "XADD shop/a * value secret";
const ETCD_WATCH = JSON.stringify({ create_request: { key: btoa("shop/a") } });

const CALLS: Readonly<Record<string, OpenCall>> = {
  SUBSCRIBE: redis("SUBSCRIBE shop/a", "PUBLISH shop/a secret"),
  PSUBSCRIBE: redis("PSUBSCRIBE shop/*", "PUBLISH shop/a secret"),
  SSUBSCRIBE: redis("SSUBSCRIBE shop/a", "SPUBLISH shop/a secret"),
  "keyspace events": redis("SUBSCRIBE __keyspace@0__:shop/a", SET, /\r\nset\r\n/u),
  "tracked keys": redis("HELLO 3; CLIENT TRACKING ON; GET shop/a", SET, /invalidate/u),
  "tracked prefixes": redis("HELLO 3; CLIENT TRACKING ON BCAST PREFIX shop/", SET, /invalidate/u),
  BLPOP: redis("BLPOP shop/a 0", "RPUSH shop/a secret"),
  BLMOVE: redis("BLMOVE shop/a shop/b LEFT LEFT 0", "RPUSH shop/a secret"),
  BZPOPMIN: redis("BZPOPMIN shop/a 0", "ZADD shop/a 1 secret"),
  XREAD: redis("XREAD BLOCK 0 STREAMS shop/a $", JOB),
  XREADGROUP: redis("XREADGROUP GROUP g c BLOCK 0 STREAMS shop/s >", "XADD shop/s * f secret"),
  "an open transaction": { ...redis("MULTI; GET shop/a", SET), later: "EXEC\r\n" },
  "an HTTP watch": http("GET /v1/watch?prefix=shop/", SET),
  "a long poll": http("GET /v1/watch?prefix=shop/&wait=30s", SET),
  "a waiting claim": http("POST /v1/queues/shop%2Fa/claim?wait=30s", JOB),
  "an etcd watch": { ...http("POST /v3/watch", SET, /c2VjcmV0/u, ETCD_WATCH), protocol: "etcd" },
};

interface Loss {
  readonly hasToken: boolean;
  readonly decide: (number: number) => Decide<TokenRefusal | "no-such-role">;
}

const LOSSES: Readonly<Record<string, Loss>> = {
  "a revocation": { hasToken: true, decide: revoke },
  "a narrowed role": {
    hasToken: true,
    decide: () => setRole("staff", [{ ...SHOP, prefix: "blog/" }]),
  },
  "a role without read": {
    hasToken: true,
    decide: () => setRole("staff", [{ ...SHOP, may: ["write"] }]),
  },
  "a deleted role": { hasToken: true, decide: () => setRole("staff", undefined) },
  "tokens=on": { hasToken: false, decide: () => requireTokens(true) },
};

async function start(context: TestContext) {
  const { gateway, dial, ask } = await openPorts(context, { connectionsMax: 64 });
  const { root } = await requireToken(gateway);
  const asAdmin = async (command: string): Promise<void> => {
    const answer = await ask("redis", encode(["AUTH", root]) + encode(command.split(" ")));
    assert.doesNotMatch(answer, /^-/mu);
  };
  /** The ports are in this process, so their work takes turns, and no time. */
  const settle = async (): Promise<void> => {
    await asAdmin("PING");
    for (let turn = 0; turn < 60; turn += 1) await nextTurn();
  };
  await asAdmin("XGROUP CREATE shop/s g $ MKSTREAM");
  await change(gateway, setRole("staff", [SHOP]));
  await change(gateway, setRole("others", [SHOP]));
  const open = async (call: OpenCall, token: string | undefined) => {
    const socket: Socket = await dial(call.protocol);
    let received = "";
    socket.on("data", (chunk: Buffer) => {
      received += chunk.toString();
    });
    socket.write(call.open(token));
    await settle();
    return async (): Promise<string> => {
      await asAdmin(call.cause);
      if (call.later !== undefined) socket.write(call.later);
      await settle();
      return received;
    };
  };
  const token = await giveToken(gateway, { name: "clerk", roleNames: ["staff"] });
  const number = tokensIn(gateway.reader.system).at(-1)?.number ?? assert.fail("it was issued");
  return { gateway, token, number, open };
}

for (const [name, call] of Object.entries(CALLS)) {
  test(`No data follows the loss of a right: ${name}`, async (context) => {
    const leaks: string[] = [];
    for (const [loss, { hasToken, decide }] of Object.entries(LOSSES)) {
      const { gateway, token, number, open } = await start(context);
      await change(gateway, requireTokens(hasToken));
      const finish = await open(call, hasToken ? token : undefined);
      await change(gateway, decide(number));
      if (call.data.test(await finish())) leaks.push(loss);
    }
    assert.deepEqual(leaks, []);
  });

  test(`The change of another role holds back no data: ${name}`, async (context) => {
    const { gateway, token, open } = await start(context);
    const finish = await open(call, token);
    await change(gateway, setRole("others", undefined));
    assert.match(await finish(), call.data);
  });
}

test("A blocked call gets the data that its changed role still allows", async (context) => {
  for (const name of ["XREAD", "BLPOP", "a waiting claim", "SUBSCRIBE"]) {
    const call = CALLS[name] ?? assert.fail(name);
    const { gateway, token, open } = await start(context);
    const finish = await open(call, token);
    await change(gateway, setRole("staff", [SHOP, { ...SHOP, prefix: "blog/" }]));
    assert.match(await finish(), call.data, name);
  }
});

test("A watch that begins after a change of its role gets data", async (context) => {
  for (const name of ["an HTTP watch", "an etcd watch"]) {
    const call = CALLS[name] ?? assert.fail(name);
    const { gateway, token, open } = await start(context);
    await open(call, token);
    await change(gateway, setRole("staff", [SHOP, { ...SHOP, prefix: "blog/" }]));
    assert.match(await (await open(call, token))(), call.data, name);
  }
});

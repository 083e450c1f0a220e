import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { connect, type SecureContextOptions } from "node:tls";
import type { Protocol } from "../../../clients/contract.ts";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { createLogger } from "../../platform/logger.ts";
import { Certificate } from "../../platform/tls/certificate.ts";
import { OwnFiles, pem } from "../../platform/tls/testing/files.ts";
import { newToken } from "../access/token.ts";
import { encode } from "../resp/testing/talker.ts";
import {
  httpRequest,
  openPorts,
  PROTOCOLS,
  requireToken,
  say,
  WATCHING,
  writing,
} from "../testing/three-ports.ts";

type Ports = Awaited<ReturnType<typeof openPorts>>;

const WRITE: Readonly<Record<Protocol, string>> = {
  http: "PUT /v1/kv/*",
  redis: "set",
  etcd: "KV/Put",
};

/** Opens the ports, and waits until the first call of etcd has written its setting. */
async function opened(context: Parameters<typeof openPorts>[0]): Promise<Ports> {
  const ports = await openPorts(context);
  await ports.ask("etcd", httpRequest("POST /v3/maintenance/status", ""));
  return ports;
}

/** Lets the writes of a request take this long. `meanwhile` runs while they wait. */
async function delayed({ gateway, clock }: Ports, ms: number, meanwhile = async () => {}) {
  const before = gateway.submitted;
  gateway.isHolding = true;
  while (gateway.submitted === before) await nextTurn();
  await meanwhile();
  clock.nowMs += ms;
  gateway.isHolding = false;
  gateway.release();
}

for (const at of PROTOCOLS) {
  test(`${at}: writes, refusals and failed logins are counted and audited, without values`, async (context) => {
    const { gateway, ask, audited, activity } = await opened(context);
    const { shop: token } = await requireToken(gateway);
    await ask(at, writing(at, "shop/ä\n", { token }));
    await ask(at, writing(at, "bank/a", { token }));
    gateway.writeOutcome = { kind: "not-applied", reason: "over-quota", leader: undefined };
    await ask(at, writing(at, "shop/b", { token }));
    gateway.writeOutcome = { kind: "unknown", reason: "timeout" };
    await ask(at, writing(at, "shop/c", { token }));
    assert.deepEqual(
      audited.map(({ token, protocol, command, keys, outcome }) => [
        token,
        protocol,
        command,
        keys,
        outcome,
      ]),
      [
        ["shop", at, WRITE[at], ["shop/ä\n"], "ok"],
        ["shop", at, WRITE[at], ["bank/a"], "forbidden"],
        ["shop", at, WRITE[at], ["shop/b"], "full"],
        ["shop", at, WRITE[at], ["shop/c"], "unavailable"],
      ],
    );
    const counts = activity.view().commands.find(({ command }) => command === WRITE[at]);
    assert.deepEqual([counts?.count, counts?.errors], [4, 3]);
    await ask(at, writing(at, "shop/a", { token: newToken() }));
    assert.deepEqual([audited[4]?.["token"], audited[4]?.["outcome"]], [null, "unauthenticated"]);
    assert.match(String(audited[4]?.["address"]), /^127\.0\.0\.1:\d+$/u);
    assert.doesNotMatch(JSON.stringify(audited), /secret|c2VjcmV0|rkv_/u);
  });

  test(`${at}: a missing or foreign certificate is audited as a failed login`, async (context) => {
    const files = new OwnFiles({ needsClientCertificate: true });
    context.after(() => files.remove());
    const log = createLogger({ level: "error", format: "json", nodeId: 1 });
    const certificate = new Certificate(files, new ManualClock(), log);
    const { dial, audited } = await openPorts(context, { certificate });
    const writeWith = async (papers: SecureContextOptions): Promise<string> => {
      const socket = await dial(at);
      const address = `127.0.0.1:${socket.localPort}`;
      const lines = audited.length;
      const secure = connect({ socket, ca: pem("authority.pem"), ...papers });
      await say(
        secure.on("error", () => secure.destroy()),
        writing(at, "a"),
      );
      while (audited.length === lines) await nextTurn();
      return address;
    };
    // A handshake that only breaks off is no login.
    await once((await dial(at)).end(Buffer.of(0x16, 3, 1)).resume(), "close");
    // The HTTP port completes the handshake, and refuses the request.
    const refused = at === "http" ? WRITE.http : "certificate";
    const addresses = [
      await writeWith({}),
      await writeWith({ cert: pem("foreign.pem"), key: pem("client-key.pem") }),
      await writeWith({ cert: pem("client.pem"), key: pem("client-key.pem") }),
    ];
    assert.deepEqual(
      audited.map(({ protocol, address, command, outcome }) => [
        protocol,
        address,
        command,
        outcome,
      ]),
      [
        [at, addresses[0], refused, "unauthenticated"],
        [at, addresses[1], refused, "unauthenticated"],
        [at, addresses[2], WRITE[at], "ok"],
      ],
    );
  });

  test(`${at}: a slow request names its client, which is listed until it leaves`, async (context) => {
    const ports = await opened(context);
    const { shop: token } = await requireToken(ports.gateway);
    await Promise.all([delayed(ports, 49), ports.ask(at, writing(at, "shop/fast", { token }))]);
    const socket = await ports.dial(at);
    await Promise.all([delayed(ports, 50), say(socket, writing(at, "shop/slow", { token }))]);
    const sender = {
      protocol: at,
      address: `127.0.0.1:${socket.localPort}`,
      token: "shop",
      name: "",
    };
    const [entry, ...more] = ports.activity.slow;
    const wanted = { ...sender, id: 0, durationMs: 50, command: WRITE[at], keys: ["shop/slow"] };
    assert.deepEqual([entry, ...more], [{ ...wanted, time: entry?.time }]);
    const listed = () =>
      ports.activity.view().clients.find(({ address }) => address === sender.address);
    assert.deepEqual([listed()?.token, listed()?.lastCommand], ["shop", WRITE[at]]);
    socket.destroy();
    while (listed() !== undefined) await nextTurn();
  });

  test(`${at}: a watch is counted at once, and has no duration`, async (context) => {
    const { ask, activity } = await opened(context);
    await ask(at, WATCHING[at]);
    const [meter] = activity.meters
      .of(at)
      .filter(({ command }) => /watch|subscribe/iu.test(command) && !command.startsWith("Health"));
    assert.equal(meter?.count, 1);
    assert.equal(meter.seconds.sum, 0);
  });
}

const LEAVING = [
  ...PROTOCOLS.map((at) => [at, at, writing(at, "a")] as const),
  ["node:http", "http", writing("http", "a").replace("Host:", "TE: trailers\r\nHost:")] as const,
];
for (const [name, at, request] of LEAVING) {
  test(`${name}: a write is audited although its client has left before the answer`, async (context) => {
    const ports = await opened(context);
    const socket = await ports.dial(at);
    const before = ports.servers[at].connectionCount;
    socket.write(request);
    await delayed(ports, 0, async () => {
      const open = Math.max(before, ports.servers[at].connectionCount);
      socket.resetAndDestroy();
      while (ports.servers[at].connectionCount === open) await nextTurn();
    });
    await nextTurn();
    assert.deepEqual(
      ports.audited.map(({ keys, outcome }) => [keys, outcome]),
      [[["a"], "ok"]],
    );
  });
}

test("the keys of transactions, ranges and locks are audited, and other parameters are not", async (context) => {
  const { ask, audited } = await opened(context);
  const put = (key: string) => ({ op: "put", key, value: "secret" });
  await ask("http", httpRequest("POST /v1/txn", JSON.stringify({ then: [..."abcd"].map(put) })));
  await ask("http", httpRequest("POST /v1/txn", '{"then":[{"op":"get","key":"a"}]}'));
  await ask("http", httpRequest("DELETE /v1/kv?prefix=a+%FF%5C", ""));
  await ask("http", httpRequest("DELETE /v1/kv/a?db=2&oops", ""));
  await ask("http", httpRequest("POST /v1/locks/a%2Fb/renew?token=77", "{}"));
  await ask("http", httpRequest("DELETE /v1/sessions/77", ""));
  const inner = {
    request_txn: { success: [{ request_delete_range: { key: "Yg==", range_end: "AA==" } }] },
  };
  await ask(
    "etcd",
    httpRequest(
      "POST /v3/kv/txn",
      JSON.stringify({ success: [{ request_put: { key: "YQ==" } }, inner] }),
    ),
  );
  await ask(
    "etcd",
    httpRequest("POST /v3/auth/authenticate", '{"name":"secret","password":"secret"}'),
  );
  assert.deepEqual(
    audited.map(({ keys, ranges }) => [keys, ranges]),
    [
      [["a", "b", "c", "d"], undefined],
      [[], [["a \\xff\\\\", "a \\xff]"]]],
      [["a"], undefined],
      [["a/b"], undefined],
      [[], undefined],
      [["a"], [["b", null]]],
      [[], undefined],
    ],
  );
});

/** Sends the commands as one pipeline, and resolves with all replies. */
async function pipeline({ dial }: Ports, lines: readonly string[]): Promise<string> {
  const socket = await dial("redis");
  socket.write([...lines, "QUIT"].map((line) => encode(line.split(" "))).join(""));
  return (await socket.toArray()).join("");
}

test("each error of a Redis pipeline is that of its own command, and EXEC stands for its writes", async (context) => {
  const ports = await opened(context);
  await pipeline(ports, [
    "SET a x\r\n-OOM",
    "MGET a b",
    "GET",
    "GET a",
    "NoSuch secret",
    "INCR a",
    "MSET c 1 d 2",
    "MULTI",
    "SET e 1",
    "GET f",
    "INCR a",
    "EXEC",
    "MULTI",
    "SET g 1",
    "DISCARD",
    "MULTI",
    "GET a",
    "EXEC",
    "SUBSCRIBE x y",
    "GET h",
  ]);
  assert.deepEqual(
    ports.audited.map(({ command, keys, outcome }) => `${command} ${keys} ${outcome}`),
    [
      "set a ok",
      "get  invalid",
      "unknown  invalid",
      "incr a invalid",
      "mset c,d ok",
      "exec e,a invalid",
      "get h invalid",
    ],
  );
});

test("a Redis write is audited with its database", async (context) => {
  const ports = await opened(context);
  await pipeline(ports, [
    "SET a 1",
    "SELECT 3",
    "SET b 1",
    "MULTI",
    "SELECT 4",
    "SET c 1",
    "SELECT 5",
    "EXEC",
  ]);
  assert.deepEqual(
    ports.audited.map(({ database, keys }) => `${database} ${keys}`),
    ["0 a", "3 b", "4 c"],
  );
});

test("the audit log has the keys that a script or a command writes without declaring them", async (context) => {
  const ports = await opened(context);
  const script = "redis.call('set','b','secret');redis.call('select',2);redis.call('del','c')";
  const replies = await pipeline(ports, [
    `EVAL ${script};return(redis.call('get','read')) 1 a`,
    "SELECT 1",
    "GEOADD g 1 1 secret",
    "GEORADIUS g 1 1 1 km STORE near",
    "SORT g ALPHA STORE sorted",
    "MOVE g 0",
    "COPY near far DB 3",
    "FLUSHDB",
    "MULTI",
    "SET d 1",
    "EVAL redis.call('incr','e') 0",
    "EXEC",
  ]);
  assert.match(replies, /^\$-1\r\n\+OK\r\n.*\*2\r\n\+OK\r\n\$-1\r\n\+OK\r\n$/su);
  assert.deepEqual(
    ports.audited.map(({ database, keys, ranges = "" }) => `${database} ${keys}${ranges}`),
    [
      "0 a,b,\\2:c",
      "1 g",
      "1 g,near",
      "1 g,sorted",
      "1 g,\\0:g",
      "1 near,far,\\3:far",
      "1 ,",
      "1 d,e",
    ],
  );
});

test("SLOWLOG has one entry for a slow pipeline, and is only for admins", async (context) => {
  const ports = await opened(context);
  const writes = ["CLIENT SETNAME shop", "SET a secret", "SET b secret"];
  await Promise.all([delayed(ports, 70), pipeline(ports, writes)]);
  assert.match(
    (await pipeline(ports, ["SLOWLOG GET 1"])).replaceAll("\r\n", " "),
    /^\*1 \*6 :\d :\d+ :70000 \*2 \$3 set \$1 a \$\d+ 127.0.0.1:\d+ \$4 shop \+OK $/u,
  );
  assert.match(await pipeline(ports, ["SLOWLOG RESET", "SLOWLOG LEN"]), /^\+OK\r\n:0\r\n/u);
  const { shop: token } = await requireToken(ports.gateway);
  assert.match(await pipeline(ports, [`AUTH ${token}`, "SLOWLOG LEN"]), /-NOPERM/u);
  assert.match(
    await ports.ask("http", httpRequest("GET /v1/clients", "", { token })),
    /^HTTP.{5}403/u,
  );
});

test("INFO has the limit on memory, hits and misses, and the counts of commands", async (context) => {
  const ports = await opened(context);
  const counts = { keys: 0, leases: 0, locks: 0, sessions: 0, memoryBytes: 0 };
  ports.gateway.statusOverrides = { holdings: { ...counts, stateBytes: 5, stateBytesMax: 900 } };
  await pipeline(ports, ["SET a 1", "GET a", "GET b", "MGET a b c", "GET"]);
  const lines = (await pipeline(ports, ["INFO ALL"])).split("\r\n");
  for (const line of [
    "used_memory:5",
    "maxmemory:900",
    "keyspace_hits:2",
    "keyspace_misses:3",
    "cmdstat_get:calls=3,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=1",
  ]) {
    assert.ok(lines.includes(line), line);
  }
  assert.doesNotMatch(await pipeline(ports, ["INFO"]), /cmdstat/u);
  assert.match(await pipeline(ports, ["CONFIG GET maxmemory"]), /\r\n900\r\n/u);
});

test("A request that waits for the reports of members is counted, but not timed", async (context) => {
  const { ask, activity } = await openPorts(context);
  for (const path of ["/metrics", "/v1/members", "/v1/cluster"]) {
    await ask("http", httpRequest(`GET ${path}`, ""));
  }
  const used = activity.meters.of("http").filter(({ count }) => count > 0);
  assert.deepEqual(
    used.map(({ seconds }) => seconds.count),
    [0, 0, 0],
  );
});

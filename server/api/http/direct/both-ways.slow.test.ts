/**
 * Each request must get the same answer, byte for byte, whether its connection is served directly
 * or by node:http. Two servers with equal stores get the same requests. On the second one, a first
 * request hands each connection over to node:http.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import type { Socket } from "node:net";
import { after, before, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { connect as connectSecurely } from "node:tls";
import { SeededRandom } from "../../../../raft/index.ts";
import { pem } from "../../../platform/tls/testing/files.ts";
import {
  type Fixture,
  type FixtureOptions,
  openSocket,
  startFixture,
} from "../testing/http-fixture.ts";
import { damage, randomRequest } from "../testing/random-requests.ts";

const SEED = 20_261_224;
const ROUNDS = 400;
const CERTIFICATE = {
  context: { cert: pem("first.pem"), key: pem("first-key.pem") },
  needsClientCertificate: false,
  onRenewed: () => {},
};

let direct: Fixture;
let ordinary: Fixture;

async function start(options: FixtureOptions): Promise<void> {
  direct = await startFixture({ valueBytesMax: 100_000, ...options });
  ordinary = await startFixture({ valueBytesMax: 100_000, ...options });
}

async function stop(): Promise<void> {
  await direct.close();
  await ordinary.close();
}

before(() => start({}));
after(stop);

const HOST = "Host: localhost\r\n";
const LIVEZ = `GET /livez HTTP/1.1\r\n${HOST}\r\n`;

function get(target: string, headers = ""): string {
  return `GET ${target} HTTP/1.1\r\n${HOST}${headers}\r\n`;
}

function put(target: string, body: string, headers = "", method = "PUT"): string {
  const length = `Content-Length: ${body.length}\r\n`;
  return `${method} ${target} HTTP/1.1\r\n${HOST}${headers}${length}\r\n${body}`;
}

function transact(body: object, headers = ""): string {
  return put("/v1/txn", JSON.stringify(body), headers, "POST");
}

function open(port: number, isSecure: boolean): Promise<Socket> {
  if (!isSecure) return openSocket(port);
  return new Promise((resolve) => {
    const socket = connectSecurely({ port, host: "127.0.0.1", rejectUnauthorized: false }, () =>
      resolve(socket),
    );
    socket.on("error", () => {});
  });
}

/** The first answer on such a connection comes from node:http, as do all later ones. */
async function openHandedOver(port: number, isSecure: boolean): Promise<Socket> {
  const socket = await open(port, isSecure);
  socket.write(LIVEZ);
  await once(socket, "data");
  return socket;
}

/** Sends the pieces one by one and half-closes. Returns all answers, without dates and new ids. */
async function converse(socket: Socket, pieces: readonly string[]): Promise<string> {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk) => chunks.push(chunk));
  const closed = once(socket, "close");
  socket.setNoDelay(true);
  for (const piece of pieces) {
    if (socket.writable) socket.write(piece, "latin1");
    // Both ends are in this process, and the server reads in its next turn.
    await nextTurn();
    await nextTurn();
  }
  socket.end();
  await closed;
  return Buffer.concat(chunks)
    .toString("latin1")
    .replaceAll(/^Date: .*$/gmu, "Date: …")
    .replaceAll(/"id":"rs-[^"]*"/gu, '"id":"…"')
    .replaceAll(/(?<=Content-Length: )(\d+)(\r\n\r\n.*)/gu, (_, length: string, body: string) => {
      // The random ids of leases differ in length.
      const rest = body.replaceAll(/(?<="id":)\d+(?=,"ttlMs")/gu, "");
      return `${Number(length) - body.length + rest.length}${rest}`;
    });
}

function bothAnswers(pieces: readonly string[], isSecure = false): Promise<[string, string]> {
  return Promise.all([
    open(direct.port, isSecure).then((socket) => converse(socket, pieces)),
    openHandedOver(ordinary.port, isSecure).then((socket) => converse(socket, pieces)),
  ]);
}

async function assertSame(...pieces: readonly string[]): Promise<string> {
  const [one, other] = await bothAnswers(pieces);
  const context = JSON.stringify(pieces).slice(0, 300);
  assert.equal(one, other, context);
  assert.equal(direct.gateway.reader.revision, ordinary.gateway.reader.revision, context);
  assert.deepEqual([...direct.errors, ...ordinary.errors], [], context);
  return one;
}

const VALID = [
  put("/v1/kv/a", "1"),
  put("/v1/kv/a", '{"b":[1,2]}', "Content-Type: application/json\r\n"),
  put("/v1/kv/a?prev", "\u00ff\u0000\u0001", "Content-Type: application/octet-stream\r\n"),
  get("/v1/kv/a"),
  get("/v1/kv/a?raw"),
  get("/v1/kv/a", "Accept: application/octet-stream\r\n"),
  put("/v1/kv/a", "\u00c3\u00a9t\u00c3\u00a9 \u00f0\u009f\u0098\u0080"),
  get("/v1/kv/a"),
  get("/v1/kv/a?raw&consistency=stale"),
  get("/v1/kv/a", 'If-None-Match: "4"\r\n'),
  get("/v1/kv/a?raw", 'If-None-Match: "4"\r\n'),
  get("/v1/kv/a?history=true"),
  get("/v1/kv/a?revision=1"),
  get("/v1/kv/a?minRevision=1&explain"),
  get("/v1/kv/absent"),
  put("/v1/kv/a", "x", "If-None-Match: *\r\n"),
  put("/v1/kv/a", "x", 'If-Match: "4"\r\n'),
  put("/v1/kv/empty", ""),
  get("/v1/kv/empty?raw"),
  put("/v1/kv/%00%FF/../..//%2e?ttl=5s", "odd"),
  get("/v1/kv/%00%FF/../..//%2e"),
  put("/v1/kv/k", "1", "Idempotency-Key: once\r\n"),
  put("/v1/kv/k", "1", "Idempotency-Key: once\r\n"),
  put("/v1/kv/k", "1", "Session: unknown;1;1\r\n"),
  "DELETE /v1/kv/k?prev HTTP/1.1\r\nHost: localhost\r\n\r\n",
  put("/v1/kv/k", "{}", "", "DELETE"),
  put("/v1/kv/a", "{}", "", "GET"),
  transact({
    then: [
      { op: "put", key: "t", value: "1" },
      { op: "get", key: "t" },
    ],
  }),
  transact({
    compare: [{ key: "t", target: "exists", value: true }],
    then: [{ op: "get", key: "t" }],
    else: [],
  }),
  put("/v1/kv/large", "x".repeat(90_000)),
  put("/v1/kv/middle", "é".repeat(16_000)),
  get("/v1/kv/large"),
  get("/v1/kv/large?raw"),
  get("/v1/kv/middle"),
  put("/v1/kv/large?prev", "x", "If-Match: *\r\n"),
  get("/v1/kv?prefix=a"),
  get("/v1/kv?prefix=", "Accept: application/x-ndjson\r\n"),
  put("/v1/sessions", "{}", "", "POST"),
  put("/v1/kv/s", "1", "Session: s-1-1;1;1\r\n"),
  put("/v1/leases", '{"ttlMs":60000}', "", "POST"),
  get("/v1/leases"),
  // nginx sends these with and without connections that it keeps.
  get(
    "/v1/kv/a",
    "X-Real-IP: 192.0.2.1\r\nX-Forwarded-For: 192.0.2.1\r\nX-Forwarded-Proto: https\r\n",
  ),
  `GET /v1/kv/a HTTP/1.0\r\n${HOST}Connection: close\r\n\r\n`,
];

const ODD = [
  put("/v1/kv/k", "a body", "", "DELETE"),
  put("/v1/kv/a", "in a GET", "", "GET"),
  transact({ then: "nothing" }),
  LIVEZ,
  get("/v1/kv?key=a"),
  get("/v1/kv/"),
  get("/v1/kv/a?unknown"),
  get("/v1/kv/%"),
  get("/v1/kv/a?raw=maybe"),
  get(`/v1/kv/${"k".repeat(1_025)}`),
  get(`/v1/kv/${"k".repeat(9_000)}`),
  get("/v1/kv/a|b"),
  get("/v1/kv/a\\b"),
  get("/v1/kv/a#b"),
  get("http://localhost/v1/kv/a"),
  get("/v1/kv/a", "Connection: close\r\n"),
  get("/v1/kv/a", "Connection: Keep-Alive\r\n"),
  get("/v1/kv/a", "connection: upgrade\r\nUpgrade: h2c\r\n"),
  get("/v1/kv/a", "Keep-Alive: timeout=5\r\nTE: trailers\r\n"),
  get("/v1/kv/a", "Accept:application/octet-stream  \t\r\n"),
  get("/v1/kv/a", "X-Empty:\r\nX-Spaces:   \r\n"),
  get("/v1/kv/a", "Accept: text/html\r\nAccept: application/octet-stream\r\n"),
  get("/v1/kv/a", "__proto__: x\r\nconstructor: y\r\n"),
  get("/v1/kv/a", "If-Match: *\r\n"),
  get("/v1/kv/a", `X: ${"a".repeat(5_000)}\r\n`),
  get("/v1/kv/a", `X: ${"a".repeat(9_000)}\r\n`),
  get("/v1/kv/a", Array.from({ length: 70 }, (_, index) => `X${index}: a\r\n`).join("")),
  get("/v1/kv/a", "Origin: http://evil.example\r\n"),
  put("/v1/kv/b", "x", "Origin: http://evil.example\r\n"),
  put("/v1/kv/b", "x", "Origin: http://localhost\r\n"),
  put("/v1/kv/b", "x", "Content-Encoding: gzip\r\n"),
  put("/v1/kv/b", "x", "Content-Range: bytes 0-1/2\r\n"),
  put("/v1/kv/b", "x", "Expect: 100-continue\r\n"),
  put("/v1/kv/b", "x".repeat(100_001)),
  put("/v1/kv/b", "{", "Content-Type: application/json\r\n"),
  put("/v1/kv/b", "x", "", "POST"),
  put("/v1/kv/b", "x", "", "PATCH"),
  `HEAD /v1/kv/a HTTP/1.1\r\n${HOST}\r\n`,
  `HEAD /v1/kv/a?raw HTTP/1.1\r\n${HOST}\r\n`,
  `GET /v1/kv/a HTTP/1.0\r\n\r\n`,
  `GET /v1/kv/a HTTP/1.0\r\n${HOST}Connection: keep-alive\r\n\r\n`,
  "GET /v1/kv/a HTTP/1.1\r\n\r\n",
  "GET /v1/kv/a HTTP/1.1\r\nHost: evil.example\r\n\r\n",
  "GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nHost: localhost\r\n\r\n",
  `PUT /v1/kv/b HTTP/1.1\r\n${HOST}\r\n`,
  `PUT /v1/kv/b HTTP/1.1\r\n${HOST}Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n`,
];

const PUT_B = `PUT /v1/kv/b HTTP/1.1\r\n${HOST}`;
const HOSTILE = [
  `${PUT_B}Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
  `${PUT_B}Content-Length: 1\r\nContent-Length: 2\r\n\r\nxx`,
  `${PUT_B}Content-Length: 1, 1\r\n\r\nx`,
  `${PUT_B}Content-Length: +1\r\n\r\nx`,
  `${PUT_B}Content-Length: 0x1\r\n\r\nx`,
  `${PUT_B}Content-Length: 01\r\n\r\nx`,
  `${PUT_B}Content-Length:\r\n\r\nx`,
  `${PUT_B}Content-Length: 1 \r\n\r\nx`,
  `${PUT_B}Content-Length: 99999999999999999999\r\n\r\nx`,
  `${PUT_B}X: a\r\n b\r\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B}X : a\r\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B} X: a\r\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B}: a\r\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B}(X): a\r\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B}X\r\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B}X: a\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B}X: a\rb\r\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B}X: a\u0000b\r\nContent-Length: 1\r\n\r\nx`,
  `${PUT_B}X: \u00e9\r\nContent-Length: 1\r\n\r\nx`,
  "GET /v1/kv/a  HTTP/1.1\r\nHost: localhost\r\n\r\n",
  "GET  /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n",
  "GET /v1/kv/a HTTP/1.2\r\nHost: localhost\r\n\r\n",
  "GET /v1/kv/a\u00e9 HTTP/1.1\r\nHost: localhost\r\n\r\n",
  "GET /v1/kv/a HTTP/1.1\nHost: localhost\n\n",
  "\r\nGET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n",
  "get /v1/kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n",
  "\u0016\u0003\u0001\u0002\u0000",
  "GET /v1/kv/a",
  "",
];

test("valid, odd and hostile requests get the same answer by both ways", async () => {
  for (const bytes of VALID)
    assert.doesNotMatch(await assertSame(bytes), /^HTTP\/1\.1 400/u, bytes);
  for (const bytes of [...ODD, ...HOSTILE]) await assertSame(bytes);
  await assertSame(`${PUT_B}Content-Length: 5\r\n\r\nhalf`);
  // The next request shows whether the connection is still in order.
  const next = get("/v1/kv/a");
  for (const bytes of [...VALID, ...ODD, ...HOSTILE]) await assertSame(bytes, next);
});

test("requests that are sent together get the same answers by both ways", async () => {
  const answers = await assertSame(VALID.join(""));
  assert.equal(answers.match(/HTTP\/1\.1 /gu)?.length, VALID.length);
  for (const bytes of ODD) {
    await assertSame(put("/v1/kv/a", "before") + bytes + put("/v1/kv/a", "after"));
    await assertSame(put("/v1/kv/a", "before"), bytes + put("/v1/kv/a", "after"));
  }
  // Bytes that are not HTTP end the connection, with or without the answer before them.
  for (const bytes of HOSTILE) {
    const [one, other] = await bothAnswers([get("/v1/kv/a") + bytes + get("/v1/kv/a")]);
    assert(one.startsWith(other) || other.startsWith(one), `${bytes}: ${one} / ${other}`);
  }
});

test("a request may arrive in two parts, wherever it is split", async () => {
  for (const bytes of [get("/v1/kv/a"), put("/v1/kv/a", "12"), get("/v1/kv/a", "X: a\r\n b\r\n")]) {
    for (let at = 1; at < bytes.length; at++) {
      await assertSame(bytes.slice(0, at), bytes.slice(at));
    }
  }
  await assertSame(...put("/v1/kv/a", "byte by byte"));
});

/** Sends the first piece, and the others before it is answered. */
async function holding<Result>(converse: () => Promise<Result>): Promise<Result> {
  const gateways = [direct.gateway, ordinary.gateway];
  const submitted = gateways.map((gateway) => gateway.submitted);
  for (const gateway of gateways) gateway.isHolding = true;
  const result = converse();
  while (gateways.every((gateway, index) => gateway.submitted === submitted[index])) {
    await nextTurn();
  }
  for (let turn = 0; turn < 30; turn++) await nextTurn();
  for (const gateway of gateways) {
    gateway.isHolding = false;
    gateway.release();
  }
  return result;
}

test("what is sent before an answer waits for it by both ways", async () => {
  for (const pieces of [
    [put("/v1/kv/a", "1"), get("/v1/kv/a")],
    [put("/v1/kv/a", "2"), LIVEZ, get("/v1/kv/a")],
    [put("/v1/kv/a", "3"), get("/v1/kv/a") + put("/v1/kv/a", "4"), get("/v1/kv/a")],
  ]) {
    const answers = await holding(() => assertSame(...pieces));
    assert.match(answers, /^HTTP\/1\.1 200 .*HTTP\/1\.1 200 /su);
  }
});

test("nonsense behind a request does not cost its answer", async () => {
  for (const nonsense of ["nonsense\r\n\r\n", "GET /v1/kv/a"]) {
    const [answers] = await holding(() => bothAnswers([put("/v1/kv/a", "x"), nonsense]));
    assert.match(answers, /^HTTP\/1\.1 200 .*HTTP\/1\.1 400 /su);
  }
});

test("random requests get the same answers by both ways", async () => {
  const random = new SeededRandom(SEED);
  let same = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const pieces = Array.from({ length: 1 + random.below(3) }, () => {
      const bytes = randomRequest(random);
      return random.below(4) === 0 ? damage(random, bytes) : bytes;
    });
    const context = `seed ${SEED}, round ${round}: ${JSON.stringify(pieces)}`;
    const [one, other] = await bothAnswers(pieces);
    // Bytes behind a request that are not HTTP can cost it its answer. If the end of a request
    // never arrives, node:http may have refused its beginning before.
    const isAlike = one.startsWith(other) || other.startsWith(one) || other.endsWith(one);
    assert(isAlike, `${context}: ${one} / ${other}`);
    assert.equal(direct.gateway.reader.revision, ordinary.gateway.reader.revision, context);
    if (one === other) same++;
  }
  assert(same > ROUNDS * 0.9, `only ${same} of ${ROUNDS} are the same`);
});

test("the answers over TLS are the same, too", async () => {
  await stop();
  await start({ certificate: CERTIFICATE });
  for (const bytes of [...VALID, ...ODD, ...HOSTILE]) {
    const [one, other] = await bothAnswers([bytes], true);
    assert.equal(one, other, bytes.slice(0, 300));
  }
});

import assert from "node:assert/strict";
import { connect } from "node:net";
import { after, before, test } from "node:test";
import { ByteWriter } from "../../../../storage/index.ts";
import { encodeEnvelope } from "../encoding/peer-codec.ts";
import type { Handshake } from "../security/handshake.ts";
import {
  BODY_TAG_BYTES,
  RECORD_PREFIX_BYTES,
  RecordSealer,
  SealedBody,
  type SessionKeys,
} from "../security/seal.ts";
import { envelope, LoopbackNode } from "../testing/loopback.ts";
import { METADATA } from "../testing/memory-snapshots.ts";
import { provenCall } from "../testing/proven-call.ts";
import type { CallLine } from "../wire.ts";

const TIMEOUT = { timeout: 10_000 };
const node = new LoopbackNode(2);

before(() => node.listen());
after(() => node.close());

const POST = { method: "POST", path: "/raft/messages" } as const;

interface Call {
  readonly lines: readonly string[];
  readonly keys: SessionKeys;
}

async function callOf(line: CallLine = POST, change: Partial<Handshake> = {}): Promise<Call> {
  const { headers, keys } = await provenCall(node.port, line, change);
  return { lines: Object.entries(headers).map(([name, value]) => `${name}: ${value}`), keys };
}

async function headersOf(line?: CallLine, change?: Partial<Handshake>): Promise<readonly string[]> {
  return (await callOf(line, change)).lines;
}

/** Sends the exact bytes. Resolves with the response when the other side closes. */
function raw(bytes: Buffer): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port: node.port, host: "127.0.0.1" }, () => socket.write(bytes));
    let answer = "";
    socket.setEncoding("latin1");
    socket.on("data", (text: string) => {
      answer += text;
    });
    socket.on("close", () => resolve(answer));
    socket.on("error", reject);
  });
}

async function exchange(
  line: string,
  headers: readonly string[],
  body: Buffer = Buffer.alloc(0),
): Promise<string> {
  const isCalled = headers.some((header) => header.startsWith("host: "));
  const host = isCalled ? [] : [`host: 127.0.0.1:${node.port}`];
  const head = [`${line} HTTP/1.1`, ...host, ...headers, "", ""].join("\r\n");
  return await raw(Buffer.concat([Buffer.from(head, "latin1"), body]));
}

async function verdict(line: string, headers: readonly string[], body?: Buffer): Promise<string> {
  const answer = await exchange(line, [...headers, "connection: close"], body);
  return `${answer.slice(9, 12)} ${/x-raft-refusal: (\w+)/i.exec(answer)?.[1] ?? ""}`.trimEnd();
}

async function upgradeVerdict(line: string, headers: readonly string[]): Promise<string> {
  const answer = await exchange(line, [...headers, "connection: upgrade"]);
  return `${answer.slice(9, 12)} ${/x-raft-refusal: (\w+)/i.exec(answer)?.[1] ?? ""}`.trimEnd();
}

function heartbeats(count: number, from = 1, to = 2): Buffer {
  const writer = new ByteWriter();
  for (let readRound = 0; readRound < count; readRound += 1) {
    encodeEnvelope(
      writer,
      envelope(from, to, { kind: "heartbeat", commitIndex: 0, readRound, time: 0 }),
    );
  }
  return Buffer.from(writer.take());
}

const CONTROL = { method: "GET", path: "/raft/stream?channel=control" } as const;
const UPGRADE = ["upgrade: raft-kv", "connection: upgrade"];

/** Returns a body followed by its authentication tag. */
function sealed(contents: Buffer, { keys }: Call): Buffer {
  const pieces: Buffer[] = [];
  const write = (bytes: Uint8Array): void => void pieces.push(Buffer.from(bytes));
  const body = new SealedBody({ write, end: () => undefined }, keys.fromCaller);
  body.write(contents);
  body.end();
  return Buffer.concat(pieces);
}

function records({ keys }: Call, ...contents: readonly Buffer[]): Buffer {
  const sealer = new RecordSealer(keys.fromCaller);
  return Buffer.concat(contents.flatMap((each) => sealer.sealAll([each])));
}

async function post(contents: Buffer, ...headers: readonly string[]): Promise<string> {
  const call = await callOf();
  const body = sealed(contents, call);
  const all = [...call.lines, `content-length: ${body.length}`, ...headers];
  return await verdict("POST /raft/messages", all, body);
}

test("client routes and everything else are 404 on the peer port", TIMEOUT, async () => {
  const lines = ["GET /v1/kv/a", "PUT /v1/kv/a", "GET /", "GET /livez", "TRACE /raft/stream"];
  for (const line of [...lines, "GET /raft/messages", "POST /raft/stream", "GET /raft/../raft"]) {
    assert.equal(await verdict(line, await headersOf()), "404 NOT_FOUND", line);
  }
  const h2c = ["upgrade: h2c"];
  assert.equal(await upgradeVerdict("GET /v1/status", h2c), "404 NOT_FOUND");
});

/** No part of this response depends on the node. */
const TOLD_TO_PAGES = [
  "HTTP/1.1 403 Forbidden",
  "x-raft-refusal: NOT_FOR_PAGES",
  "content-length: 0",
  "connection: close",
  "",
  "",
].join("\r\n");

test("a page in a browser is refused on every route and told nothing", TIMEOUT, async () => {
  const marks = [
    "origin: http://page.example",
    "sec-fetch-mode: cors",
    "sec-fetch-site: none",
    // This name resolves to the node, so the browser treats the node as the page's own server.
    `host: page.example:${node.port}`,
    `host: 127.0.0.1.page.example:${node.port}`,
    "host: 127.0.0.1:1",
    "host: 10.0.0.1",
    "host: ",
  ];
  for (const mark of marks) {
    for (const line of ["GET /raft/challenge", "GET /v1/status", "POST /raft/messages"]) {
      const headers = [...(await headersOf()), "content-length: 0", mark];
      const answer = await exchange(line, headers);
      const told = answer.replace(/^date: .*\r\n/im, "");
      assert.equal(told, TOLD_TO_PAGES, `${line} ${mark}`);
    }
  }
});

test("a member may call this node by a name that it does not know", TIMEOUT, async () => {
  const host = "host: behind-a-proxy:80";
  assert.equal(await verdict("GET /raft/challenge", [host, "sec-raft-kv: member"]), "204");
  assert.equal(await verdict("GET /raft/challenge", [`host: LOCALHOST:${node.port}`]), "204");
});

test("a stranger learns nothing about the node from any answer", TIMEOUT, async () => {
  const { path } = CONTROL;
  const routes = [`GET ${path}`, "POST /raft/messages", "POST /raft/snapshot", "GET /", "GET /x"];
  for (const line of routes) {
    const answer = await exchange(line, ["content-length: 0", "connection: close"]);
    const told = [...answer.matchAll(/^(x-raft-[\w-]+): /gim)].map(([, name]) => name);
    const isHarmless = (name = "") => ["x-raft-refusal", "x-raft-versions"].includes(name);
    assert.deepEqual(
      told.filter((name) => !isHarmless(name)),
      [],
      line,
    );
  }
});

test("a stream is opened by an Upgrade to the protocol and nothing else", TIMEOUT, async () => {
  const line = `GET ${CONTROL.path}`;
  assert.equal(await verdict(line, await headersOf(CONTROL)), "426 UPGRADE_REQUIRED");
  const h2c = [...(await headersOf(CONTROL)), "upgrade: h2c"];
  assert.equal(await upgradeVerdict(line, h2c), "426 UPGRADE_REQUIRED");
  for (const query of ["", "?channel=", "?channel=other", "?channel=control&x=1"]) {
    const path = `/raft/stream${query}`;
    const headers = [...(await headersOf({ method: "GET", path })), "upgrade: raft-kv"];
    assert.equal(await upgradeVerdict(`GET ${path}`, headers), "400 BAD_CHANNEL", query);
  }
});

test("a handshake that does not fit is refused on every route", TIMEOUT, async () => {
  const refusals: readonly (readonly [Partial<Handshake>, string])[] = [
    [{ clusterId: "other" }, "403 WRONG_CLUSTER"],
    [{ to: 3 }, "403 WRONG_TARGET"],
    [{ toIncarnation: 9 }, "403 WRONG_TARGET"],
    [{ from: 7 }, "403 UNKNOWN_MEMBER"],
    [{ fromIncarnation: 7 }, "403 WRONG_INCARNATION"],
    [{ nonce: "?" }, "400 BAD_HANDSHAKE"],
    [{ challenge: "x" }, "401 STALE_CHALLENGE"],
  ];
  node.membership = ({ id, incarnation }) => {
    if (id !== 1) return "unknown";
    return incarnation === 101 ? "member" : "wrong-incarnation";
  };
  for (const [change, expected] of refusals) {
    const upgrade = [...(await headersOf(CONTROL, change)), "upgrade: raft-kv"];
    assert.equal(await upgradeVerdict(`GET ${CONTROL.path}`, upgrade), expected);
    for (const path of ["/raft/messages", "/raft/snapshot"]) {
      const headers = [...(await headersOf({ method: "POST", path }, change)), "content-length: 0"];
      assert.equal(await verdict(`POST ${path}`, headers), expected, path);
    }
  }
  node.membership = () => "member";
  assert.deepEqual(node.events, []);
});

test("a captured request is refused when it is played again", TIMEOUT, async () => {
  const call = await callOf();
  const body = sealed(heartbeats(1), call);
  const headers = [...call.lines, `content-length: ${body.length}`];
  node.forget();
  assert.equal(await verdict("POST /raft/messages", headers, body), "204");
  assert.equal(await verdict("POST /raft/messages", headers, body), "401 STALE_CHALLENGE");
  assert.equal(node.messages.length, 1);
});

test("a body of messages is taken whole or not at all", TIMEOUT, async () => {
  node.forget();
  assert.equal(await post(heartbeats(3)), "204");
  assert.equal(node.messages.length, 3);
  node.forget();
  const good = heartbeats(3);
  assert.equal(await post(good.subarray(0, -1)), "400 CUT_SHORT");
  assert.equal(await post(heartbeats(2, 3, 2)), "400 PEER_PROTOCOL");
  assert.equal(await post(heartbeats(2, 1, 3)), "400 PEER_PROTOCOL");
  assert.equal(await post(Buffer.from("not a frame at all")), "400 PEER_PROTOCOL");
  assert.equal(await post(good, "content-encoding: gzip"), "415 UNSUPPORTED_ENCODING");
  assert.deepEqual(node.events, []);
});

test("a body that somebody changed on its way is refused", TIMEOUT, async () => {
  node.forget();
  const good = heartbeats(3);
  for (const at of [0, 30, good.length - 1, good.length + BODY_TAG_BYTES - 1]) {
    const call = await callOf();
    const body = sealed(good, call);
    body[at] = (body[at] ?? 0) ^ 1;
    const headers = [...call.lines, `content-length: ${body.length}`];
    assert.equal(await verdict("POST /raft/messages", headers, body), "400 PEER_PROTOCOL");
  }
  assert.deepEqual(node.events, []);
});

test("a body that claims too much is refused before it is read", TIMEOUT, async () => {
  const snapshot = { method: "POST", path: "/raft/snapshot" } as const;
  const huge = "content-length: 9007199254740991";
  const messages = [...(await headersOf()), huge];
  assert.equal(await verdict("POST /raft/messages", messages), "413 BODY_TOO_LARGE");
  const file = [...(await headersOf(snapshot)), huge];
  assert.equal(await verdict("POST /raft/snapshot", file), "413 BODY_TOO_LARGE");
  const chunked = [...(await headersOf(snapshot)), "transfer-encoding: chunked"];
  assert.equal(await verdict("POST /raft/snapshot", chunked), "411 LENGTH_REQUIRED");
});

test("malformed and oversized requests end with an error of HTTP", TIMEOUT, async () => {
  assert.match(await raw(Buffer.from("nonsense\r\n\r\n")), /^HTTP\/1.1 400 /);
  const large = `x-large: ${"x".repeat(9_000)}`;
  assert.match(await exchange("GET /raft/stream", [large]), /^HTTP\/1.1 431 /);
});

test("a stream that sends nonsense is closed without effect", TIMEOUT, async () => {
  const nonsense = Buffer.alloc(64, 0xff);
  const cases: readonly (readonly [(call: Call) => Buffer, string])[] = [
    [(call) => records(call, heartbeats(1), nonsense), "a frame is too long"],
    [(call) => Buffer.concat([records(call, heartbeats(1)), nonsense]), "a frame is too long"],
    [
      (call) => Buffer.concat([records(call, heartbeats(1)), Buffer.alloc(RECORD_PREFIX_BYTES)]),
      "a record does not match its seal",
    ],
  ];
  for (const [bytesOf, reason] of cases) {
    node.forget();
    const call = await callOf(CONTROL);
    const headers = [...call.lines, ...UPGRADE];
    const answer = await exchange(`GET ${CONTROL.path}`, headers, bytesOf(call));
    assert.match(answer, /^HTTP\/1.1 101 /);
    assert.equal(node.messages.length, 1, "what came with the request and was sound is taken");
    const notices = node.events.filter((event) => event.kind === "notice");
    const notice = { kind: "protocol-error", id: 1, reason };
    assert.deepEqual(notices, [{ kind: "notice", notice }]);
  }
});

test("a term that no cluster reaches is refused, on a stream and in a POST", TIMEOUT, async () => {
  for (const term of [2 ** 33, 2 ** 52 - 1, Number.MAX_SAFE_INTEGER]) {
    const writer = new ByteWriter();
    encodeEnvelope(writer, envelope(1, 2, { kind: "timeout-now" }, term));
    const forged = Buffer.from(writer.take());
    node.forget();
    assert.equal(await post(forged), "400 PEER_PROTOCOL");
    const call = await callOf(CONTROL);
    await exchange(`GET ${CONTROL.path}`, [...call.lines, ...UPGRADE], records(call, forged));
    assert.deepEqual(node.messages, [], `term ${term}`);
  }
});

test("a snapshot announced on a stream is refused: its bytes travel apart", TIMEOUT, async () => {
  const writer = new ByteWriter();
  encodeEnvelope(writer, envelope(1, 2, { kind: "install-snapshot", metadata: METADATA }));
  node.forget();
  const line = { method: "GET", path: "/raft/stream?channel=entries" } as const;
  const call = await callOf(line);
  await exchange(`GET ${line.path}`, [...call.lines, ...UPGRADE], records(call, writer.take()));
  assert.deepEqual(node.messages, []);
});

test("a newer connection of the same member takes the place of the older", TIMEOUT, async () => {
  const open = async (): Promise<Promise<string>[]> => {
    const call = await callOf(CONTROL);
    const headers = [...call.lines, ...UPGRADE];
    return [exchange(`GET ${CONTROL.path}`, headers, records(call, heartbeats(1)))];
  };
  node.forget();
  const [older] = await open();
  await node.untilMessages(1);
  const [newer] = await open();
  assert.match((await older) ?? "", /^HTTP\/1.1 101 /);
  await node.untilMessages(2);
  // A connection that is silent for eleven seconds is closed.
  for (let tick = 0; tick < 11; tick += 1) node.clock.tick();
  assert.match((await newer) ?? "", /^HTTP\/1.1 101 /);
});

/** No client can keep a node running that was asked to stop, at any of its ports. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectSecurely } from "node:tls";
import { PREFACE, settingsFrame } from "../../../server/api/etcd/http2/frames.ts";
import { GrpcClient } from "../../../server/api/etcd/testing/grpc-client.ts";
import { RANGE_REQUEST, RANGE_STREAM_RESPONSE } from "../../../server/api/etcd/wire/kv-messages.ts";
import { OwnFiles, pem } from "../../../server/platform/tls/testing/files.ts";
import { ask, PATIENCE_MS, startCluster, until, untilLogged } from "../support/cluster-process.ts";

const GREETING = Buffer.concat([PREFACE, settingsFrame([])]);
const START_OF_HANDSHAKE = Buffer.of(0x16, 3, 1);
const LARGE = "v".repeat(512 * 1024);
const AGAIN_MS = 50;
const READ_WITHIN_MS = 700;
const CUT_SHORT = /the shutdown takes too long/u;

const setLarge = `*3\r\n$3\r\nSET\r\n$1\r\na\r\n$${LARGE.length}\r\n${LARGE}\r\n`;
const post = (path: string, body: string, length = body.length): string =>
  `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${length}\r\n\r\n${body}`;

/** What a client sends before the signal, and repeatedly after it. It reads nothing. */
interface Habit {
  readonly before?: string | Buffer;
  readonly after?: string | Buffer;
}

const HABITS: Readonly<Record<"client" | "redis" | "etcd", readonly Habit[]>> = {
  client: [{}, { before: "GET /v1/st" }, { before: post("/v1/txn", "{", 100) }],
  redis: [{}, { before: "*2\r\n$3\r\nGET" }, { before: setLarge + "GET a\r\n".repeat(100) }],
  etcd: [
    {},
    { before: "P" },
    { before: GREETING },
    { after: GREETING },
    { before: post("/v3/kv/put", "{", 100) },
    { before: post("/v3/kv/put", "", 1_000_000), after: " " },
  ],
};

function keep<Kind extends Socket>(context: TestContext, socket: Kind): Kind {
  // The node cuts these clients off.
  socket.on("error", () => socket.destroy());
  context.after(() => socket.destroy());
  return socket;
}

/** Resolves with the first bytes of the answer, or with none if the connection ends before. */
function firstAnswer(context: TestContext, address: string, request: string): Promise<string> {
  const [host, port] = address.split(":");
  const socket = keep(context, connect(Number(port), host));
  socket.write(request);
  return new Promise((resolve) => {
    socket.on("data", (chunk) => resolve(String(chunk)));
    socket.on("close", () => resolve(""));
  });
}

async function stopsDespiteClients(
  context: TestContext,
  port: keyof typeof HABITS,
  isSecure: boolean,
): Promise<void> {
  const files = new OwnFiles();
  context.after(() => files.remove());
  const flags = isSecure ? ["--tls-cert", files.certificate, "--tls-key", files.key] : [];
  const cluster = await startCluster({ nodes: 1, etcd: true, flags });
  context.after(() => cluster.dispose());
  const node = cluster.process(1);
  await untilLogged(cluster, 1, "won the election");
  await untilLogged(cluster, 1, '"serving"');

  const [host = "", number] = cluster.node(1)[port].split(":");
  const where = { host, port: Number(number), allowHalfOpen: true };
  const open = async (withTls: boolean, bytes: string | Buffer = ""): Promise<Socket> => {
    const secure = { ...where, servername: "localhost", ca: pem("authority.pem") };
    const socket = keep(context, withTls ? connectSecurely(secure) : connect(where));
    await once(socket, withTls ? "secureConnect" : "connect");
    await new Promise((sent) => socket.write(bytes, sent));
    return socket;
  };
  if (isSecure) await Promise.all([open(false), open(false, START_OF_HANDSHAKE)]);
  const habits = HABITS[port];
  const sockets = await Promise.all(habits.map(({ before }) => open(isSecure, before)));
  // The node has accepted and read the others when it answers this one.
  await once(await open(isSecure, port === "redis" ? setLarge : post("/version", "")), "data");

  const ending = cluster.end(1, "SIGTERM");
  await untilLogged(cluster, 1, '"stopping"');
  const talk = setInterval(() => {
    for (const [at, { after }] of habits.entries()) if (after) sockets[at]?.write(after);
  }, AGAIN_MS);
  context.after(() => clearInterval(talk));
  assert.deepEqual(await ending, { code: 0, signal: null }, node.lastWords());
  assert.doesNotMatch(node.lastWords(), CUT_SHORT);
}

describe("a node ends with 0 on SIGTERM", { concurrency: 4 }, () => {
  for (const isSecure of [false, true]) {
    for (const port of ["client", "redis", "etcd"] as const) {
      const kind = isSecure ? "with TLS" : "without TLS";
      test(`whatever its clients do at the ${port} port ${kind}`, (context) =>
        stopsDespiteClients(context, port, isSecure));
    }
  }

  test("and tells each client of a write that it could not finish", async (context) => {
    // The leader looks for a successor for so long that the stop takes more than six seconds.
    const flags = ["--election-timeout-ms", "2500", "--request-timeout-ms", "20000"];
    const cluster = await startCluster({ nodes: 3, etcd: true, flags });
    context.after(() => cluster.dispose());
    const { nodeId } = await cluster.settled(PATIENCE_MS);
    const { client, redis, etcd } = cluster.node(nodeId);
    const writes = [
      [client, post("/v1/txn", '{"then":[{"op":"put","key":"a","value":1}]}')],
      [redis, "SET a 1\r\n"],
      [etcd, post("/v3/kv/put", '{"key":"YQ=="}')],
    ] as const;
    const writeAll = (): Promise<string[]> =>
      Promise.all(writes.map(([address, request]) => firstAnswer(context, address, request)));
    await until({ what: "all ports take writes", limitMs: PATIENCE_MS }, async () => {
      const answers = await writeAll();
      return answers.every((answer) => /^(?:HTTP\/1.1 200|\+OK)/u.test(answer)) || undefined;
    });
    for (const { id } of cluster.nodes) if (id !== nodeId) cluster.process(id).signal("SIGSTOP");
    const answers = writeAll();
    await sleep(READ_WITHIN_MS);
    const exit = await cluster.end(nodeId, "SIGTERM");
    const [overHttp = "", overRedis = "", overEtcd = ""] = await answers;
    assert.match(overHttp, /^HTTP\/1.1 50\d/u);
    assert.match(overRedis, /^-UNCERTAIN outcome unknown/u);
    assert.match(overEtcd, /^HTTP\/1.1 50\d/u);
    assert.deepEqual(exit, { code: 0, signal: null });
  });

  test("although a timer was forgotten, and says so", async (context) => {
    const nodeFlags = ["--import", "data:text/javascript,setInterval(() => {}, 1000)"];
    const cluster = await startCluster({ nodes: 1, nodeFlags });
    context.after(() => cluster.dispose());
    await cluster.settled(PATIENCE_MS);
    assert.deepEqual(await cluster.end(1, "SIGTERM"), { code: 0, signal: null });
    const lastLine = cluster.process(1).lastWords(1);
    assert.match(lastLine, CUT_SHORT);
    assert.match(lastLine, /"open":"[^"]*Timeout/u);
  });
});

// The first test has only three seconds, so the three nodes of the last one start after it.
describe("a RangeStream under way", { concurrency: 2 }, () => {
  const KEYS = 60;

  /** The client reads the first chunk from the leader, and then stops reading. */
  async function pausedStream(context: TestContext, nodes: number, flags: readonly string[] = []) {
    const cluster = await startCluster({ nodes, etcd: true, flags });
    context.after(() => cluster.dispose());
    const { nodeId } = await cluster.settled(PATIENCE_MS);
    const body = "v".repeat(100_000);
    for (let at = 0; at < KEYS; at += 1)
      await ask(cluster, nodeId, `/v1/kv/k${at}`, { method: "PUT", body });
    const client = new GrpcClient(Number(cluster.node(nodeId).etcd.split(":")[1]));
    context.after(() => client.session.destroy());
    const stream = client.open("KV/RangeStream");
    stream.send(RANGE_REQUEST, { key: "k", range_end: "l" });
    stream.finish();
    const [first] = await stream.take(RANGE_STREAM_RESPONSE, 1);
    stream.pause();
    return { cluster, nodeId, client, stream, first };
  }

  async function stopWithin(context: TestContext) {
    const { cluster, client, stream, first } = await pausedStream(context, 1);
    const { lines } = cluster.process(1);
    const ended = cluster.end(1, "SIGTERM");
    await once(client.session, "goaway");
    return { stream, firstKeys: first?.range_response?.kvs.length ?? 0, ended, lines };
  }

  test("is completed before the node stops", async (context) => {
    const { stream, firstKeys, ended } = await stopWithin(context);
    await sleep(READ_WITHIN_MS);
    stream.resume();
    assert.equal((await stream.ended).code, 0);
    const rest = await stream.take(RANGE_STREAM_RESPONSE, stream.messages.length);
    const keys = rest.flatMap(({ range_response }) => range_response?.kvs ?? []);
    assert.equal(firstKeys + keys.length, KEYS);
    assert.equal((await ended).code, 0);
  });

  test("does not keep the node running if its client never reads", async (context) => {
    const { ended, lines } = await stopWithin(context);
    assert.equal((await ended).code, 0);
    assert.doesNotMatch(lines.join("\n"), CUT_SHORT);
  });

  test("shortens the grace of writes, so their clients get an answer before the ports close", async (context) => {
    const flags = ["--election-timeout-ms", "2500", "--request-timeout-ms", "60000"];
    const { cluster, nodeId } = await pausedStream(context, 3, flags);
    const lastLogIndex = async (): Promise<number> =>
      (await cluster.status(nodeId))?.lastLogIndex ?? 0;
    const before = await lastLogIndex();
    for (const { id } of cluster.nodes) if (id !== nodeId) cluster.process(id).signal("SIGSTOP");
    const write = post("/v1/txn", '{"then":[{"op":"put","key":"a","value":1}]}');
    const answer = firstAnswer(context, cluster.node(nodeId).client, write);
    await until(
      { what: "the write is in the leader's log", limitMs: PATIENCE_MS },
      async () => (await lastLogIndex()) > before || undefined,
    );
    const exit = await cluster.end(nodeId, "SIGTERM");
    assert.match(await answer, /^HTTP\/1.1 50\d/u);
    assert.deepEqual(exit, { code: 0, signal: null });
  });
});

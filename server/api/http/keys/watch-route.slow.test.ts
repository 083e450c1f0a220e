import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { after, before, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import {
  errorCode,
  type Fixture,
  openSocket,
  request,
  startFixture,
} from "../testing/http-fixture.ts";

let fixture: Fixture;

before(async () => {
  fixture = await startFixture({ watchesMax: 8 });
});
after(() => fixture.close());

/** Collects the data of a connection, and waits for expected parts. */
class Stream {
  text = "";
  readonly socket: Socket;
  #check: () => void = () => {};

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on("data", (bytes: Buffer) => {
      this.text += bytes.toString();
      this.#check();
    });
  }

  until(pattern: RegExp): Promise<RegExpExecArray> {
    return new Promise((resolve) => {
      this.#check = () => {
        const match = pattern.exec(this.text);
        if (match !== null) resolve(match);
      };
      this.#check();
    });
  }

  closed(): Promise<void> {
    return new Promise((resolve) => {
      if (this.socket.closed) resolve();
      else this.socket.once("close", () => resolve());
    });
  }
}

async function openStream(target: string, headers: readonly string[] = []): Promise<Stream> {
  const socket = await openSocket(fixture.port);
  const stream = new Stream(socket);
  const lines = [`GET ${target} HTTP/1.1`, "Host: localhost", ...headers];
  socket.write(`${lines.join("\r\n")}\r\n\r\n`);
  return stream;
}

function eventsIn(text: string): readonly (readonly [string, unknown])[] {
  const events = text.slice(text.indexOf("\r\n\r\n") + 4).matchAll(/event: (.*)\ndata: (.*)\n\n/gu);
  return [...events].map(([, name = "", data = ""]) => [name, JSON.parse(data)] as const);
}

test("a stream begins at once, then tells each revision with the id to resume from", async () => {
  const stream = await openStream("/v1/watch?prefix=greet&key=other");
  const [head] = await stream.until(/^.*?\r\n\r\n.*event: synced\ndata: [^\n]*\n\n/su);
  assert.match(head, /^HTTP\/1\.1 200 OK\r\n/u);
  assert.match(head, /\r\nContent-Type: text\/event-stream\r\n/u);
  assert.match(head, /\r\nX-Accel-Buffering: no\r\n/u);
  assert.match(head, /\r\nX-Raft-Kv-Node: 1\r\n/u);
  assert.doesNotMatch(head, /Transfer-Encoding/u);
  await request(fixture.port, "PUT /v1/kv/greeting", ["Content-Type: application/json"], "[1,\n2]");
  await request(fixture.port, "PUT /v1/kv/unheard", [], "x");
  await request(fixture.port, "PUT /v1/kv/other", [], "y");
  await stream.until(/"key":"other".*\n\n/su);
  const [, first, second] = eventsIn(stream.text);
  const { revision } = Object(first?.[1]);
  assert.deepEqual(first, [
    "change",
    {
      revision,
      time: 0,
      changes: [
        {
          type: "put",
          cause: "write",
          key: "greeting",
          value: [1, 2],
          valueType: "json",
          createRevision: revision,
          version: 1,
        },
      ],
    },
  ]);
  assert.equal(Object(second?.[1]).revision, revision + 2);
  assert.match(stream.text, new RegExp(`\nid: ${revision}\nevent: change\n`, "u"));
  stream.socket.destroy();
});

test("a browser that comes back goes on behind the last id, without the snapshot", async () => {
  await request(fixture.port, "PUT /v1/kv/back/1", [], "x");
  const first = await openStream("/v1/watch?prefix=back/&snapshot=true");
  const [, revision = ""] = await first.until(/id: (\d+)\nevent: synced/u);
  assert.match(first.text, /"snapshot":true,"changes":\[\{.*"key":"back\/1"/u);
  first.socket.destroy();
  await request(fixture.port, "PUT /v1/kv/back/2", [], "x");
  const again = await openStream("/v1/watch?prefix=back/&snapshot=true", [
    `Last-Event-ID: ${revision}`,
  ]);
  await again.until(/event: synced/u);
  assert.deepEqual(
    eventsIn(again.text).map(([name, data]) => [name, Object(data).revision]),
    [
      ["change", Number(revision) + 1],
      ["synced", Number(revision) + 1],
    ],
  );
  again.socket.destroy();
});

test("a browser that cannot go on is told to stop trying", async () => {
  const stream = await openStream("/v1/watch?prefix=", ["Last-Event-ID: 999999"]);
  const [, id = ""] = await stream.until(/id: (\w+)\nevent: compacted\ndata: .*\n\n/u);
  await stream.closed();
  const answer = await request(fixture.port, "GET /v1/watch?prefix=", [`Last-Event-ID: ${id}`]);
  assert.equal(answer.status, 204);
});

test("a long poll answers with the first change, or with nothing and where to go on", async () => {
  const written = await request(fixture.port, "PUT /v1/kv/poll", [], "1");
  const { revision } = JSON.parse(written.body);
  const there = await request(
    fixture.port,
    `GET /v1/watch?key=poll&from=${revision - 1}&waitMs=9000`,
  );
  const { events, revision: next } = JSON.parse(there.body);
  assert.deepEqual([events.length, events[0].revision, next], [1, revision, revision]);
  const none = await request(fixture.port, `GET /v1/watch?key=poll&from=${next}&waitMs=1`);
  assert.deepEqual(JSON.parse(none.body), { events: [], revision: next });
  const waiting = request(fixture.port, `GET /v1/watch?key=poll&from=${next}&waitMs=60000`);
  await request(fixture.port, "PUT /v1/kv/poll", [], "2");
  assert.equal(JSON.parse((await waiting).body).events[0].changes[0].value, "2");
  // A client that has closed its side may be gone, so the request ends.
  const leaving = await openStream(`/v1/watch?key=poll&from=${next + 1}&waitMs=60000`);
  leaving.socket.end();
  await leaving.until(/"events":\[\]/u);
});

test("a watch from a revision that the cluster lacks is refused as a read is", async (context) => {
  const { gateway, port, close } = await startFixture();
  context.after(close);
  const next = gateway.reader.revision + 1;
  gateway.readOutcome = { kind: "refused", reason: "beyond", leader: undefined };
  for (const query of [`from=${next + 1}`, "from=999999", "from=999999&wait=9s"]) {
    const answer = await request(port, `GET /v1/watch?key=k&${query}`);
    assert.deepEqual([answer.status, errorCode(answer)], [400, "UNKNOWN_REVISION"], query);
  }
  assert.equal((await request(port, `GET /v1/watch?key=k&from=${next}&waitMs=1`)).status, 200);
});

test("a client that leaves while its revision is confirmed keeps no place", async (context) => {
  const { gateway, server, port, close } = await startFixture({ watchesMax: 1 });
  context.after(close);
  const asked = new Promise<() => void>((resolve) => {
    const hold: typeof gateway.read = (_, done) =>
      resolve(() => done({ kind: "granted", used: "stale" }));
    context.mock.method(gateway, "read", hold, { times: 1 });
  });
  const get = "GET /v1/watch?key=k&from=999 HTTP/1.1\r\nHost: localhost\r\n\r\n";
  const leaving = await openSocket(port);
  leaving.write(get);
  const grant = await asked;
  leaving.resetAndDestroy();
  while (server.connectionCount > 0) await setImmediate();
  grant();
  const next = new Stream(await openSocket(port));
  next.socket.write(get);
  const [status] = await next.until(/^HTTP\/1\.1 \d+/u);
  next.socket.destroy();
  assert.equal(status, "HTTP/1.1 200");
});

test("with a snapshot, a watch from such a revision begins anew", async () => {
  const stream = await openStream("/v1/watch?key=none&from=999999&snapshot=true");
  await stream.until(/event: synced\ndata: .*\n\n/u);
  assert.deepEqual(
    eventsIn(stream.text).map(([name]) => name),
    ["reset", "synced"],
  );
  stream.socket.destroy();
});

test("streams have places of their own, and leave them with their connection", async () => {
  const open = () => openStream("/v1/watch?key=k");
  const streams = await Promise.all(Array.from({ length: 8 }, open));
  await Promise.all(streams.map((stream) => stream.until(/event: synced/u)));
  const refused = await open();
  await refused.until(/HTTP\/1\.1 503 .*TOO_MANY_CONNECTIONS/su);
  // A client that has closed its side no longer counts.
  streams[0]?.socket.end();
  await streams[0]?.closed();
  const next = await open();
  await next.until(/event: synced/u);
  for (const { socket } of [...streams, next]) socket.destroy();
});

test("a client that stops reading gets all that it missed when it reads again", async () => {
  const stream = await openStream("/v1/watch?prefix=slow/");
  await stream.until(/event: synced/u);
  stream.socket.pause();
  const value = "v".repeat(900_000);
  const numbers = Array.from({ length: 20 }, (_, n) => n);
  for (const n of numbers) await request(fixture.port, `PUT /v1/kv/slow/${n}`, [], value);
  const chunks: Buffer[] = [];
  let bytesLeft = numbers.length * value.length;
  stream.socket.removeAllListeners("data");
  for await (const chunk of stream.socket) {
    chunks.push(chunk);
    bytesLeft -= chunk.length;
    if (bytesLeft < 0 && chunk.toString("latin1").endsWith("\n\n")) break;
  }
  const text = Buffer.concat(chunks).toString();
  assert.deepEqual(
    [...text.matchAll(/"key":"slow\/(\d+)"/gu)].map(([, n]) => Number(n)),
    numbers,
  );
});

test("what makes no sense is refused", async () => {
  for (const [query, code] of [
    ["key=", "BAD_KEY"],
    ["types=get", "BAD_REQUEST"],
    ["from=soon", "BAD_REQUEST"],
    ["from=1&from=2", "BAD_REQUEST"],
    ["waitMs=1&snapshot=true", "BAD_REQUEST"],
    ["waitMs=0", "BAD_REQUEST"],
    ["revision=1", "BAD_REQUEST"],
  ]) {
    const answer = await request(fixture.port, `GET /v1/watch?${query}`);
    assert.deepEqual([answer.status, errorCode(answer)], [400, code], query);
  }
});

test("a node that stops ends its streams", async () => {
  const own = await startFixture();
  const socket = await openSocket(own.port);
  const stream = new Stream(socket);
  socket.write("GET /v1/watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
  await stream.until(/event: synced/u);
  await Promise.all([own.close(), stream.closed()]);
  assert.deepEqual(own.errors, []);
});

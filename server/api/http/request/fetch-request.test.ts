import assert from "node:assert/strict";
import { test } from "node:test";
import { listKeysResponseSchema, recordSchema } from "../../../../clients/contract.ts";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { encodePut } from "../../../kv/index.ts";
import { SystemClock } from "../../../platform/clock.ts";
import { answerFetch, createApp } from "../index.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { nodeHeadersOf } from "../testing/http-fixture.ts";

const gateway = new FakeGateway();
const logger = { error: (_fields: object, message: string) => assert.fail(message) };
const clock = new SystemClock();
const node = nodeHeadersOf(gateway);
const app = createApp({ gateway, clock, logger, version: "0.0.0", valueBytesMax: 10 });

async function call(target: string, init: RequestInit = {}): Promise<Response> {
  return answerFetch(app, node, new Request(`http://embedded${target}`, init));
}

test("the application answers Fetch requests, without a socket", async () => {
  const put = await call("/v1/kv/a%2Fb", { method: "PUT", body: "value" });
  assert.equal(put.status, 200);
  const got = await call("/v1/kv?key=a/b");
  assert.equal(recordSchema.parse(await got.json()).value, "value");
  const again = await call("/v1/kv/a%2Fb", { headers: { "If-None-Match": '"1"' } });
  assert.equal(again.status, 304);
  const listed = await call("/v1/kv?prefix=a&keys=true");
  assert.deepEqual(listKeysResponseSchema.parse(await listed.json()).items, [{ key: "a/b" }]);
  assert.equal((await call("/v2")).status, 404);
});

test("a browser is sent to where the page finds what it loads", async () => {
  const ask = (path: string, accept: string): Promise<Response> => {
    const request = new Request(`http://embedded${path}`, { headers: { Accept: accept } });
    return answerFetch(app, node, request, { prefix: "/in/kv" });
  };
  const moved = await ask("/in/kv", "text/html,*/*");
  assert.equal(moved.status, 307);
  assert.equal(moved.headers.get("location"), "./kv/");
  assert.equal((await ask("/in/kv/", "text/html,*/*")).status, 200);
  assert.equal((await ask("/in/kv", "*/*")).status, 200);
});

test("the body of a Fetch request has the same bounds", async () => {
  const tooLong = await call("/v1/kv/long", { method: "PUT", body: "eleven byte" });
  assert.equal(tooLong.status, 413);
  const broken = new ReadableStream({ pull: (controller) => controller.error(new Error("gone")) });
  const cut = await call("/v1/kv/cut", { method: "PUT", body: broken, duplex: "half" });
  assert.equal(cut.status, 400);
  assert.equal(gateway.reader.get("cut"), undefined);
});

test("a GET whose body the server has dropped is refused", async () => {
  const statusWith = async (length: string): Promise<number> =>
    (await call("/v1/kv", { headers: { "Content-Length": length } })).status;
  assert.deepEqual([await statusWith("9"), await statusWith("2")], [400, 200]);
});

test("a stream goes on until its reader has had enough", async () => {
  const response = await call("/v1/watch?prefix=w/");
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  assert(reader !== undefined);
  const until = async (pattern: RegExp): Promise<void> => {
    for (let text = ""; !pattern.test(text); ) text += (await reader.read()).value ?? "";
  };
  await until(/event: synced/u);
  for (const key of ["w/1", "w/2"]) await call(`/v1/kv/${key}`, { method: "PUT", body: "x" });
  await until(/"key":"w\/2"/u);
  await reader.cancel();
});

test("a large JSON text is checked over several passes of the event loop", async () => {
  const loop = new ManualClock(0.5);
  const sliced = createApp({ gateway, clock: loop, logger, version: "0.0.0" });
  const put = (body: string): Promise<Response> => {
    const headers = { "Content-Type": "application/json" };
    const request = new Request("http://embedded/v1/kv/json", { method: "PUT", headers, body });
    return Promise.resolve(answerFetch(sliced, node, request));
  };
  const submitted = gateway.submitted;
  const answers = [put(`[${"{},".repeat(300_000)}{}]`), put(`[${"{},".repeat(300_000)}]`)];
  let passes = 0;
  const settled = Promise.all(answers).then((all) => all.map(({ status }) => status));
  while (gateway.submitted === submitted) {
    await new Promise((next) => setImmediate(next));
    loop.runSoon();
    passes += 1;
  }
  assert(passes > 10, `checked in ${passes} passes`);
  loop.runSoon();
  assert.deepEqual(await settled, [200, 400]);
});

test("a program that changes the bytes of a response does not change the stored value", async () => {
  const text = JSON.stringify("é€\n".repeat(60_000));
  const value = Buffer.from(text);
  const shown = { json: JSON.parse(text), text, binary: value.toString("base64") };
  for (const type of ["json", "text", "binary"] as const) {
    await new Promise((resolve) =>
      gateway.submit({ command: encodePut({ key: "large", value, type }), forward: true }, resolve),
    );
    for (const target of ["/v1/kv/large", "/v1/kv/large?raw=true"]) {
      const { body } = await call(target);
      assert.ok(body !== null);
      for await (const chunk of body) chunk.fill(0);
    }
    assert.ok(recordSchema.parse(await (await call("/v1/kv/large")).json()).value === shown[type]);
  }
});

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { httpRequest, openPorts } from "../../testing/three-ports.ts";

async function limitsAt(context: TestContext, path: string) {
  const { ask } = await openPorts(context, { connectionsMax: 64 });
  return {
    ask,
    tag: async (): Promise<string> =>
      /^etag: (.*)\r$/imu.exec(await ask("http", httpRequest(`GET ${path}`, "")))?.[1] ?? "",
    put: async (limits: object, tag: string): Promise<number> => {
      const request = httpRequest(`PUT ${path}`, JSON.stringify(limits));
      const answer = await ask("http", request.replace("\r\n", `\r\nIf-Match: ${tag}\r\n`));
      return Number(answer.split(" ")[1]);
    },
  };
}

const OF_GROUP = [
  { concurrency: 1 },
  { concurrency: 2 },
  { concurrency: 2, rate: 3, perMs: 4 },
  { concurrency: 2, rate: 3, perMs: 5 },
  { concurrency: 2, rate: 4, perMs: 5 },
  { ordered: true },
  { ordered: false },
  {},
];

for (const [query, all] of [
  ["?group=a", OF_GROUP],
  ["", [{ concurrency: 1 }, ...OF_GROUP.map((eachGroup) => ({ concurrency: 2, eachGroup }))]],
] as const) {
  test(`PUT limits${query} replaces only the limits of its ETag, whatever jobs come`, async (context) => {
    const { ask, tag, put } = await limitsAt(context, `/v1/jobs/q/limits${query}`);
    for (const limits of all) {
      const seen = await tag();
      await ask("http", httpRequest("POST /v1/queues/q?group=a", "1"));
      assert.equal(await put(limits, seen), 200);
      const written = await tag();
      assert.equal(await put({ concurrency: 9 }, seen), 412, JSON.stringify(limits));
      assert.equal(await tag(), written);
    }
  });
}

test("A condition on limits creates no queue if it fails, and is never ignored", async (context) => {
  const { ask, tag, put } = await limitsAt(context, "/v1/jobs/q/limits");
  assert.equal(await put({ concurrency: 2 }, '"1.0.0.0-0.0.0.0"'), 412);
  for (const bad of ["*", '"7"']) assert.equal(await put({ concurrency: 2 }, bad), 400);
  assert.match(await ask("http", httpRequest("GET /v1/keys", "")), /"items":\[\]/u);
  assert.equal(await put({ concurrency: 2 }, await tag()), 200);
});

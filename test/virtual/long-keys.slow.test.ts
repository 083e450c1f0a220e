/** The typed client with keys whose URLs need the tunnel. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../clients/index.ts";
import { startFixture } from "../../server/api/http/testing/http-fixture.ts";

/** The keys share all bytes but the last, and each byte takes three in a URL. */
function longest(last: number): Uint8Array {
  return new Uint8Array(16_384).fill(0xfe).fill(last, -1);
}

test("the client writes, reads, lists, watches and deletes the longest keys", async (context) => {
  const fixture = await startFixture();
  const endpoints = `127.0.0.1:${fixture.port}`;
  const zero = new KvClient({ endpoints });
  context.after(async () => {
    await zero.close();
    await fixture.close();
  });
  const prefix = longest(0).subarray(0, -1);
  const first = await zero.put(longest(9), "watched");
  for await (const event of zero.watch({ keys: [longest(9)], from: first.revision - 1 })) {
    assert.ok(JSON.stringify(event).includes("watched"));
    break;
  }
  const client = zero.database(2);
  for (const last of [3, 1, 2]) await client.put(longest(last), Uint8Array.of(last, 10));
  assert.deepEqual((await client.get(longest(2)))?.value, Uint8Array.of(2, 10));
  assert.equal(await zero.get(longest(2)), undefined);
  const page = await client.list({ prefix, limit: 2 });
  const rest = await client.list({ prefix, cursor: page.cursor });
  const keys = [...page.items, ...rest.items].map(({ key }) => key);
  assert.deepEqual(keys, [1, 2, 3].map(longest));
  await client.delete(longest(2));
  assert.equal(await client.get(longest(2)), undefined);
});

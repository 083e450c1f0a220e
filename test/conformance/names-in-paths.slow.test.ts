/** The names of locks and queues mean the same behind a proxy that normalises paths. */
import assert from "node:assert/strict";
import { posix } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { KvClient, type KvClientOptions } from "../../clients/index.ts";
import { ROUTES } from "../../server/api/http/app.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

type Fetch = NonNullable<KvClientOptions["fetch"]>;

const ACTIONS = ROUTES.flatMap(
  ({ path }) => /^\/v1\/(?:locks|queues|jobs)\/:name(\/\w+)$/u.exec(path)?.[1] ?? [],
);
const WITH_SLASHES = [
  "crawl/https://example.com/",
  "/a",
  "a/",
  "/",
  "a/./b",
  "a/../b",
  "../status",
  "a/..",
  ...ACTIONS.map((action) => `a${action}`),
  "a\0",
];
const PLAIN = ["a/b", "a%2F%2Fb", "...", "a/.b", "a/claim/b", "claim", "a b?#+é"];

let kv: MemoryKv;
let paths: string[];
beforeEach(() => {
  kv = openKv(":memory:");
  paths = [];
});
afterEach(() => kv.close());

const node: Fetch = (url, init) => {
  paths.push(new URL(url).pathname);
  return kv.fetch(url, init);
};

/** What nginx does with a URI in `proxy_pass`. */
function proxyTo(next: Fetch): Fetch {
  return async (url, init) => {
    const { origin, pathname, search } = new URL(url);
    const path = posix.normalize(decodeURIComponent(pathname));
    if (path.includes("\0")) return new Response("Bad Request", { status: 400 });
    return next(origin + path.split("/").map(encodeURIComponent).join("/") + search, init);
  };
}

function clientThrough(fetch: Fetch): KvClient {
  return new KvClient({ endpoints: "localhost:8001", fetch });
}

/** Makes every call with the name. The lists, which have no name in their path, show the effect. */
async function use(client: KvClient, name: string): Promise<void> {
  await client.lock(name, async ({ token }) => {
    const { locks } = Object(await (await kv.fetch("http://localhost/v1/locks")).json());
    assert.deepEqual([locks.length, locks[0].name, locks[0].token], [1, name, token]);
  });
  const queue = client.database(1).queue(name, { maxDeliveries: 1 });
  await queue.add("job");
  const listed = (await kv.database(1).queues()).filter(({ waiting }) => waiting > 0);
  assert.deepEqual(listed, [{ key: name, ...(await queue.counts()) }]);
  const [failing = assert.fail(name)] = await queue.receive();
  await failing.renew();
  await failing.release();
  assert.equal((await queue.list("dead")).length, 1, name);
  assert.equal(await queue.redrive(), 1, name);
  const [job = assert.fail(name)] = await queue.receive();
  await job.acknowledge();
}

test("every name means the same lock and the same queue behind a proxy", async () => {
  assert.ok(ACTIONS.includes("/claim"));
  const client = clientThrough(proxyTo(node));
  for (const name of [...WITH_SLASHES, ".", ".."]) await use(client, name);
  paths = [];
  for (const name of PLAIN) await use(client, name);
  assert.ok(!paths.includes("/v1/tunnel"));
  await client.close();
});

/** The names of locks and queues mean the same behind a proxy that normalises paths. */
import assert from "node:assert/strict";
import { posix } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { KvClient, type KvClientOptions } from "../../clients/index.ts";
import { ROUTES } from "../../server/api/http/app.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

type Fetch = NonNullable<KvClientOptions["fetch"]>;

const ACTIONS = ROUTES.flatMap(
  ({ path }) => /^\/v1\/(?:locks|queues)\/:name(\/\w+)$/u.exec(path)?.[1] ?? [],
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

/** Nodes up to release 0.4.0 answer the tunnel like any unknown path. */
const oldNode: Fetch = (url, init) => node(url.replace("/v1/tunnel", "/v1/unknown"), init);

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

test("a node without the tunnel gets the name in the path, if paths arrive unchanged", async () => {
  const client = clientThrough(oldNode);
  for (const name of WITH_SLASHES) await use(client, name);
  await client.close();
});

test("a name that cannot reach a node without the tunnel is refused", async () => {
  const refused = { code: "NO_SUCH_ROUTE", outcome: "not_applied", message: /Upgrade the node/u };
  for (const [fetch, names] of [
    [proxyTo(oldNode), WITH_SLASHES],
    [oldNode, [".", ".."]],
  ] as const) {
    const client = clientThrough(fetch);
    for (const name of names) {
      await assert.rejects(client.queue(name).add("job"), refused, name);
      await assert.rejects(
        client.lock(name, () => assert.fail(name)),
        refused,
        name,
      );
    }
    await client.close();
  }
  assert.ok(paths.length > 0 && !paths.some((path) => /locks|queues/u.test(path)));
});

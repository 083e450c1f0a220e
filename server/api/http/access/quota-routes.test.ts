import assert from "node:assert/strict";
import { test } from "node:test";
import { httpRequest, openPorts } from "../../testing/three-ports.ts";

test("a quota evicts only if its body says so", async (context) => {
  const { gateway, ask } = await openPorts(context);
  const put = (body: object) =>
    ask("http", httpRequest("PUT /v1/quotas?prefix=", JSON.stringify(body)));
  assert.match(await put({ keysMax: 1 }), /^HTTP\/1.1 200/u);
  assert.equal(gateway.reader.evicts, false);
  assert.match(await put({ keysMax: 1, evict: "allkeys" }), /^HTTP\/1.1 200/u);
  assert.equal(gateway.reader.evicts, true);
});

test("A quota evicts nothing unless the URL names its keys", async (context) => {
  const { gateway, ask } = await openPorts(context);
  const put = (query: string) =>
    ask("http", httpRequest(`PUT /v1/quotas${query}`, '{"keysMax":1,"evict":"allkeys"}'));
  for (const query of ["", "?db=0"]) assert.match(await put(query), /^HTTP\/1.1 400.*\?prefix=/su);
  assert.equal(gateway.reader.evicts, false);
  assert.match(await put("?db=1"), /^HTTP\/1.1 200/u);
});

test("A quota is changed or removed only at the revision that the caller names", async (context) => {
  const { gateway, ask } = await openPorts(context, { connectionsMax: 32 });
  const status = async (method: string, header: string, body = ""): Promise<number> => {
    const request = httpRequest(`${method} /v1/quotas`, body).replace("\r\n", `\r\n${header}\r\n`);
    return Number((await ask("http", request)).split(" ")[1]);
  };
  const current = async (): Promise<string> => {
    const [, revision] =
      /"revision":(\d+)/u.exec(await ask("http", httpRequest("GET /v1/quotas", ""))) ?? [];
    return `If-Match: "${revision}"`;
  };
  assert.equal(await status("PUT", "If-Match: *", '{"keysMax":1}'), 412);
  assert.equal(await status("PUT", "If-None-Match: *", '{"keysMax":1}'), 200);
  assert.equal(await status("PUT", "If-None-Match: *", '{"keysMax":2}'), 412);
  const first = await current();
  assert.equal(await status("PUT", first, '{"keysMax":3}'), 200);
  assert.equal(await status("PUT", first, '{"keysMax":4}'), 412);
  assert.equal(await status("DELETE", first), 412);
  for (const header of ["If-Match: 1", "Idempotency-Key: a"]) {
    assert.equal(await status("DELETE", header), 400, header);
  }
  assert.equal(gateway.reader.quotas[0]?.keysMax, 3);
  assert.equal(await status("DELETE", await current()), 200);
  assert.deepEqual(gateway.reader.quotas, []);
});

test("Of two writes at the same revision of a quota, only one is applied", async (context) => {
  const { gateway, ask } = await openPorts(context);
  const put = (keysMax: number): Promise<string> => {
    const request = httpRequest("PUT /v1/quotas", JSON.stringify({ keysMax }));
    return ask("http", request.replace("\r\n", "\r\nIf-None-Match: *\r\n"));
  };
  const submit = gateway.submit.bind(gateway);
  // The second write passes the first one between the first one's read and its entry.
  const held = context.mock.method(gateway, "submit", (...write: Parameters<typeof submit>) => {
    held.mock.restore();
    void put(2).then(() => submit(...write));
  });
  assert.match(await put(1), /^HTTP\/1.1 412/u);
  assert.equal(gateway.reader.quotas[0]?.keysMax, 2);
});

test("A dry run says how many keys a quota would evict, and spares protected ones", async (context) => {
  const { gateway, ask } = await openPorts(context, { connectionsMax: 64 });
  const send = async (line: string, body: object) =>
    JSON.parse(
      (await ask("http", httpRequest(line, JSON.stringify(body)))).split("\r\n\r\n")[1] ?? "",
    );
  const preview = (limits: object) => send("PUT /v1/quotas?prefix=c/&dryRun", limits);
  const { id } = await send("POST /v1/leases", { ttl: "1h" });
  const plain = ["c/1", "c/2", "c/3", "c/kept/1", "d"];
  for (const key of [...plain, "c/4?ttl=1h", `c/5?lease=${id}`])
    await send(`PUT /v1/kv/${key}`, {});
  await send("POST /v1/queues/c/jobs", {});
  await send("PUT /v1/kv/c/jobs:schedule/daily", { after: 1 });
  await send("POST /v1/collections/c/set", { type: "set", add: [{ name: "a" }] });
  await send("PUT /v1/quotas?prefix=c/kept/", { keysMax: 9 });

  const evict = "allkeys";
  assert.deepEqual(await preview({ keysMax: 1 }), { evictedKeys: 0 });
  assert.deepEqual(await preview({ keysMax: 1, evict: "volatile" }), { evictedKeys: 1, keys: 9 });
  const previews = async (bytes: number) => [
    await preview({ keysMax: 9, bytesMax: bytes, evict }),
    await preview({ keysMax: 7, evict }),
    await preview({ keysMax: 1, evict }),
    await preview({ bytesMax: bytes - 1, evict }),
  ];
  const expected = [
    ...[0, 2, 5].map((evictedKeys) => ({ evictedKeys, keys: 9 })),
    { evictedKeys: 1, keys: 9, isEstimate: true },
  ];
  assert.equal(gateway.reader.quotas.length, 1);
  // A quota with another policy is counted again; one with the same policy knows its figures.
  for (const policy of [undefined, evict]) {
    await send("PUT /v1/quotas?prefix=c/", { keysMax: 99, evict: policy });
    assert.deepEqual(await previews(gateway.reader.quotas[0]?.bytes ?? 0), expected);
  }
});

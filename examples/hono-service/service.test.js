/** Tests two instances of the service on one store in memory. Run it with `node --test`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openKv } from "raft-kv/memory";
import { startService } from "./service.js";

const MINUTE_MS = 60_000;

async function start(t) {
  const kv = openKv(":memory:");
  const clients = [kv, kv.another()];
  const errors = [];
  const options = {
    addressOf: (c) => c.req.header("address") ?? "home",
    onError: (error) => errors.push(error),
  };
  const services = await Promise.all(clients.map((client) => startService(client, options)));
  t.after(async () => {
    for (const service of services) await service.stop();
    for (const client of clients) await client.close();
    assert.deepEqual(errors, []);
  });
  return { kv, one: services[0].app, two: services[1].app };
}

async function logIn(app, user) {
  const body = new URLSearchParams({ user });
  const response = await app.request("/login", { method: "POST", body });
  return { cookie: response.headers.get("set-cookie").split(";")[0] };
}

async function statusOf(app, headers) {
  return (await app.request("/me", { headers })).status;
}

test("A session is valid in every instance until the logout", async (t) => {
  const { one, two } = await start(t);
  const headers = await logIn(one, "ann");
  assert.deepEqual(await (await two.request("/me", { headers })).json(), { user: "ann" });
  await two.request("/logout", { method: "POST", headers });
  assert.equal(await statusOf(one, headers), 401);
});

test("A session ends half an hour after its last request", async (t) => {
  const { kv, one } = await start(t);
  const headers = await logIn(one, "ann");
  const statuses = [];
  for (const minutes of [29, 29, 30]) {
    await kv.advance(minutes * MINUTE_MS);
    statuses.push(await statusOf(one, headers));
  }
  assert.deepEqual(statuses, [200, 200, 401]);
});

test("A new rate limit applies to each address, across the instances", async (t) => {
  const { kv, one, two } = await start(t);
  await kv.put("config/requests-per-minute", "2");
  await kv.advance(1_000); // lets the watches deliver the change
  const headers = await logIn(one, "ann");
  assert.equal(await statusOf(two, headers), 200);
  assert.equal(await statusOf(one, headers), 429);
  assert.equal(await statusOf(one, { ...headers, address: "office" }), 200);
  await kv.advance(MINUTE_MS);
  assert.equal(await statusOf(one, headers), 200);
});

test("The report of each hour is written once", async (t) => {
  const { kv, one } = await start(t);
  await logIn(one, "ann");
  await kv.advance(120 * MINUTE_MS);
  const { items } = await kv.list({ prefix: "report/" });
  const once = { value: "1", version: 1 };
  assert.deepEqual(
    items.map(({ value, version }) => ({ value, version })),
    [once, once],
  );
});

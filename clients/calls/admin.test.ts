/** Tests that a call for admins uses its arguments as they were at the call. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AbortedError } from "../errors.ts";
import { harness } from "../testing/harness.ts";

function answering() {
  const { cluster, client } = harness();
  const requests: string[] = [];
  cluster.fault = ({ method, path, body }) => {
    requests.push(`${method} ${path.replace(/[?&]forward=false/u, "")} ${body}`);
    return { status: 200, body: { id: 1, name: "a", token: "t", tokensRequired: true } };
  };
  return { client, requests };
}

test("an admin's call sends its arguments as they were at the call", async () => {
  const { client, requests } = answering();
  const role = { prefix: "a/", may: [] };
  const limits = { watches: 1 };
  const quota = { bytesMax: 1 };
  const place = { db: 1 };
  const changes = { tokensRequired: true };
  const calls = [
    client.admin.createToken({ name: "a", roles: [role] }),
    client.admin.setRole("a", [role]),
    client.admin.limitToken(1, limits),
    client.admin.setQuota("a", quota, place),
    client.admin.changeSettings(changes),
  ];
  role.prefix = "b/";
  limits.watches = 2;
  quota.bytesMax = 2;
  place.db = 2;
  changes.tokensRequired = false;
  await Promise.all(calls);
  assert.deepEqual(requests, [
    'POST /v1/tokens {"name":"a","roles":[{"prefix":"a/","may":[]}]}',
    'PUT /v1/roles?name=a {"roles":[{"prefix":"a/","may":[]}]}',
    'PATCH /v1/tokens/1 {"limits":{"watches":1}}',
    'PUT /v1/quotas?db=1&prefix=a {"bytesMax":1}',
    'PATCH /v1/cluster/settings {"tokensRequired":true}',
  ]);
});

test("an admin's call keeps the signal that it was given", async () => {
  const { client, requests } = answering();
  const options = { signal: AbortSignal.abort() };
  const calls = [
    client.admin.tokens(options),
    client.admin.revokeToken(1, options),
    client.admin.noteBackup("a", undefined, options),
    client.admin.countCollections(options),
    client.admin.checkup(options),
    client.admin.freeBytes(options),
    client.journal(1, options),
  ];
  options.signal = new AbortController().signal;
  await Promise.all(calls.map((call) => assert.rejects(call, AbortedError)));
  assert.deepEqual(requests, []);
});

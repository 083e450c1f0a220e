import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseTable } from "../../../kv/3-execution/coordination/lease-table.ts";
import { RecordExecutor } from "../../../kv/3-execution/transaction/executor.ts";
import { withPort } from "../testing/etcd-port.ts";
import { HEADER_ONLY, PUT_REQUEST, PUT_RESPONSE } from "../wire/kv-messages.ts";
import {
  GRANT_REQUEST,
  GRANT_RESPONSE,
  KEEP_ALIVE_RESPONSE,
  LEASE,
  TIME_TO_LIVE_REQUEST,
  TIME_TO_LIVE_RESPONSE,
} from "../wire/lease-messages.ts";

const GRANT = [GRANT_REQUEST, GRANT_RESPONSE] as const;
const TIME_TO_LIVE = [TIME_TO_LIVE_REQUEST, TIME_TO_LIVE_RESPONSE] as const;

test("a lease has the id that its client chose, and takes its keys along", async () => {
  await withPort(async ({ client }) => {
    const ID = 2n ** 62n + 3n;
    const granted = await client.call("Lease/LeaseGrant", GRANT, { ID, TTL: 60 });
    assert.ok("TTL" in granted);
    assert.deepEqual([granted.ID, granted.TTL], [ID, 60]);
    const again = await client.call("Lease/LeaseGrant", GRANT, { ID, TTL: 60 });
    assert.deepEqual(again, { code: 9, text: "etcdserver: lease already exists" });
    await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "a", value: "1", lease: ID });
    const known = await client.call("Lease/LeaseTimeToLive", TIME_TO_LIVE, { ID, keys: true });
    assert.ok("keys" in known);
    assert.deepEqual([known.grantedTTL, known.keys], [60, ["a"]]);
    await client.call("Lease/LeaseRevoke", [LEASE, HEADER_ONLY], { ID });
    const gone = await client.call("Lease/LeaseTimeToLive", TIME_TO_LIVE, { ID });
    assert.ok("TTL" in gone);
    assert.equal(gone.TTL, -1);
    const text = "etcdserver: requested lease not found";
    assert.deepEqual(await client.call("Lease/LeaseRevoke", [LEASE, HEADER_ONLY], { ID }), {
      code: 5,
      text,
    });
  });
});

test("a lease that the log has not ended is alive, since an outage gives its time back", async () => {
  await withPort(async ({ client, gateway }) => {
    await client.call("Lease/LeaseGrant", GRANT, { ID: 7, TTL: 60 });
    await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "a", lease: 7 });
    gateway.clocks = { ...gateway.clocks, clusterTime: gateway.clocks.clusterTime + 90_000 };
    const late = await client.call("Lease/LeaseTimeToLive", TIME_TO_LIVE, { ID: 7, keys: true });
    assert.ok("keys" in late);
    assert.deepEqual([late.TTL, late.grantedTTL, late.keys], [0, 60, ["a"]]);
  });
});

test("only a call that asks for the keys of a lease lists them", async (t) => {
  const listings = t.mock.method(RecordExecutor.prototype, "leasedKeys").mock;
  await withPort(async ({ client }) => {
    await client.call("Lease/LeaseGrant", GRANT, { ID: 7, TTL: 60 });
    await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "a", lease: 7 });
    await client.call("Lease/LeaseTimeToLive", TIME_TO_LIVE, { ID: 7 });
    assert.equal(listings.callCount(), 0);
    await client.call("Lease/LeaseTimeToLive", TIME_TO_LIVE, { ID: 7, keys: true });
    assert.equal(listings.callCount(), 1);
  });
});

test("one stream renews many leases, and says which ones are over", async () => {
  await withPort(async ({ client }) => {
    const granted = await client.call("Lease/LeaseGrant", GRANT, { TTL: 1 });
    assert.ok("TTL" in granted);
    assert.equal(granted.TTL, 2);
    const stream = client.open("Lease/LeaseKeepAlive");
    for (const ID of [granted.ID, 5]) stream.send(LEASE, { ID });
    stream.finish();
    const renewed = await stream.take(KEEP_ALIVE_RESPONSE, 2);
    assert.deepEqual(
      renewed.map(({ ID, TTL }) => [ID, TTL]),
      [
        [granted.ID, 2],
        [5, 0],
      ],
    );
    assert.deepEqual(await stream.ended, { code: 0, text: "" });
  });
});

test("a follower that lags answers a revocation with the revision that deleted the keys", async () => {
  await withPort(async ({ gateway, client }) => {
    gateway.writeOutcome = {
      kind: "applied",
      result: { kind: "deleted", deleted: 1, revision: 77 },
    };
    const answer = await client.call("Lease/LeaseRevoke", [LEASE, HEADER_ONLY], { ID: 1 });
    assert.equal("header" in answer && answer.header?.revision, 77);
  });
});

test("At the limit of leases, the error keeps etcd's text, and the advice names the limit", async (t) => {
  await withPort(async ({ client, url, gateway }) => {
    t.mock.getter(LeaseTable.prototype, "size", () => 100_000);
    const refused = await client.call("Lease/LeaseGrant", GRANT, { TTL: 60 });
    assert.deepEqual(refused, { code: 8, text: "etcdserver: too many requests" });
    const post = async (path: string, body: string): Promise<string> =>
      await (await fetch(`${url}/v3/${path}`, { method: "POST", body })).text();
    const named = /too many requests","advice":".*limit of 100000 leases/u;
    assert.match(await post("lease/grant", '{"TTL":60}'), named);
    assert.match(await post("lock/lock", '{"name":"YQ=="}'), named);
    gateway.writeOutcome = { kind: "not-applied", reason: "overloaded", leader: undefined };
    assert.match(await post("lease/grant", '{"TTL":60}'), /too many requests"\}/u);
  });
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import {
  CAMPAIGN_REQUEST,
  CAMPAIGN_RESPONSE,
  LEADER_REQUEST,
  LEADER_RESPONSE,
  LOCK_REQUEST,
  LOCK_RESPONSE,
  PROCLAIM_REQUEST,
  RESIGN_REQUEST,
  UNLOCK_REQUEST,
} from "../wire/concurrency-messages.ts";
import { HEADER_ONLY } from "../wire/kv-messages.ts";
import { GRANT_REQUEST, GRANT_RESPONSE, LEASE } from "../wire/lease-messages.ts";

const LOCK = "/v3lockpb.Lock/Lock";
const ELECTION = "/v3electionpb.Election";

async function until(isMet: () => boolean): Promise<void> {
  while (!isMet()) await nextTurn();
}

/** Grants the leases 10 to 12, which are a to c in keys. */
function withLeases(use: (port: EtcdPort) => Promise<void>): Promise<void> {
  return withPort(async (port) => {
    for (const ID of [10, 11, 12]) {
      await port.client.call("Lease/LeaseGrant", [GRANT_REQUEST, GRANT_RESPONSE], { ID, TTL: 60 });
    }
    await use(port);
  });
}

/** Resolves with the key, or with the error. */
async function lock({ client }: EtcdPort, lease: number): Promise<string> {
  const answer = await client.call(LOCK, [LOCK_REQUEST, LOCK_RESPONSE], { name: "l", lease });
  return "key" in answer ? answer.key : answer.text;
}

function unlock({ client }: EtcdPort, key: string): Promise<unknown> {
  return client.call("/v3lockpb.Lock/Unlock", [UNLOCK_REQUEST, HEADER_ONLY], { key });
}

function revoke({ client }: EtcdPort, ID: number): Promise<unknown> {
  return client.call("Lease/LeaseRevoke", [LEASE, HEADER_ONLY], { ID });
}

test("a lock passes to its waiters in their order, by an unlock or the end of a lease", async () => {
  await withLeases(async (port) => {
    assert.equal(await lock(port, 12), "l/c");
    assert.equal(await lock(port, 12), "l/c", "the holder may repeat its call");
    const second = lock(port, 11);
    await until(() => port.server.watchCount === 1);
    const third = lock(port, 10);
    await until(() => port.server.watchCount === 2);
    await unlock(port, "l/c");
    assert.equal(await second, "l/b");
    assert.equal(port.server.watchCount, 1, "the third one still waits");
    await revoke(port, 11);
    assert.equal(await third, "l/a");
  });
});

test("a waiter whose lease has ended does not get the lock", async () => {
  await withLeases(async (port) => {
    await lock(port, 10);
    const second = lock(port, 11);
    await until(() => port.server.watchCount === 1);
    await revoke(port, 11);
    await unlock(port, "l/a");
    assert.equal(await second, "mutex: session is expired");
    assert.equal(await lock(port, 11), "etcdserver: requested lease not found");
  });
});

test("a waiter that gives up leaves the queue, unless it has repeated its call", async () => {
  await withLeases(async (port) => {
    const { client, server, gateway } = port;
    await lock(port, 10);
    const waiters = [11, 12].map((lease) => {
      const stream = client.open(LOCK);
      stream.send(LOCK_REQUEST, { name: "l", lease });
      stream.finish();
      return stream;
    });
    await until(() => server.watchCount === 2);
    const repeated = lock(port, 12);
    await until(() => server.watchCount === 3);
    const submitted = gateway.submitted;
    for (const waiter of waiters) waiter.cancel();
    await until(() => gateway.submitted === submitted + 2);
    await unlock(port, "l/a");
    assert.equal(await repeated, "l/c");
    assert.equal(gateway.reader.get("l/b"), undefined);
  });
});

test("a node that stops sends its waiters away", async () => {
  await withLeases(async (port) => {
    await lock(port, 0);
    const second = lock(port, 11);
    await until(() => port.server.watchCount === 1);
    port.server.dismiss();
    assert.equal(await second, "etcdserver: server stopped");
    assert.equal(port.gateway.reader.get("l/b"), undefined);
  });
});

test("observers of an election see each leader and its values", async () => {
  await withLeases(async ({ client }) => {
    const campaign = (lease: number, value: string) =>
      client.call(`${ELECTION}/Campaign`, [CAMPAIGN_REQUEST, CAMPAIGN_RESPONSE], {
        name: "e",
        lease,
        value,
      });
    const ask = () =>
      client.call(`${ELECTION}/Leader`, [LEADER_REQUEST, LEADER_RESPONSE], { name: "e" });
    assert.deepEqual(await ask(), { code: 2, text: "election: no leader" });
    const observer = client.open(`${ELECTION}/Observe`);
    observer.send(LEADER_REQUEST, { name: "e" });
    const seen = async () => (await observer.take(LEADER_RESPONSE, 1))[0]?.kv?.value;
    const won = await campaign(11, "first");
    assert.ok("leader" in won);
    const { leader } = won;
    assert.deepEqual([leader?.name, leader?.key, leader?.lease], ["e", "e/b", 11]);
    assert.equal(await seen(), "first");
    const proclaim = () =>
      client.call(`${ELECTION}/Proclaim`, [PROCLAIM_REQUEST, HEADER_ONLY], {
        leader,
        value: "new",
      });
    const next = campaign(10, "second");
    await proclaim();
    assert.equal(await seen(), "new");
    await client.call(`${ELECTION}/Resign`, [RESIGN_REQUEST, HEADER_ONLY], { leader });
    await next;
    assert.equal(await seen(), "second");
    assert.deepEqual(await proclaim(), { code: 2, text: "election: not leader" });
    const now = await ask();
    assert.equal("kv" in now && now.kv?.key, "e/a");
  });
});

test("The key of a waiter that gives up is removed after an overload has refused that", async () => {
  await withLeases(async (port) => {
    const { client, gateway, server } = port;
    await lock(port, 12);
    const waiter = client.open(LOCK);
    waiter.send(LOCK_REQUEST, { name: "l", lease: 11 });
    waiter.finish();
    await until(() => server.watchCount === 1);
    const { submitted } = gateway;
    gateway.writeOutcome = { kind: "not-applied", reason: "saturated", leader: undefined };
    waiter.cancel();
    await until(() => gateway.submitted > submitted);
    gateway.writeOutcome = undefined;
    await unlock(port, "l/c");
    assert.equal(await lock(port, 10), "l/a");
  });
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { SystemClock } from "../../platform/clock.ts";
import { Keyring } from "../access/keyring.ts";
import { setLimits } from "../access/limits.ts";
import { StateGate } from "../access/state-gate.ts";
import { asNode, changeSystem, type Decide } from "../access/system-change.ts";
import { newToken } from "../access/token.ts";
import { revoke, type TokenRefusal } from "../access/tokens.ts";
import type { FakeGateway } from "../http/testing/fake-gateway.ts";
import { requireToken } from "../testing/three-ports.ts";
import { Status } from "./status.ts";
import { withPort } from "./testing/etcd-port.ts";
import { type CertificateTokens, Visitors } from "./visitors.ts";
import {
  AUTHENTICATE_REQUEST,
  AUTHENTICATE_RESPONSE,
  SNAPSHOT_RESPONSE,
} from "./wire/cluster-messages.ts";
import { NOTHING, PUT_REQUEST, PUT_RESPONSE } from "./wire/kv-messages.ts";
import { WATCH_REQUEST, WATCH_RESPONSE } from "./wire/watch-messages.ts";

const PUT = [PUT_REQUEST, PUT_RESPONSE] as const;
const AUTHENTICATE = [AUTHENTICATE_REQUEST, AUTHENTICATE_RESPONSE] as const;

function change(gateway: FakeGateway, decide: Decide<TokenRefusal>): Promise<void> {
  return new Promise((resolve) => {
    changeSystem(asNode(gateway), true, decide, ({ kind }) => {
      assert.equal(kind, "changed");
      resolve();
    });
  });
}

/** Returns the token of a shop, which may only use its own keys. */
async function closed(gateway: FakeGateway): Promise<string> {
  return (await requireToken(gateway)).shop;
}

test("a token's name and the token are a user and a password", async () => {
  await withPort(async ({ gateway, client }) => {
    const open = await client.call("Auth/Authenticate", AUTHENTICATE, { name: "shop" });
    assert.deepEqual(open, { code: 9, text: "etcdserver: authentication is not enabled" });
    const password = await closed(gateway);
    const failed = {
      code: 3,
      text: "etcdserver: authentication failed, invalid user ID or password",
    };
    for (const wrong of [
      { name: "bank", password },
      { name: "shop", password: "?" },
    ]) {
      assert.deepEqual(await client.call("Auth/Authenticate", AUTHENTICATE, wrong), failed);
    }
    const known = await client.call("Auth/Authenticate", AUTHENTICATE, { name: "shop", password });
    assert.ok("token" in known);
    const { token } = known;
    assert.ok("header" in (await client.call("KV/Put", PUT, { key: "shop/a" }, { token })));
    assert.deepEqual(await client.call("KV/Put", PUT, { key: "bank/a" }, { token }), {
      code: 7,
      text: "etcdserver: permission denied",
    });
    assert.deepEqual(await client.call("KV/Put", PUT, { key: "shop/a" }), {
      code: 3,
      text: "etcdserver: user name is empty",
    });
    assert.deepEqual(await client.call("KV/Put", PUT, { key: "shop/a" }, { token: "?" }), {
      code: 16,
      text: "etcdserver: invalid auth token",
    });
  });
});

test("the metrics need a token, and the health checks need none", async () => {
  await withPort(async ({ gateway, url }) => {
    const statusOf = async (path: string, token?: string): Promise<number> => {
      const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
      const answer = await fetch(url + path, { headers });
      await answer.text();
      return answer.status;
    };
    assert.equal(await statusOf("/metrics"), 200);
    const token = await closed(gateway);
    assert.equal(await statusOf("/metrics"), 401);
    assert.equal(await statusOf("/metrics", newToken()), 401);
    assert.equal(await statusOf("/metrics", token), 200);
    for (const path of ["/livez", "/version"]) assert.equal(await statusOf(path), 200);
  });
});

test("a watch needs the right to read, and ends with its token", async () => {
  await withPort(async ({ gateway, client }) => {
    const token = await closed(gateway);
    const stream = client.open("Watch/Watch", { token });
    for (const key of ["bank/", "shop/"]) stream.send(WATCH_REQUEST, { create_request: { key } });
    const [refused, created] = await stream.take(WATCH_RESPONSE, 2);
    assert.equal(
      refused?.cancel_reason,
      "rpc error: code = PermissionDenied desc = etcdserver: permission denied",
    );
    assert.equal(created?.canceled, false);
    await change(gateway, revoke(2));
    assert.equal((await stream.ended).code, 14);
  });
});

test("a token that has used up its bytes must wait", async () => {
  await withPort(async ({ gateway, client }) => {
    const token = await closed(gateway);
    await change(
      gateway,
      setLimits(2, { bytesPerSecond: 1_000 }, () => 0),
    );
    const value = "x".repeat(100_000);
    assert.ok("header" in (await client.call("KV/Put", PUT, { key: "shop/a", value }, { token })));
    assert.deepEqual(await client.call("KV/Put", PUT, { key: "shop/a" }, { token }), {
      code: 8,
      text: "etcdserver: too many requests",
    });
  });
});

test("the common name of a checked certificate selects a token", async () => {
  await withPort(async ({ gateway }) => {
    await closed(gateway);
    const keyring = new Keyring(gateway);
    const opening = { isOpen: true, open: () => {} };
    const clock = new SystemClock();
    const gate = new StateGate({ gateway, keyring, clock });
    const parts = { gateway, gate, keyring, clock, opening };
    const admitted = (certificateName: string | undefined, certificateTokens?: CertificateTokens) =>
      new Promise((resolve) => {
        const visitors = new Visitors({ ...parts, certificateTokens });
        visitors.admit({ token: undefined, address: "", certificateName }, (visitor) => {
          resolve(visitor instanceof Status ? visitor.text : visitor.name);
        });
      });
    assert.equal(await admitted("shop"), "shop");
    assert.equal(await admitted("shop", "no-admins"), "shop");
    assert.equal(await admitted("shop", "none"), "etcdserver: user name is empty");
    const admin = JSON.parse(keyring.nameOf(1));
    assert.equal(await admitted(admin, "all"), admin);
    assert.equal(await admitted(admin), "etcdserver: user name is empty");
    assert.equal(await admitted("bank"), "etcdserver: user name is empty");
    assert.equal(await admitted(undefined), "etcdserver: user name is empty");
  });
});

test("only an admin may save a snapshot", async () => {
  await withPort(async ({ gateway, client }) => {
    const { root: admin, shop } = await requireToken(gateway);
    const save = (token: string) =>
      client.call("Maintenance/Snapshot", [NOTHING, SNAPSHOT_RESPONSE], {}, { token });
    const denied = { code: 7, text: "etcdserver: permission denied" };
    assert.deepEqual(await save(shop), denied);
    assert("blob" in (await save(admin)));
  });
});

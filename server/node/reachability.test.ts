import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostPort } from "../platform/address.ts";
import { isAddressMissing, Reachability } from "./reachability.ts";

/** The lists of addresses of each name: from DNS, and then from the hosts file. */
const NAMES: Readonly<Record<string, readonly (readonly string[])[]>> = {
  "far:1": [["192.0.2.2:1"]],
  "near:1": [["192.0.2.1:1"], ["127.0.1.1:1"]],
};

function listening(host: string, bound: string, discover: HostPort[] = []) {
  const warned: string[] = [];
  const log = { info() {}, warn: (fields: object) => void warned.push(JSON.stringify(fields)) };
  const missing = new Set(["192.0.2.9"]);
  const ports = {
    listen: { host: "192.0.2.8", port: 2 },
    redisListen: { host: "192.0.2.9", port: 3 },
  };
  const settings = { ...ports, peerListen: { host, port: 1 }, discover };
  const node = new Reachability(settings, log, (ip, done) => done(missing.has(ip)));
  const dialErrors: { readonly id: number; readonly reason: string }[] = [];
  node.listening({
    transport: { dialErrors },
    network: {
      address: { host: bound, port: 1 },
      resolve: (name, skipped, done) => done(NAMES[name]?.[skipped] ?? []),
    },
  });
  const advice = (hasLeader = true): string =>
    node
      .advice(1, hasLeader)
      .map(({ code, text }) => `${code}: ${text}`)
      .join("\n");
  return { node, warned, dialErrors, advice, missing };
}

test("a name that means loopback is reported once, as soon as a member is elsewhere", () => {
  const { node, warned, advice } = listening("kv1", "127.0.1.1");
  node.dialling("near:1");
  assert.equal(advice(), "");
  node.dialling("far:1");
  node.dialling("unknown:1");
  assert.equal(warned.length, 1);
  assert.match(warned.join(), /kv1.*127\.0\.1\.1:1.*far:1.*--peer-listen/u);
  assert.match(advice(), /^loopback-name: .*127\.0\.1\.1:1/u);
});

test("the names of --discover count as members", () => {
  assert.equal(listening("kv1", "::1", [{ host: "far", port: 1 }]).warned.length, 1);
});

test("a loopback address in the settings is intended, as behind a proxy", () => {
  for (const host of ["127.0.0.1", "localhost"]) {
    const { node, warned, advice } = listening(host, "127.0.0.1");
    node.dialling("far:1");
    assert.deepEqual([warned, advice(false)], [[], ""]);
  }
});

test("the advice names the bound address of a node without a leader or with failed dials", () => {
  const { node, dialErrors, advice } = listening("kv1", "2001:db8::1");
  node.dialling("far:1");
  assert.equal(advice(), "");
  assert.match(advice(false), /^peer-address: .*\[2001:db8::1\]:1/u);
  dialErrors.push({ id: 2, reason: "ECONNREFUSED" });
  assert.match(advice(false), /^dial-failed: .*\[2001:db8::1\]:1.*node 2 \(ECONNREFUSED\)\.$/u);
});

test("A node warns once of each address that its machine has lost, until the address is back", () => {
  const { node, warned, advice, missing } = listening("kv1", "192.0.2.1");
  node.checkAddresses();
  assert.deepEqual([warned.length, advice()], [0, ""], "the machine never had 192.0.2.9");
  for (const address of ["192.0.2.1", "192.0.2.8", "192.0.2.1"]) {
    missing.add(address);
    node.checkAddresses();
    node.checkAddresses();
    assert.ok(advice().startsWith(`address-gone: Node 1 listens at ${address},`));
    assert.equal(warned.splice(0).filter((line) => line.includes(address)).length, 1);
    missing.delete(address);
    node.checkAddresses();
    assert.equal(advice(), "");
  }
});

test("The system has its loopback address", async () => {
  assert.equal(await new Promise((resolve) => isAddressMissing("127.0.0.1", resolve)), false);
});

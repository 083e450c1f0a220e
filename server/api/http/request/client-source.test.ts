import assert from "node:assert/strict";
import { test } from "node:test";
import { parseNetworks } from "../../../platform/networks.ts";
import { sourceOf } from "./client-source.ts";
import type { RequestView } from "./request-view.ts";

function requestFrom(remoteAddress: string | undefined, forwardedFor?: string): RequestView {
  return {
    method: "POST",
    target: "/v1/sessions",
    awaitsContinue: false,
    remoteAddress,
    header: (name) => (name === "x-forwarded-for" ? forwardedFor : undefined),
    body: () => assert.fail("a source is known before the body"),
  };
}

function source(
  address: string | undefined,
  forwardedFor?: string,
  proxies = "10.0.0.0/8",
): number {
  const trusted = parseNetworks([proxies]);
  assert(trusted !== undefined);
  return sourceOf(requestFrom(address, forwardedFor), trusted, () => "a cluster");
}

test("one address is one source, written one way or another", () => {
  assert.equal(source("192.0.2.1"), source("::ffff:192.0.2.1"));
  assert.notEqual(source("192.0.2.1"), source("192.0.2.2"));
  assert.equal(source("2001:db8::1"), source("2001:0DB8:0:0:ffff::2"), "a network of IPv6 is one");
  assert.notEqual(source("2001:db8::1"), source("2001:db8:0:1::1"));
  assert.equal(source("fe80::1%eth0"), source("fe80::2"));
});

test("the number of a source says little about its address", () => {
  const numbers = ["192.0.2.1", "192.0.2.2", "::1"].map((address) => source(address));
  assert.ok(numbers.every((number) => number > 0 && number <= 2 ** 24));
  const trusted = parseNetworks([]);
  assert(trusted !== undefined);
  assert.notEqual(
    sourceOf(requestFrom("192.0.2.1"), trusted, () => "another"),
    source("192.0.2.1"),
  );
  assert.equal(source(undefined), 0);
});

test("only a trusted proxy can name the client, and only the address that it saw itself", () => {
  const client = source("192.0.2.1");
  assert.equal(source("10.1.2.3", "192.0.2.1"), client);
  assert.equal(source("10.1.2.3", "198.51.100.9, 192.0.2.1"), client, "the client wrote the first");
  assert.equal(source("10.1.2.3", "198.51.100.9, 192.0.2.1, 10.9.9.9"), client, "two proxies");
  assert.equal(source("192.0.2.1", "198.51.100.9"), client, "no proxy of ours");
  assert.equal(source("10.1.2.3", "unknown"), source("10.1.2.3"));
  assert.equal(source("fd00::5", "192.0.2.1", "fd00::/8"), client);
});

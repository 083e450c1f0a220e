/** A token goes to another machine without TLS only if an address says so. No request is sent. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../kv-client.ts";
import { LeaderFinder } from "./leader-finder.ts";

const token = "rkv_secret";
const fetch = () => assert.fail("no request is sent");
const REFUSAL = { name: "InvalidArgumentError", message: /https:\/\/.*http:\/\//u };
const ELSEWHERE = [
  "kv1.example:8001",
  "kv1",
  "192.0.2.7:8001/base",
  "[2001:db8::1]:8001",
  "localhost.example:8001",
  "127.0.0.1.example:8001",
];

test("With a token, the address of another machine needs a scheme", async () => {
  const local = new KvClient({ endpoints: "localhost:8001", token, fetch });
  for (const bare of ELSEWHERE) {
    for (const endpoints of [bare, `https://kv2.example, ${bare}`, ["localhost:8001", bare]]) {
      assert.throws(() => new KvClient({ endpoints, token, fetch }), REFUSAL);
      assert.throws(() => new KvClient({ endpoints, token: () => token, fetch }), REFUSAL);
    }
    await assert.rejects(local.status({ endpoint: bare }), REFUSAL);
  }
});

test("An address needs no scheme on this machine, or without a token", () => {
  for (const here of ["localhost:8001", "127.0.0.2:8001", "[::1]:8001"]) {
    assert.deepEqual(new KvClient({ endpoints: here, token, fetch }).endpoints, [`http://${here}`]);
  }
  for (const bare of ELSEWHERE) {
    assert.deepEqual(new KvClient({ endpoints: bare, fetch }).endpoints, [`http://${bare}`]);
    for (const endpoints of [`http://${bare}`, `https://${bare}`]) {
      assert.deepEqual(new KvClient({ endpoints, token, fetch }).endpoints, [endpoints]);
    }
  }
});

test("A node on this machine cannot send a token on to another machine without TLS", () => {
  const here = "http://127.0.0.1:8001";
  const leader = "kv2.example:8001";
  const after = (endpoints: readonly string[], hasToken: boolean, named = leader) => {
    const finder = new LeaderFinder(endpoints, hasToken);
    assert.equal(finder.redirected(finder.next().endpoint, named), true);
    return finder.next();
  };
  assert.deepEqual(after([here], true), { endpoint: here, forward: true });
  assert.equal(after([here], false).endpoint, `http://${leader}`);
  assert.equal(after([here], true, "127.0.0.1:8002").endpoint, "http://127.0.0.1:8002");
  assert.equal(after([here, `http://${leader}`], true).endpoint, `http://${leader}`);
  assert.equal(after(["http://kv1.example:8001"], true).endpoint, `http://${leader}`);
  assert.equal(after(["https://localhost:8001"], true).endpoint, `https://${leader}`);
});

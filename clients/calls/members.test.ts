/** Tests that a call for members uses its options as they were at the call. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AbortedError, InvalidArgumentError } from "../errors.ts";
import { harness } from "../testing/harness.ts";

const quorum = { voters: 3, majority: 2, reachable: 3, mayFail: 1 };
const listed = { clusterId: "test", leaderId: 1, quorum, members: [] };
const changed = { changed: true, leaderId: 1, before: quorum, after: quorum, members: [] };

function answering() {
  const { cluster, client } = harness();
  const requests: string[] = [];
  cluster.fault = ({ method, path }) => {
    requests.push(`${method} ${path.replace(/[?&]forward=false/u, "")}`);
    return { status: 200, body: method === "GET" ? listed : changed };
  };
  return { members: client.members, requests };
}

test("a dry run stays one if its options are used again for a real change", async () => {
  const { members, requests } = answering();
  const options = { dryRun: true };
  const dry = members.remove(3, options);
  options.dryRun = false;
  await Promise.all([dry, members.promote(4, options)]);
  assert.deepEqual(requests, ["DELETE /v1/members/3?dryRun=true", "POST /v1/members/4/promote"]);
});

test("a call for members keeps the signal that it was given", async () => {
  const { members } = answering();
  const options = { signal: new AbortController().signal };
  const calls = [members.list(options), members.remove(3, options)];
  options.signal = AbortSignal.abort();
  assert.deepEqual(await Promise.all(calls), [listed, changed]);
});

test("a wrong option of a call for members rejects, although it is corrected later", async () => {
  const { members, requests } = answering();
  const options = { timeoutMs: -1 };
  const calls = [members.list(options), members.transfer(2, options)];
  options.timeoutMs = 1_000;
  await Promise.all(calls.map((call) => assert.rejects(call, InvalidArgumentError)));
  assert.deepEqual(requests, []);
});

test("the options of a call for members may be inherited", async () => {
  const { members, requests } = answering();
  await members.remove(3, Object.create({ dryRun: true }));
  assert.deepEqual(requests, ["DELETE /v1/members/3?dryRun=true"]);
  await assert.rejects(members.list(Object.create({ signal: AbortSignal.abort() })), AbortedError);
});

/**
 * Tests a cluster that began with one node and loses that node's disk, with the peer secret on it.
 * The old command must not found a second cluster, and the node's advice must lead to its repair.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { KvClient } from "../../../clients/index.ts";
import { newToken } from "../../../server/api/access/token.ts";
import { Machines, memberText, type Place } from "../runs/grow/machines.ts";
import { PATIENCE_MS, serverScript, until } from "../support/cluster-process.ts";
import { complains } from "../support/troubles/causes.ts";

const KEYS = 10;

async function isReady(machines: Machines, place: Place): Promise<void> {
  const patience = { what: `${place.clientAddress} is ready`, limitMs: PATIENCE_MS };
  await until(patience, async () => (await machines.isReady(place)) || undefined);
}

/** Creates a cluster of three machines, whose first one has kept the command that founded it. */
async function grown(
  machines: Machines,
  flags: readonly string[] = [],
  token?: string,
): Promise<readonly Place[]> {
  const places = [machines.place(), machines.place(), machines.place()];
  const [first] = places;
  assert.ok(first !== undefined);
  machines.found(new Map([[1, first]]), flags);
  await isReady(machines, first);
  const kv = new KvClient({ endpoints: [first.clientAddress], token, timeoutMs: PATIENCE_MS });
  await kv.put("key0", "x");
  await machines.prepareToGrow(1, first, (await kv.members.list()).clusterId);
  for (const [at, place] of places.entries()) {
    if (at === 0) continue;
    const { peerAddress, clientAddress } = place;
    const { join: line } = await kv.members.add({ id: at + 1, peerAddress, clientAddress });
    machines.join(at + 1, place, line ?? "");
    await until({ what: `node ${at + 1} votes`, limitMs: PATIENCE_MS }, async () => {
      const { members } = await kv.members.list();
      return members.every(({ role }) => role === "voter") || undefined;
    });
  }
  await machines.stop(1);
  machines.found(new Map([[1, first]]), flags);
  await isReady(machines, first);
  for (let key = 0; key < KEYS; key += 1) await kv.put(`key${key}`, "x");
  await kv.close();
  return places;
}

/** Waits until a node that does not serve gives this reason at /readyz. */
async function told(machines: Machines, place: Place, what: RegExp): Promise<string> {
  return await until({ what: `node 1 says ${what}`, limitMs: PATIENCE_MS }, async () => {
    const answer = await fetch(`${machines.urlOf(place)}/readyz`).catch(() => undefined);
    const text = await answer?.text();
    assert.notEqual(answer?.status, 200, "it serves a second cluster");
    return text !== undefined && what.test(text) ? text : undefined;
  });
}

test("a first member that lost its disk founds no second cluster, and can come back", async () => {
  const machines = await Machines.at(3);
  try {
    const places = await grown(machines);
    const [first] = places;
    assert.ok(first !== undefined);
    await complains(machines.endpoints, "founds-alone");
    const secretFile = join(machines.directory, "peer-secret");
    const secret = readFileSync(secretFile);
    rmSync(secretFile);
    await machines.startAgain(1, { isWiped: true });
    await told(machines, first, /has another peer secret.*member replace 1 1=/u);

    writeFileSync(secretFile, secret);
    await machines.startAgain(1, { isWiped: false });
    const advice = await told(machines, first, /know it with another disk.*member replace 1 1=/u);
    const endpoints = places.map((place) => place.clientAddress);
    const kv = new KvClient({ endpoints });
    assert.equal((await kv.list({ prefix: "key" })).items.length, KEYS, "it names the right one");

    const [command = ""] = /member replace 1 1=[^\s"]+/u.exec(advice) ?? [];
    assert.ok(command.endsWith(memberText(1, first)));
    const args = [serverScript(), ...command.split(" "), "-e", endpoints.join()];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    assert.match(stdout, /member 1 votes/u);
    await isReady(machines, first);
    await kv.close();
    machines.assertAlive();
  } finally {
    await machines.close();
  }
});

test("a founder that leaves its second cluster admits no token of that cluster", async (context) => {
  const machines = await Machines.at(3);
  context.after(() => machines.close());
  const file = join(machines.directory, "admin-token");
  const oldAdmin = newToken();
  const newAdmin = newToken();
  writeFileSync(file, oldAdmin);
  const [first, second] = await grown(machines, ["--admin-token-file", file], oldAdmin);
  assert.ok(first !== undefined && second !== undefined);
  const statusWith = async (token: string): Promise<number> => {
    const headers = { authorization: `Bearer ${token}` };
    const answer = await fetch(`${machines.urlOf(first)}/v1/events`, { headers });
    await answer.arrayBuffer();
    return answer.status;
  };
  const untilStatus = (token: string, status: number): Promise<true> =>
    until({ what: `node 1 answers ${status}`, limitMs: PATIENCE_MS }, async () => {
      // The node hangs up when it leaves a cluster.
      return (await statusWith(token).catch(() => undefined)) === status || undefined;
    });

  for (const id of [2, 3]) await machines.stop(id);
  writeFileSync(file, newAdmin);
  await machines.startAgain(1, { isWiped: true });
  await untilStatus(newAdmin, 200);
  const kv = new KvClient({ endpoints: [first.clientAddress], token: newAdmin });
  const { token: stray } = await kv.admin.createToken({ name: "stray", admin: true });
  await kv.close();
  assert.equal(await statusWith(stray), 200);

  for (const id of [2, 3]) await machines.startAgain(id, { isWiped: false });
  await untilStatus("", 503);
  await isReady(machines, second);
  const replace = ["member", "replace", "1", memberText(1, first), "-e", machines.endpoints.join()];
  const env = { ...process.env, RAFT_KV_TOKEN: oldAdmin };
  await promisify(execFile)(process.execPath, [serverScript(), ...replace], { env });
  await untilStatus(newAdmin, 200);
  assert.deepEqual([await statusWith(oldAdmin), await statusWith(stray)], [200, 401]);
  machines.assertAlive();
});

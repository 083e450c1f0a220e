/**
 * Tests the recovery from a wrong delete when the last backup is hours old: the journal must
 * restore the moment before it. Real processes run under load, and the one that writes the journal
 * is killed in between.
 */
import assert from "node:assert/strict";
import { type ChildProcess, execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { statusResponseSchema } from "../../../clients/contract.ts";
import { sized } from "../../../raft/testing/sized.ts";
import { isNodeData } from "../../../storage/directory/fill-directory.ts";
import {
  ask,
  type Cluster,
  clientOf,
  PATIENCE_MS,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { surroundings, type } from "../support/typing.ts";

const WRITERS = 8;
const ROUNDS = sized(20, 50);
const KEYS = "/v1/kv?prefix=k/";

/** Each writer overwrites its keys repeatedly, so that every revision has a different state. */
async function load(cluster: Cluster): Promise<void> {
  const kv = clientOf(cluster);
  const writers = Array.from({ length: WRITERS }, async (_, writer) => {
    for (let round = 0; round < ROUNDS; round += 1) {
      if (round % 10 === 9) await kv.delete(`k/${writer}/${round % 7}`);
      else await kv.put(`k/${writer}/${round % 7}`, `${round}`);
    }
  });
  await Promise.all(writers);
  await kv.close();
}

async function statusOf(cluster: Cluster) {
  const { body } = await ask(cluster, (await cluster.settled()).nodeId, "/v1/status");
  return statusResponseSchema.parse(JSON.parse(body));
}

async function itemsAt(cluster: Cluster, revision: number): Promise<readonly unknown[]> {
  const answer = await ask(cluster, 1, `${KEYS}&revision=${revision}`);
  assert.equal(answer.status, 200, answer.body);
  return JSON.parse(answer.body).items;
}

/** Returns the revisions and hashes that the cluster reports, each directly after a write. */
async function calmStates(cluster: Cluster) {
  const states: { readonly revision: number; readonly hash: { index: number; value: string } }[] =
    [];
  for (let count = 0; count < 3; count += 1) {
    await ask(cluster, 1, "/v1/kv/calm", { method: "PUT", body: `${count}` });
    states.push(await statusOf(cluster));
  }
  return states;
}

/**
 * Another entry may have followed the write before the cluster reported its state, so such states
 * are skipped.
 */
async function assertSameHashes(
  cluster: Cluster,
  states: Awaited<ReturnType<typeof calmStates>>,
): Promise<void> {
  let compared = 0;
  for (const { revision, hash } of states) {
    const words = ["rewind", "backups", "calm", "--revision", `${revision}`, "-o", "json"];
    const found = JSON.parse((await type(cluster, ...words)).output);
    if (found.index !== hash.index) continue;
    assert.equal(found.hash.value, hash.value);
    compared += 1;
  }
  assert.ok(compared > 0, "no state could be compared");
}

function keepJournal(cluster: Cluster): ChildProcess {
  const words = ["backup", "--to", "backups", "--every", "1h", "--journal", "1s"];
  return execFile(process.execPath, [serverScript(), ...words], surroundings(cluster));
}

function countOf(place: string, ending: string): number {
  return existsSync(place) ? readdirSync(place).filter((name) => name.endsWith(ending)).length : 0;
}

test("any moment comes back from a backup and the journal behind it", async () => {
  await withCluster({ nodes: 3, flags: [] }, async (cluster) => {
    const place = join(surroundings(cluster).cwd, "backups");
    await load(cluster);
    const first = keepJournal(cluster);
    await until(
      { what: "a backup", limitMs: PATIENCE_MS },
      () => countOf(place, ".backup") || undefined,
    );
    await load(cluster);
    const calm = await calmStates(cluster);
    const mistake = (calm.at(-1)?.revision ?? 0) + 1;
    await ask(cluster, 1, `${KEYS}`, { method: "DELETE" });
    await until(
      { what: "a journal", limitMs: PATIENCE_MS },
      () => countOf(place, ".journal") || undefined,
    );
    first.kill("SIGKILL");
    await load(cluster);
    const second = keepJournal(cluster);
    await until({ what: "another backup", limitMs: PATIENCE_MS }, () =>
      countOf(place, ".backup") > 1 ? true : undefined,
    );
    await load(cluster);
    const { revision: last } = await statusOf(cluster);
    const moments = [mistake - 2 * ROUNDS, mistake, last - 6 * ROUNDS];
    const past = await Promise.all(moments.map((revision) => itemsAt(cluster, revision)));
    second.kill("SIGTERM");
    assert.deepEqual(await once(second, "exit"), [0, null], "what is left becomes a file");
    assert.equal(past[1]?.length, 0, "all was deleted");
    await cluster.endAll("SIGKILL");
    for (const [at, revision] of moments.entries()) {
      const file = `${revision}.backup`;
      const words = ["rewind", "backups", file, "--revision", `${revision}`, "-o", "json"];
      const { code, output, complaint } = await type(cluster, ...words);
      assert.equal(code, 0, complaint);
      assert.equal(JSON.parse(output).revision, revision);
      for (const { directory } of cluster.nodes) rmSync(directory, { recursive: true });
      for (const { id } of cluster.nodes) {
        cluster.start(id, ["--restore", join(surroundings(cluster).cwd, file)]);
      }
      await cluster.settled(PATIENCE_MS);
      assert.deepEqual(JSON.parse((await ask(cluster, 1, KEYS)).body).items, past[at]);
      await cluster.endAll("SIGKILL");
    }
    await assertSameHashes(cluster, calm);
    const beyond = await type(cluster, "rewind", "backups", "x", "--revision", `${last + 1}`);
    assert.equal(beyond.code, 1);
    assert.match(beyond.complaint, new RegExp(`reaches revision ${last}`, "u"));
    const backup = readdirSync(place).find((name) => name.endsWith(".backup")) ?? "";
    rmSync(cluster.node(1).directory, { recursive: true });
    const node = cluster.start(1, ["--restore", join(place, backup)]);
    assert.equal((await cluster.ends(1)).code, 1);
    assert.match(node.lastWords(100), /has later writes.*--time latest/u);
    assert.deepEqual(readdirSync(cluster.node(1).directory).filter(isNodeData), []);
  });
});

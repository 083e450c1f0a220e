/** What each reader of the past gets after large overwrites have dropped old large values. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import {
  ask,
  type Cluster,
  PATIENCE_MS,
  serverScript,
  startCluster,
  until,
} from "../support/cluster-process.ts";
import { EtcdClient } from "../support/etcd/client.ts";

const MIB = 1024 * 1024;
const COMPACTED = /"code":"COMPACTED"/u;

let cluster: Cluster;
let etcd: EtcdClient;
/** The revisions at which `a/small`, then `a/large`, and then `a/large` again were written. */
const at = { small: 0, dropped: 0, kept: 0 };

async function put(key: string, body: string): Promise<number> {
  const answer = await ask(cluster, 1, `/v1/kv/${key}`, { method: "PUT", body });
  assert.equal(answer.status, 200, answer.body);
  return JSON.parse(answer.body).revision;
}

async function get(path: string, accept = "application/json"): Promise<string> {
  const { body } = await ask(cluster, 1, path, { headers: { accept } });
  return body.replaceAll(/(.)\1{1000,}/gu, "$1…");
}

/** Returns the messages of a watch up to the first that matches. */
async function etcdWatch(request: Record<string, string | boolean>, last: RegExp): Promise<string> {
  let heard = "";
  const watch = etcd.watch((message) => {
    heard += JSON.stringify(message);
  });
  watch.send({ create_request: request });
  await until({ what: `${last}`, limitMs: PATIENCE_MS }, () => last.test(heard) || undefined);
  watch.cancel();
  return heard;
}

before(async () => {
  // With this limit, the history has 32 MiB.
  const flags = ["--state-bytes-max", String(200 * MIB)];
  cluster = await startCluster({ nodes: 1, etcd: true, flags });
  await cluster.settled(PATIENCE_MS);
  etcd = new EtcdClient(cluster.node(1).etcd);
  at.small = await put("a/small", "s");
  at.dropped = await put("a/large", "x".repeat(100_000));
  at.kept = await put("a/large", "y".repeat(100_000));
  for (const letter of "abcdef") await put("big", letter.repeat(7 * MIB));
  const isDropped = async () => COMPACTED.test(await get(`/v1/kv/a/large?revision=${at.dropped}`));
  const patience = { what: "the old value is dropped", limitMs: PATIENCE_MS };
  await until(patience, async () => (await isDropped()) || undefined);
});

after(async () => {
  etcd.close();
  await cluster.endAll("SIGKILL");
  cluster.dispose();
});

test("over HTTP, only a read that needs a dropped value is refused", async () => {
  const past = `revision=${at.dropped}`;
  assert.match(await get(`/v1/kv/a/small?${past}`), /"value":"s"/u);
  assert.match(await get(`/v1/kv/a/large?revision=${at.kept}`), /"value":"y…"/u);
  assert.match(await get(`/v1/kv?prefix=a/&keys=true&${past}`), /a\/large.*a\/small/u);
  assert.match(await get(`/v1/kv?prefix=a/&count=true&${past}`), /"count":2/u);
  assert.match(await get(`/v1/kv?prefix=a/&${past}`), COMPACTED);
  assert.match(
    await get(`/v1/kv?prefix=a/&${past}`, "application/x-ndjson").catch(String),
    /COMPACTED|terminated/u,
  );
  assert.match(await get(`/v1/kv/a/large?history=true&${past}`), COMPACTED);
  const { versions } = JSON.parse(await get("/v1/kv/a/large?history=true"));
  assert.deepEqual(
    versions.map(({ value }: { value: string }) => value),
    ["y…"],
  );
});

test("a watch over HTTP gets every change up to one whose value it needs", async () => {
  const poll = (query: string, from: number) => get(`/v1/watch?${query}&from=${from}&wait=5s`);
  assert.match(await poll("key=a/small", at.small - 1), /"value":"s"/u);
  const first = JSON.parse(await poll("prefix=a/", at.small - 1));
  assert.deepEqual([first.events.length, first.revision], [1, at.small]);
  assert.match(await poll("prefix=a/", at.small), COMPACTED);
  assert.match(await poll("prefix=a/", at.dropped), /"value":"y…"/u);
});

test("etcd clients are refused only a dropped value", async () => {
  const key = "a/large";
  const all = { key: "a/", range_end: "a0" };
  const revision = String(at.dropped);
  const range = async (request: Record<string, string | boolean>): Promise<string> =>
    JSON.stringify(await etcd.call("Range", { ...request, revision }, "grpc"));
  for (const keys of [{ key }, all]) {
    assert.match(await range(keys), /has been compacted/u);
    assert.match(await range({ ...keys, keys_only: true }), /a\/large/u);
  }
  const fromSmall = await etcdWatch({ ...all, start_revision: String(at.small) }, /canceled/u);
  assert.match(fromSmall, /"value":"s".*compact_revision/u);
  assert.ok(!fromSmall.includes(key));
  const fromKept = { key, start_revision: String(at.kept) };
  assert.doesNotMatch(await etcdWatch(fromKept, /events|canceled/u), /canceled/u);
  assert.match(await etcdWatch({ ...fromKept, prev_kv: true }, /events|canceled/u), /canceled/u);
});

test("undo restores a large value that is kept, and says when a value is dropped", async () => {
  const undo = (revision: number) => {
    const words = ["undo", `${revision}`, "--endpoint", cluster.urlOf(1), "--timeout", "1m"];
    return promisify(execFile)(process.execPath, [serverScript(), ...words]);
  };
  await assert.rejects(undo(at.kept), { code: 3, stderr: /no longer kept; use a backup/u });
  // With its escapes, the bitmap is larger than the body of a transaction may be.
  const bitmap = "\0".repeat(9 * MIB);
  await put("big", bitmap);
  await undo(await put("big", `€${"g".repeat(9 * MIB)}`));
  const body = await (await fetch(`${cluster.urlOf(1)}/v1/kv/big?raw=true`)).text();
  assert.ok(body === bitmap, `the value begins with ${JSON.stringify(body.slice(0, 100))}`);
});

/**
 * A write that a release has applied gets its first answer from this build, also after the level
 * has risen. Otherwise its client would believe that it may write again.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PATHS, ROUTES } from "../../server/api/http/app.ts";
import { shapeOf, unwrapped } from "../../server/api/http/routing/schemas.ts";
import { type Cluster, everybodyReady } from "../real/support/cluster-process.ts";
import {
  WRITES_AFTER_0_5_0,
  WRITES_OF_LEVEL_6,
  WRITES_OF_LEVEL_7,
  WRITES_OF_LEVEL_8,
  WRITES_OF_LEVEL_12,
  WRITES_OF_LEVEL_13,
  WRITES_OF_LEVEL_14,
} from "./every-write.ts";
import { leavesUpgradeUnfinished } from "./reported.ts";
import {
  conflictProblems,
  type Exchange,
  exchangeSchema,
  retryProblems,
  send,
  sendEveryWrite,
} from "./retries.ts";
import { RELEASES, RELEASES_FOLDER, storedCluster, unpack } from "./stored-node.ts";

/** The releases before 0.3.0, whose answers later releases do not promise to repeat. */
const OLD_RELEASES = ["754346d", "8e742f3", "f29f15f"];

/** The routes that change something, but remember no answer. */
const WITHOUT_RETRIES = [
  ["grantLease", "revokeLease", "renewLease", "acquireLock", "renewLock", "releaseLock"],
  ["settleRequest", "openSession", "closeSession", "claimJobs", "redriveJobs", "promoteJobs"],
  // A repetition only counts another start.
  ["rerunJob"],
  ["redisCommand", "redisPipeline", "redisTransaction"],
  ["createToken", "limitToken", "revokeToken", "createTicket", "setRole", "deleteRole"],
  ["setQuota", "deleteQuota", "putBackupNote", "deleteBackupNote", "changeSettings"],
  ["createIndex", "dropIndex"],
  ["addMember", "promoteMember", "moveMember", "removeMember"],
  ["transferLeadership", "finishUpgrade"],
  // These POSTs only wait or read.
  ["waitForMany", "queryIndex"],
  // The requests within these have routes of their own.
  ["tunnel", "batch"],
].flat();

/** These do not reach a command, and a call with the `id` of a job refuses both retry headers. */
const OTHER_PARAMETERS = ["forward", "explain", "consistency", "minRevision", "id"];

test("the writes cover every route that remembers answers, with all its parameters", () => {
  const covered = new Set<string>();
  const writes = [
    WRITES_OF_LEVEL_6,
    WRITES_OF_LEVEL_7,
    WRITES_OF_LEVEL_8,
    WRITES_AFTER_0_5_0,
    WRITES_OF_LEVEL_12,
    WRITES_OF_LEVEL_13,
    WRITES_OF_LEVEL_14,
  ];
  for (const { line } of writes.flat()) {
    const [method, target = ""] = line.split(" ");
    const [path, query] = target.split("?");
    // A key in the query has a route of its own in the API document.
    const routes = [...PATHS.routesOf(target), ...ROUTES.filter((route) => route.path === path)];
    for (const { id } of routes.filter((route) => route.method === method)) {
      covered.add(`${id}`);
      for (const name of new URLSearchParams(query).keys()) covered.add(`${id}?${name}`);
    }
  }
  const missing = ROUTES.flatMap(({ id = "", method, header, query }) => {
    const takesKey = shapeOf(header).some(([name, schema]) => {
      return name === "Idempotency-Key" && unwrapped(schema)._zod.def.type !== "never";
    });
    if (!takesKey && (method === "GET" || WITHOUT_RETRIES.includes(id))) return [];
    const names = shapeOf(query).flatMap(([name]) => (OTHER_PARAMETERS.includes(name) ? [] : name));
    return [id, ...names.map((name) => `${id}?${name}`)].filter((each) => !covered.has(each));
  });
  assert.deepEqual(missing, [], "add these to every-write.ts, or to WITHOUT_RETRIES");
});

async function assertRemembered(cluster: Cluster, exchanges: readonly Exchange[]): Promise<void> {
  // The first job of a queue is answered before the queue's group is created. This write waits.
  await send(cluster.urlOf(1), { line: "PUT /v1/kv/barrier", body: "" });
  const { revision } = await cluster.leader();
  assert.deepEqual(await retryProblems(cluster.urlOf(1), exchanges), []);
  assert.deepEqual(await conflictProblems(cluster.urlOf(1), exchanges), []);
  assert.equal((await cluster.leader()).revision, revision, "nothing was written again");
}

for (const release of RELEASES.filter((name) => !OLD_RELEASES.includes(name))) {
  test(`each write of ${release} gets its first answer, and another write a conflict`, async (context) => {
    const path = join(RELEASES_FOLDER, release, "retries", "writes.jsonl");
    assert.ok(existsSync(path), `record-retries.ts writes ${path}`);
    const lines = readFileSync(path, "utf8").trimEnd().split("\n");
    const ofRelease = lines.map((line) => exchangeSchema.parse(JSON.parse(line)));
    const cluster = await storedCluster(context);
    const url = cluster.urlOf(1);
    unpack(cluster, `${release}/retries`);
    cluster.start(1);
    await everybodyReady(cluster);
    const exchanges = [...ofRelease];
    if (leavesUpgradeUnfinished(`${release}/retries`)) {
      exchanges.push(...(await sendEveryWrite(url, "unfinished")));
      await assertRemembered(cluster, exchanges);
      assert.equal((await send(url, { line: "POST /v1/cluster/upgrade" })).status, 200);
    }
    assert.equal((await cluster.leader()).upgrade, undefined);
    exchanges.push(...(await sendEveryWrite(url, "finished")));
    await assertRemembered(cluster, exchanges);
  });
}

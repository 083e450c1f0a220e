/**
 * Writes the folder `retries/` of a release: the writes with their answers, and the data directory
 * that remembers them. The answers to the first half are in its snapshot, the others in its log.
 *
 *     npx tsx test/releases/record-retries.ts BUILD FOLDER
 *
 * BUILD is raft-kv.cjs of the release.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { createCluster } from "../../loadtest/processes/cluster.ts";
import { everybodyReady, PATIENCE_MS, until } from "../real/support/cluster-process.ts";
import { retryProblems, send, sendEveryWrite } from "./retries.ts";
import { STORED_NAME } from "./stored-node.ts";

const SMALL_FILES = ["--segment-bytes", "64KiB"];

const [build, folder] = process.argv.slice(2);
assert(build !== undefined && folder !== undefined, "give a build and a folder");
const cluster = await createCluster({ script: resolve(build), nodes: 1, ...STORED_NAME });
const url = cluster.urlOf(1);

cluster.start(1, [...SMALL_FILES, "--snapshot-every-entries", "10"]);
await everybodyReady(cluster);
const inSnapshot = await sendEveryWrite(url, "old");
const { lastApplied } = await cluster.leader();
await until({ what: "a snapshot has these answers", limitMs: PATIENCE_MS }, async () => {
  await send(url, { line: "PUT /v1/kv/filler", body: "x".repeat(1_000) });
  return (await cluster.leader()).snapshotIndex >= lastApplied || undefined;
});
await cluster.end(1, "SIGTERM");

cluster.start(1, [...SMALL_FILES, "--snapshot-every-entries", "1000000"]);
await everybodyReady(cluster);
const exchanges = [...inSnapshot, ...(await sendEveryWrite(url, "new"))];
assert.deepEqual(await retryProblems(url, exchanges), [], "the release itself repeats its answers");
await cluster.end(1, "SIGKILL");

mkdirSync(folder, { recursive: true });
const lines = exchanges.map((exchange) => `${JSON.stringify(exchange)}\n`);
writeFileSync(join(folder, "writes.jsonl"), lines.join(""));
const home = dirname(cluster.node(1).directory);
const plain = ["--owner=0", "--group=0", "--exclude", "lock*", "--exclude", "write-reserve-*"];
execFileSync("tar", ["-czf", join(folder, "node1.tar.gz"), ...plain, "-C", home, "node1"]);
cluster.dispose();

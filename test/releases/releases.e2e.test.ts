/**
 * Checks that everything that worked with a release still works. Each folder beside this file has
 * programs, commands and requests that were written for that release. README.md explains how to add
 * one.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type ClusterNode, everybodyReady, withCluster } from "../real/support/cluster-process.ts";
import { complains } from "../real/support/troubles/causes.ts";
import { commandProblems } from "./commands.ts";
import { Programs } from "./programs.ts";
import { etcdProblems, redisProblems } from "./protocols.ts";
import { requestProblems } from "./requests.ts";
import { settingProblems } from "./settings.ts";
import { RELEASES, RELEASES_FOLDER, storedCluster, unpack } from "./stored-node.ts";

test("what worked with a release goes on working", async (context) => {
  const programs = new Programs();
  context.after(() => programs.dispose());
  // The nodes are started as in the first README, which did not mention a secret.
  await withCluster({ nodes: 3, namesSecret: false }, async ({ endpoints }) => {
    // The compiler starts only now, because on a busy machine it would keep new nodes from electing
    // a leader.
    const compiled = programs.compile();
    const env = { RAFT_KV_ENDPOINTS: endpoints.join() };
    for (const release of RELEASES) {
      await holds(context, release, "settings.txt", async (text) => {
        return settingProblems(text, (path) =>
          readFileSync(join(RELEASES_FOLDER, release, path), "utf8"),
        );
      });
      await holds(context, release, "commands.txt", (text) => commandProblems(text, env));
      await holds(context, release, "requests.txt", (text) => {
        return requestProblems(text, `http://${endpoints[0]}`);
      });
    }
    await context.test("all programs compile", async () => assert.equal(await compiled, ""));
    for (const path of RELEASES.flatMap(programsOf)) {
      await context.test(path, async () => {
        assert.equal(await programs.problemOf(path, env), undefined);
      });
    }
  });
});

// These clients repeat nothing, so they get a single node, which has no elections under load.
test("the calls of Redis clients and of etcd's clients have the same replies", async (context) => {
  await withCluster({ nodes: 1, etcd: true }, async (cluster) => {
    for (const release of RELEASES) {
      const { redis, etcd } = cluster.node(1);
      await holds(context, release, "redis.txt", (text) => redisProblems(text, redis));
      await holds(context, release, "etcd.txt", async (text) => [
        ...(await etcdProblems(text, etcd, "grpc")),
        ...(await etcdProblems(text, etcd, "json")),
      ]);
    }
  });
});

for (const stored of RELEASES.flatMap(storedFoldersOf)) {
  const backup = join(RELEASES_FOLDER, stored, "store.backup");
  for (const source of ["data directory", "upgraded data directory", "backup"] as const) {
    if (source === "backup" && !stored.endsWith("/stored")) continue;
    test(`the ${source} in ${stored} opens with all its data`, async (context) => {
      const cluster = await storedCluster(context);
      const node = cluster.node(1);
      if (source === "backup") {
        cluster.start(1, ["--restore", backup]);
      } else {
        unpack(cluster, stored);
        cluster.start(1);
      }
      await everybodyReady(cluster);
      if (source === "upgraded data directory") {
        const upgrade = "$ raft-kv upgrade finish -o json\n<any>\n";
        assert.deepEqual(await commandProblems(upgrade, { RAFT_KV_ENDPOINTS: node.client }), []);
      }
      await holdsStored(context, stored, node);
    });
  }
}

test("After an upgrade from 0.5.0, doctor advises the new Redis errors", async (context) => {
  const cluster = await storedCluster(context);
  unpack(cluster, "0.5.0/stored");
  cluster.start(1);
  await everybodyReady(cluster);
  const { client } = cluster.node(1);
  const upgrade = "$ raft-kv upgrade finish -o json\n<any>\n";
  assert.deepEqual(await commandProblems(upgrade, { RAFT_KV_ENDPOINTS: client }), []);
  await complains([client], "legacy-errors");
});

async function holdsStored(context: TestContext, stored: string, node: ClusterNode): Promise<void> {
  const env = { RAFT_KV_ENDPOINTS: node.client };
  await holds(context, stored, "commands.txt", (text) => commandProblems(text, env));
  const url = `http://${node.client}`;
  await holds(context, stored, "requests.txt", (text) => requestProblems(text, url));
  await holds(context, stored, "redis.txt", (text) => redisProblems(text, node.redis));
  await holds(context, stored, "etcd.txt", (text) => etcdProblems(text, node.etcd, "grpc"));
}

async function holds(
  context: TestContext,
  release: string,
  name: string,
  problemsOf: (text: string) => Promise<readonly string[]>,
): Promise<void> {
  const path = join(RELEASES_FOLDER, release, name);
  if (!existsSync(path)) return;
  await context.test(`${release}/${name}`, async () => {
    const problems = await problemsOf(readFileSync(path, "utf8"));
    if (problems.length > 0) assert.fail(`not as it was:\n\n${problems.join("\n\n")}`);
  });
}

function storedFoldersOf(release: string): readonly string[] {
  return readdirSync(join(RELEASES_FOLDER, release))
    .map((name) => `${release}/${name}`)
    .filter((folder) => existsSync(join(RELEASES_FOLDER, folder, "write.sh")));
}

function programsOf(release: string): readonly string[] {
  return readdirSync(join(RELEASES_FOLDER, release))
    .filter((name) => name.endsWith(".mts"))
    .map((name) => `${release}/${name}`);
}

/**
 * Checks that the interface of the last release still works, and that nodes serve the data that
 * each release has stored. README.md describes the files.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type ClusterNode, everybodyReady, withCluster } from "../real/support/cluster-process.ts";
import type { Form } from "../real/support/etcd/client.ts";
import { commandProblems, outputOf } from "./commands.ts";
import { Programs } from "./programs.ts";
import { etcdProblems, redisProblems } from "./protocols.ts";
import { leavesUpgradeUnfinished } from "./reported.ts";
import { requestProblems } from "./requests.ts";
import { settingProblems } from "./settings.ts";
import {
  foldersWith,
  INTERFACE,
  RELEASES_FOLDER,
  restoring,
  storedCluster,
  unpack,
} from "./stored-node.ts";

test("The programs, commands and requests of the last release still work", async (context) => {
  const programs = new Programs();
  context.after(() => programs.dispose());
  // Members on one machine find their secret by themselves.
  await withCluster({ nodes: 3, namesSecret: false }, async ({ endpoints }) => {
    // The compiler starts only now, because on a busy machine it would keep new nodes from electing
    // a leader.
    const compiled = programs.compile();
    const env = { RAFT_KV_ENDPOINTS: endpoints.join() };
    await holds(context, INTERFACE, /^settings\.txt$/u, async (text) => {
      return settingProblems(text, (path) =>
        readFileSync(join(RELEASES_FOLDER, INTERFACE, path), "utf8"),
      );
    });
    await holdsOverHttp(context, INTERFACE, endpoints);
    await context.test("all programs compile", async () => assert.equal(await compiled, ""));
    for (const path of filesIn(INTERFACE, /\.mts$/u)) {
      await context.test(path, async () => {
        assert.equal(await programs.problemOf(path, env), undefined);
      });
    }
  });
});

// These clients repeat nothing, so they get a single node, which has no elections under load.
test("The calls of Redis clients and of etcd's clients have the same replies", async (context) => {
  await withCluster({ nodes: 1, etcd: true }, (cluster) => {
    return holdsOverProtocols(context, INTERFACE, cluster.node(1), ["grpc", "json"]);
  });
});

for (const stored of foldersWith("write.sh")) {
  const backup = join(RELEASES_FOLDER, stored, "store.backup");
  const sources = [
    "data directory",
    ...(leavesUpgradeUnfinished(stored) ? ["upgraded data directory" as const] : []),
    ...(existsSync(backup) ? ["backup" as const] : []),
  ] as const;
  for (const source of sources) {
    test(`The ${source} in ${stored} opens with all its data`, async (context) => {
      const cluster = await storedCluster(context);
      const node = cluster.node(1);
      if (source === "backup") {
        cluster.start(1, restoring(backup));
      } else {
        unpack(cluster, stored);
        cluster.start(1);
      }
      await everybodyReady(cluster);
      if (source === "upgraded data directory") {
        await outputOf(["upgrade", "finish", "-e", node.client]);
      }
      await holdsOverHttp(context, stored, [node.client]);
      await holdsOverProtocols(context, stored, node, ["grpc"]);
    });
  }
}

async function holdsOverHttp(
  context: TestContext,
  folder: string,
  endpoints: readonly string[],
): Promise<void> {
  const env = { RAFT_KV_ENDPOINTS: endpoints.join() };
  await holds(context, folder, /^commands\.txt$/u, (text) => commandProblems(text, env));
  const url = `http://${endpoints[0]}`;
  await holds(context, folder, /^requests.*\.txt$/u, (text) => requestProblems(text, url));
}

async function holdsOverProtocols(
  context: TestContext,
  folder: string,
  { redis, etcd }: ClusterNode,
  forms: readonly Form[],
): Promise<void> {
  await holds(context, folder, /^redis.*\.txt$/u, (text) => redisProblems(text, redis));
  await holds(context, folder, /^etcd\.txt$/u, async (text) => {
    const problems: string[] = [];
    for (const form of forms) problems.push(...(await etcdProblems(text, etcd, form)));
    return problems;
  });
}

/** Checks each file of the folder that has such a name, in a test of its own. */
async function holds(
  context: TestContext,
  folder: string,
  names: RegExp,
  problemsOf: (text: string) => Promise<readonly string[]>,
): Promise<void> {
  for (const path of filesIn(folder, names)) {
    await context.test(path, async () => {
      const problems = await problemsOf(readFileSync(join(RELEASES_FOLDER, path), "utf8"));
      if (problems.length > 0) assert.fail(`not as it was:\n\n${problems.join("\n\n")}`);
    });
  }
}

function filesIn(folder: string, names: RegExp): readonly string[] {
  return readdirSync(join(RELEASES_FOLDER, folder))
    .filter((name) => names.test(name))
    .map((name) => `${folder}/${name}`);
}

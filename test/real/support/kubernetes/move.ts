/**
 * Moves a control plane from a real etcd to this store, as docs/etcd.md says. Every object must
 * keep its resourceVersion, and the controllers, which run on meanwhile, must notice later changes.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { outputOf } from "../../../../loadtest/processes/program.ts";
import { until } from "../../../../loadtest/processes/until.ts";
import { serverScript } from "../cluster-process.ts";
import { type Nodes, startOurs } from "../etcd/nodes.ts";
import type { KubernetesClient } from "./client.ts";
import type { ControlPlane } from "./control-plane.ts";
import { Objects } from "./objects.ts";
import { Rollout } from "./rollout.ts";

const LIMIT_MS = 60_000;
const WIDGETS = "/apis/example.com/v1/namespaces/default/widgets";
const DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const EVENTS = "/api/v1/namespaces/default/events";
const COMPARED = [
  Objects.PATH,
  WIDGETS,
  DEFINITIONS,
  EVENTS,
  "/api/v1/pods",
  "/api/v1/namespaces",
  "/apis/apps/v1/deployments",
  "/apis/rbac.authorization.k8s.io/v1/clusterroles",
];
const SCHEMA = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
const DEFINITION = {
  metadata: { name: "widgets.example.com" },
  spec: {
    group: "example.com",
    scope: "Namespaced",
    names: { plural: "widgets", kind: "Widget" },
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: SCHEMA } }],
  },
};

export async function move(plane: ControlPlane, etcd: Nodes, total: number): Promise<void> {
  const { client } = plane;
  const rollout = new Rollout(client);
  await rollout.scaleTo(3);
  await create(client, DEFINITIONS, DEFINITION);
  await createWidget(client, "before");
  await new Objects(client, total).work();
  const before = await versionsIn(client);
  const watched = (await client.list(WIDGETS)).metadata.resourceVersion;

  // Compiles the server, which must not count as part of the pause.
  serverScript();
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-move-"));
  let ours: Nodes | undefined;
  try {
    const stoppedAtMs = performance.now();
    const seconds = (): string => ((performance.now() - stoppedAtMs) / 1_000).toFixed(1);
    plane.stopServer();
    const args = ["ETCDCTL_API=3", "etcdctl", `--endpoints=${etcd.endpoints[0]}`];
    await outputOf({ file: "env", args: [...args, "snapshot", "save", "old.db"], directory }, 60);
    etcd.stop();
    ours = await startOurs(3, ["--restore", join(directory, "old.db")]);
    console.log(`raft-kv serves ${seconds()} s after the API server stopped`);
    await plane.startServer(ours.endpoints);
    console.log(`the API server is ready after a pause of ${seconds()} s`);

    const after = await versionsIn(client);
    for (const [name, version] of before) assert.equal(after.get(name), version, name);
    console.log(`all ${before.size} objects have the resourceVersion that they had`);
    await createWidget(client, "after");
    console.log(`a watch from before the move ${await resume(client, watched)}`);
    await rollout.scaleTo(5);
    console.log("the controllers, which were not restarted, gave the deployment its 5 pods");
    plane.assertAlive();
    ours.assertAlive();
  } finally {
    ours?.stop();
    rmSync(directory, { recursive: true });
  }
}

function createWidget(client: KubernetesClient, name: string): Promise<void> {
  return create(client, WIDGETS, {
    apiVersion: "example.com/v1",
    kind: "Widget",
    metadata: { name },
  });
}

/** A new kind of resource is served after a moment. */
async function create(client: KubernetesClient, path: string, object: object): Promise<void> {
  await until({ what: `${path} takes an object`, limitMs: LIMIT_MS, everyMs: 200 }, async () =>
    (await client.request("POST", path, object)).status === 201 ? true : undefined,
  );
}

async function versionsIn(client: KubernetesClient): Promise<ReadonlyMap<string, string>> {
  const versions = new Map<string, string>();
  for (const path of COMPARED) {
    const { items } = await client.list(path);
    assert(items.length > 0, `${path} has objects`);
    for (const { metadata } of items)
      versions.set(`${path}/${metadata.name}`, metadata.resourceVersion);
  }
  return versions;
}

/** A watch must get the next change, or be told to list again. Silence is the failure. */
async function resume(client: KubernetesClient, version: string): Promise<string> {
  try {
    for await (const event of client.watch(WIDGETS, version, AbortSignal.timeout(LIMIT_MS))) {
      if (event.object.metadata.name === "after") return "got the next change";
    }
  } catch (error) {
    if (String(error).includes('"code":410')) return "was told to list again";
    throw error;
  }
  throw new Error("a watch from before the move ended without a change");
}

/** The life of two clusters: one of the chart, and one that began with a released manifest. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Image } from "./container.ts";
import { Load } from "./load.ts";
import { assertRulesAndBoard, defineKinds, scrape } from "./monitoring.ts";
import type { Operator } from "./operator.ts";
import type { PodWorker } from "./pod-worker.ts";
import { S3 } from "./world.ts";

const UPGRADE = "helm upgrade raft-kv docs/deploy/helm --reset-then-reuse-values";
const ROLLOUT = "kubectl rollout status statefulset/raft-kv";
const APPLY = "kubectl apply --filename docs/deploy/kubernetes.yaml";
/** The machines have an image with the manifest's own name. */
const LOCAL_IMAGE = { "registry.example.com/raft-kv:1": "raft-kv" };
const DELETE_VOLUMES = "kubectl delete pvc --selector app=raft-kv";

export async function withChart(
  operator: Operator,
  image: Image,
  definitions: string | undefined,
): Promise<void> {
  for (const tag of [1, 2]) {
    operator.world.kubelet.images.set(`registry.example.com/raft-kv:${tag}`, image);
  }
  await defineKinds(operator, definitions);
  await operator.run("helm lint --strict docs/deploy/helm");
  await operator.type("found=true");
  const zones = nodesOf(operator).map(({ sandbox }) => sandbox.pod.spec.nodeName?.[0]);
  assert.deepEqual(new Set(zones), new Set("abc"));
  const secrets = await secretsOf(operator);
  const founders = nodesOf(operator);
  await operator.type("token create shop");
  assert.equal((await operator.type("redis-cli")).match(/hello$/gmu)?.length, 2);
  await operator.run(
    "kubectl get secret raft-kv-tls --output 'jsonpath={.data.tls\\.crt}' | base64 -d | openssl verify -x509_strict -CAfile ca.crt",
  );
  const access = { ca: operator.read("ca.crt"), token: operator.read("shop.token") };
  const load = new Load({ host: "raft-kv.kv.svc", prefix: "shop/", ...access });
  const check = async (step: string, voters = 3): Promise<void> => {
    await assertVoters(operator, voters);
    operator.report(step, await load.check());
  };
  await check("install");

  await operator.type("backup.enabled=true", {
    "https://s3.example.com": `http://${S3.address}`,
    "=KEY": `=${S3.key}`,
    "=SECRET": `=${S3.secret}`,
    "every=1h": "every=10s",
  });
  await monitor(operator);
  await check("backups and monitoring");

  await operator.type("replicas=5");
  await check("3 to 5", 5);
  await operator.type("member remove 5");
  await check("5 to 3");
  assert.ok(founders.every(({ isEnding, restarts }) => !isEnding && restarts === 0));

  await loseDisk(operator);
  await check("a lost disk");

  await operator.until("doctor hears from every node", async () => {
    // On a busy machine, doctor exits with 3 for findings such as slow flushes.
    const findings = await operator.type("raft-kv doctor", { doctor: "doctor || [ $? = 3 ]" });
    return !/does not answer|no answer/u.test(findings);
  });
  await operator.type("raft-kv:2");
  assert.ok(founders.every(({ isEnding }) => isEnding));
  await operator.type("upgrade finish");
  await check("a rolling upgrade");

  const saved = load.acknowledged();
  const backup = await nextBackup(operator);
  const oldPodsEnd = Promise.all(nodesOf(operator).map(({ ended }) => ended));
  await Promise.all([
    operator.type("helm uninstall", { NAME: backup }),
    oldPodsEnd.then(() => load.forgetAllBut(saved)),
  ]);
  await check("a restore from S3");
  assert.deepEqual(await secretsOf(operator), secrets);
  await load.stop();

  await operator.run("kubectl delete secret raft-kv");
  await assert.rejects(operator.run(UPGRADE), failsWith(/The Secret raft-kv is missing/u));
}

export async function withManifest(
  operator: Operator,
  { current, old, checkout }: Readonly<{ current: Image; old: Image; checkout: string }>,
): Promise<void> {
  const { images } = operator.world.kubelet;
  await operator.run(
    "kubectl label namespace default pod-security.kubernetes.io/enforce=restricted",
  );
  await operator.type("raft-kv init");
  images.set("raft-kv", current);
  await repairWrongImage(operator);

  images.set("raft-kv", old);
  await operator.type("kubectl apply", { ...LOCAL_IMAGE, "docs/": `'${checkout}'/docs/` });
  await podsRun(operator);
  await operator.type("found --nodes 3\n");
  await operator.run(ROLLOUT);
  const access = { ca: operator.read("node.pem"), token: operator.read("secrets/admin-token") };
  const load = new Load({ host: "raft-kv", prefix: "shop/", ...access });
  const check = async (step: string): Promise<void> => {
    await assertVoters(operator, 3);
    operator.report(step, await load.check());
  };
  await check("the manifest of the release");
  images.set("raft-kv", current);
  await operator.run(`${APPLY}\nkubectl rollout restart statefulset/raft-kv\n${ROLLOUT}`);
  assert.ok(nodesOf(operator).every(({ sandbox }) => sandbox.image === current));
  await check("a rolling upgrade from the release");
  await loseDisk(operator);
  await operator.type("upgrade finish");
  await check("a lost disk");

  const saved = load.acknowledged();
  await operator.type("raft-kv backup /tmp");
  await operator.run(`kubectl delete statefulset raft-kv\n${DELETE_VOLUMES}\n${APPLY}`);
  load.forgetAllBut(saved);
  await podsRun(operator);
  await operator.type("--restore /tmp");
  await operator.run(ROLLOUT);
  await check("all volumes lost, and a restore from a file");

  const nodes = nodesOf(operator);
  const isHelm3 = (await operator.run("helm version --short")).startsWith("v3.");
  const forHelm = isHelm3 ? { "--server-side=false": "" } : {};
  await operator.type("--take-ownership", { ...LOCAL_IMAGE, ...forHelm });
  await operator.run(`kubectl exec raft-kv-0 -- raft-kv token create backups --backup > token
    kubectl create secret generic raft-kv-backup --from-file token
    ${UPGRADE} --wait --set backup.enabled=true,backup.journal=1s,replicas=4`);
  const volume = operator.world.kubelet
    .workersIn(operator.namespace)
    .map(({ sandbox }) => sandbox.volumes.get("backups"))
    .find((path) => path !== undefined);
  await operator.until("the volume has a backup", () => backupsIn(volume ?? "").length > 0);
  assert.ok(nodes.every(({ isEnding }) => !isEnding));
  await assertVoters(operator, 4);
  operator.report("Helm takes over, with backups to a volume", await load.check());
  await load.stop();
}

async function repairWrongImage(operator: Operator): Promise<void> {
  await operator.run(`helm install raft-kv docs/deploy/helm \\
    --set found=true,image=wrong,existingSecret=raft-kv,tls.existingSecret=raft-kv-tls,shortNames=true
    kubectl wait --for create pod/raft-kv-0 pod/raft-kv-1 pod/raft-kv-2`);
  const said = await operator.type("delete pods", LOCAL_IMAGE);
  assert.match(said, /No pod was ready before this upgrade/u);
  await podsRun(operator);
  await operator.type("found --nodes 3\n");
  await assertVoters(operator, 3);
  operator.report("a wrong image", "corrected, and founded by hand");
  await operator.run(`helm uninstall raft-kv --wait\n${DELETE_VOLUMES}`);
}

function nodesOf({ world, namespace }: Operator): readonly PodWorker[] {
  const workers = world.kubelet.workersIn(namespace);
  return workers.filter(({ sandbox }) => sandbox.pod.metadata.labels["app"] === "raft-kv");
}

async function podsRun(operator: Operator): Promise<void> {
  await operator.until("three pods run", () => nodesOf(operator).length === 3);
  await operator.run("kubectl wait --for 'jsonpath={.status.phase}=Running' pods -l app=raft-kv");
}

/** A learner is ready a moment before it votes. */
async function assertVoters(operator: Operator, count: number): Promise<void> {
  await operator.until(`there are ${count} voters and no other members`, async () => {
    const listed = await operator.run(
      "kubectl exec raft-kv-0 -- raft-kv member list --output json",
    );
    const roles = listed.match(/(?<="role": ?")\w+/gu) ?? [];
    return roles.length === count && roles.every((role) => role === "voter");
  });
}

function secretsOf({ world, namespace }: Operator): Promise<unknown> {
  const names = ["raft-kv", "raft-kv-tls"];
  return Promise.all(names.map((name) => world.api.files("secrets", namespace, name)));
}

async function monitor(operator: Operator): Promise<void> {
  await operator.type("monitoring.rules=true");
  // A single scrape may fall into an election.
  await operator.until("the monitor scrapes three ready nodes", async () => {
    const texts = await scrape(operator);
    return texts.length === 3 && texts.every((text) => /^raft_kv_ready 1$/mu.test(text));
  });
  await assertRulesAndBoard(operator);
  await operator.run(`helm template other docs/deploy/helm \\
    --set existingSecret=own,tls.issuerRef.name=own,spread.machines=preferred,spread.zones=required |
    kubectl apply --dry-run=server --warnings-as-errors --filename -`);
}

async function loseDisk(operator: Operator): Promise<void> {
  const second = (): PodWorker | undefined =>
    nodesOf(operator).find(({ sandbox }) => sandbox.pod.metadata.name === "raft-kv-1");
  const lost = second();
  lost?.kill();
  await operator.type("delete pvc data-raft-kv-1");
  const disks = [lost, second()].map((worker) => worker?.sandbox.volumes.get("data"));
  assert.ok(!disks.includes(undefined) && disks[0] !== disks[1]);
}

function backupsIn(directory: string): readonly string[] {
  const names = existsSync(directory) ? readdirSync(directory) : [];
  return names.filter((name) => name.endsWith(".backup")).sort((a, b) => a.localeCompare(b));
}

/** The name of a backup that began after this call. The first to appear may have begun before. */
async function nextBackup(operator: Operator): Promise<string> {
  const newest = (): string => backupsIn(join(operator.world.bucket, "raft-kv")).at(-1) ?? "";
  for (const what of ["a backup arrives", "another backup arrives"]) {
    const before = newest();
    await operator.until(what, () => newest() !== before);
  }
  return newest();
}

function failsWith(message: RegExp): (error: Error) => boolean {
  return ({ cause }) => message.test(String(cause));
}

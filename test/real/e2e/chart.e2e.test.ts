/** Tests what Helm renders without Kubernetes. `npm run long -- helm` installs the chart. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import { findProgram } from "../../../loadtest/processes/program.ts";
import { ROOT } from "../support/cluster-process.ts";

const skip = findProgram("helm") === undefined ? "needs helm" : false;
const manifest = readFileSync(join(ROOT, "docs", "deploy", "kubernetes.yaml"), "utf8");
const OWN_SECRETS = "existingSecret=own,tls.existingSecret=own-tls";

function render(
  values: string,
  ...more: readonly string[]
): { readonly stdout: string; readonly stderr: string } {
  const args = ["template", "store", "docs/deploy/helm", "--namespace", "kv", "--set", values];
  return spawnSync("helm", [...args, ...more], { cwd: ROOT, encoding: "utf8" });
}

test("kubernetes.yaml is what scripts/manifest.mjs makes of the chart", { skip }, () => {
  const script = join(ROOT, "scripts", "manifest.mjs");
  assert.equal(manifest, execFileSync(process.execPath, [script], { encoding: "utf8" }));
});

test("kubernetes.yaml has no secret, and founds no cluster", () => {
  assert.deepEqual(
    new Set(manifest.match(/(?<=^kind: ).*/gmu)),
    new Set(["PodDisruptionBudget", "ConfigMap", "Service", "StatefulSet"]),
  );
});

// Flux takes a changed chart from Git only when its version changes.
test("The chart's version and appVersion are the version of the package", () => {
  const chart = readFileSync(join(ROOT, "docs", "deploy", "helm", "Chart.yaml"), "utf8");
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  assert.equal(/^version: (.*)$/mu.exec(chart)?.[1], version);
  assert.equal(/^appVersion: "(.*)"$/mu.exec(chart)?.[1], version);
});

const REFUSED: readonly (readonly [string, string, RegExp])[] = [
  ["generated secrets", "tls.existingSecret=own-tls", /would generate other secrets/u],
  ["a generated certificate", "existingSecret=own", /would generate another certificate/u],
  ["founding", `${OWN_SECRETS},found=true`, /would found a cluster/u],
  ["a restore", `${OWN_SECRETS},restore=s3://bucket/name`, /would found a cluster/u],
  ["a moment without a restore", `${OWN_SECRETS},restoreMoment=latest`, /clear both/u],
  ["an unknown moment", `${OWN_SECRETS},restoreMoment=soon`, /schema.*restoreMoment/su],
  ["two sources of the certificate", `${OWN_SECRETS},tls.issuerRef.name=own`, /Set only one/u],
  ["a list of members", `${OWN_SECRETS},env.RAFT_KV_CLUSTER=1`, /Remove env.RAFT_KV_CLUSTER/u],
  ["eight replicas", `${OWN_SECRETS},replicas=8`, /schema.*replicas/su],
  ["a manual without a scheme", `${OWN_SECRETS},monitoring.manualUrl=kv`, /schema.*manualUrl/su],
  ["an unknown value", `${OWN_SECRETS},backup.enable=true`, /schema.*enable/su],
];

for (const [what, values, message] of REFUSED) {
  test(`helm template refuses ${what}`, { skip }, () => {
    const { stdout, stderr } = render(values);
    assert.equal(stdout.trim(), "");
    assert.match(stderr, message);
  });
}

for (const shortNames of [false, true]) {
  test(`the certificate fits every node, with shortNames=${shortNames}`, { skip }, () => {
    const { stdout } = render(`existingSecret=own,tls.issuerRef.name=own,shortNames=${shortNames}`);
    const names: readonly string[] = JSON.parse(/dnsNames: (.*)/u.exec(stdout)?.[1] ?? "");
    const certificate = { subject: {}, subjectaltname: `DNS:${names.join(", DNS:")}` };
    const [, members] = /\/\$\(RAFT_KV_ID\)\.(\S+):8001/u.exec(stdout) ?? [];
    for (const name of ["store", "store.kv.svc", `store-0.${members}`, `store-6.${members}`]) {
      assert.equal(checkServerIdentity(name, certificate as PeerCertificate), undefined);
    }
  });
}

test("with ipv6, every port listens on both families", { skip }, () => {
  const listening = (values: string) =>
    render(values).stdout.match(/(?<=LISTEN, value: ").*(?=:)/gu);
  assert.deepEqual(listening(`${OWN_SECRETS},ipv6=true`), new Array(5).fill("[::]"));
  assert.deepEqual(listening(OWN_SECRETS), new Array(5).fill("0.0.0.0"));
});

test("A node's command does not depend on the pod's memory limit", { skip }, () => {
  for (const memory of ["512Mi", "1G", "536870912", "2Gi"]) {
    const { stdout } = render(`${OWN_SECRETS},resources.limits.memory=${memory}`);
    assert.ok(stdout.includes("command: [node, /raft-kv/dist/bin/raft-kv.cjs, server]"), memory);
  }
});

test("A restore with a moment rewinds first, and restores that file", { skip }, (context) => {
  // Only a copy without the check for a connection renders the Job.
  const chart = mkdtempSync(join(tmpdir(), "raft-kv-chart-"));
  context.after(() => rmSync(chart, { recursive: true }));
  cpSync(join(ROOT, "docs", "deploy", "helm"), chart, { recursive: true });
  const job = join(chart, "templates", "found.yaml");
  writeFileSync(job, readFileSync(job, "utf8").replace(/^.*needsConnection.*\n/mu, ""));
  const file = "s3://bucket/a.backup";
  const argumentsWith = (...more: readonly string[]) => {
    const values = ["--set", `${OWN_SECRETS},restore=${file}`, ...more];
    const args = ["template", "store", chart, "--show-only", "templates/found.yaml", ...values];
    return execFileSync("helm", args, { encoding: "utf8" }).match(/(?<=^ +- ").*(?="$)/gmu);
  };
  assert.deepEqual(argumentsWith(), [`--restore=${file}`]);
  const moments = [
    ["--set", "latest", "time"],
    ["--set", "2026-01-31T12:00:00Z", "time"],
    ["--set", "0", "revision"],
    ["--set", "100000018203", "revision"],
    ["--set-json", "100000018203", "revision"],
    ["--set-string", "18203", "revision"],
  ] as const;
  for (const [flag, moment, option] of moments) {
    assert.deepEqual(argumentsWith(flag, `restoreMoment=${moment}`), [
      file,
      `${file}.rewound`,
      `--${option}=${moment}`,
      `--restore=${file}.rewound`,
    ]);
  }
});

test("An upgrade waits between two pods for as long as DNS is cached", { skip }, () => {
  const waitWith = (values: string) => {
    const { stdout, stderr } = render(`${OWN_SECRETS},${values}`);
    assert.match(stdout, /kind: StatefulSet/u, stderr);
    return /^ {2}minReadySeconds: (.*)$/mu.exec(stdout)?.[1];
  };
  assert.equal(waitWith("replicas=3"), "30");
  assert.equal(waitWith("minReadySeconds=0"), undefined);
  // The reused values of an older chart lack it.
  assert.equal(waitWith("minReadySeconds=null"), undefined);
});

/** Returns the thresholds for the start, liveness and readiness. */
function thresholdsWith(values: string): readonly number[] {
  const { stdout, stderr } = render(`${OWN_SECRETS},${values}`, "--is-upgrade");
  return stdout.match(/(?<=failureThreshold: )\d+$/gmu)?.map(Number) ?? assert.fail(stderr);
}

test("The thresholds of the probes are values", { skip }, () => {
  const own = "failureThresholds.startup=7,failureThresholds.liveness=8";
  assert.deepEqual(thresholdsWith(`${own},failureThresholds.readiness=9`), [7, 8, 9]);
});

test("The reused values of an older chart get the default thresholds", { skip }, () => {
  assert.deepEqual(thresholdsWith("replicas=3"), [1800, 6, 3]);
  assert.deepEqual(thresholdsWith("failureThresholds=null"), [1800, 6, 3]);
});

test("A node that restores a backup may be silent for as long as a start", { skip }, () => {
  assert.deepEqual(thresholdsWith("restore=s3://bucket/name"), [1800, 360, 3]);
});

function rulesWith(values: string): string {
  const { stdout, stderr } = render(`${OWN_SECRETS},monitoring.rules=true,${values}`);
  return /^kind: PrometheusRule$.*?(?=^---|(?!.))/msu.exec(stdout)?.[0] ?? assert.fail(stderr);
}

test("With the manual's address, each alert gains a runbook_url", { skip }, () => {
  const plain = rulesWith("monitoring.manualUrl=null");
  assert.doesNotMatch(plain, /runbook_url/u);
  const site = "https://example.org/raft-kv";
  const expected = plain.replaceAll(
    /^( +)runbook: docs\/troubleshooting\.md(#\w+)$/gmu,
    `$&\n$1runbook_url: ${site}/troubleshooting$2`,
  );
  assert.equal(expected.split("runbook_url: ").length, plain.split("- alert: ").length);
  for (const address of [site, `${site}/`]) {
    assert.equal(rulesWith(`monitoring.manualUrl=${address}`), expected);
  }
});

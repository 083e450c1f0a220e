/**
 * Types docs/kubernetes.md against a real API server, with stand-ins for the kubelet and the
 * network. The run starts itself again in namespaces of its own for network, mounts and processes.
 * So it can use the ports and names of the page, reaches nothing else, and leaves nothing running.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { one, oneOf, path, program } from "../../../loadtest/options.ts";
import { findProgram } from "../../../loadtest/processes/program.ts";
import { LAST_COMMIT } from "../../releases/release-list.ts";
import { ROOT, serverScript } from "../support/cluster-process.ts";
import { PROGRAMS } from "../support/kubernetes/control-plane.ts";
import { imageOf } from "./helm/container.ts";
import { assertAllTyped, Operator } from "./helm/operator.ts";
import { withChart, withManifest } from "./helm/stories.ts";
import { startWorld } from "./helm/world.ts";
import { machineLine } from "./this-machine.ts";

const NEEDED = [
  ...PROGRAMS,
  "kube-scheduler",
  "kubectl",
  "helm",
  "minio",
  "redis-cli",
  "etcdctl",
  "openssl",
];

const CLUSTERS = ["chart", "manifest"] as const;

interface Choices {
  readonly definitions: string | undefined;
  readonly only: (typeof CLUSTERS)[number] | undefined;
}

export const RUN = program({
  details:
    `Needs root, and in the PATH ${NEEDED.join(", ")}. conda-forge has the first six in ` +
    "kubernetes-server, kubernetes-client, kubernetes-helm and minio-server.",
  options: {
    release: path("DIR", `a built checkout of ${LAST_COMMIT}; without it, one is built`),
    definitions: path("DIR", "the real CRDs of the Prometheus Operator and cert-manager"),
    only: one("WHICH", "only the cluster of the chart, or of the manifest", oneOf(CLUSTERS)),
  },
  run: async ({ release, ...choices }) => {
    if (process.pid === 1 && release !== undefined) return await inside(release, choices);
    const missing = NEEDED.filter((name) => findProgram(name) === undefined);
    if (missing.length > 0) throw new Error(`there is no ${missing.join(" and no ")}`);
    console.log(machineLine());
    serverScript();
    const directory = mkdtempSync(join(tmpdir(), "raft-kv-helm-"));
    try {
      const more = release === undefined ? ["--release", buildRelease(directory)] : [];
      return await isolated(mkdtempSync(join(directory, "run-")), more);
    } finally {
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    }
  },
});

function buildRelease(directory: string): string {
  const home = join(directory, LAST_COMMIT);
  const unpack = `mkdir "$0" && git archive ${LAST_COMMIT} | tar -x -C "$0"`;
  execFileSync("sh", ["-c", `${unpack} && cd "$0" && npm ci --silent`, home], { cwd: ROOT });
  return home;
}

async function isolated(directory: string, more: readonly string[]): Promise<number> {
  const spaces = ["--net", "--pid", "--mount-proc", "--kill-child"];
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1), ...more];
  // With GOGC, the programs of Kubernetes spend less time on collecting garbage.
  const env = { PATH: process.env["PATH"], TMPDIR: directory, HOME: directory, GOGC: "400" };
  const child = spawn("unshare", [...spaces, ...again], { env, stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => child.kill("SIGKILL"));
  const [code] = await once(child, "exit");
  return code ?? 1;
}

async function inside(release: string, { definitions, only }: Choices): Promise<never> {
  // A dozen nodes would wait for each other's flushes on one disk.
  execFileSync("mount", ["-t", "tmpfs", "helm", tmpdir()]);
  const world = await startWorld(tmpdir());
  const current = imageOf(ROOT, join(tmpdir(), "image"));
  const old = imageOf(release, join(tmpdir(), "old-image"));
  const first = new Operator(world, "kv");
  const second = new Operator(world, "default");
  try {
    // Most of the time is spent waiting, so the two namespaces are used at once.
    await Promise.all([
      only !== "manifest" && withChart(first, current, definitions && resolve(definitions)),
      only !== "chart" && withManifest(second, { current, old, checkout: resolve(release) }),
    ]);
    if (only === undefined) assertAllTyped([first, second]);
  } catch (error) {
    console.error(await first.evidence(), await second.evidence(), error);
    process.exit(1);
  }
  // All other processes of the namespace end with this one.
  process.exit(0);
}

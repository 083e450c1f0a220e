/**
 * Tests docs/deploy and the Dockerfile: a node must accept the settings, and the files must be
 * sufficient.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { loadServerConfig } from "../../../server/node/settings/config.ts";
import { OwnFiles } from "../../../server/platform/tls/testing/files.ts";
import { PATIENCE_MS, ROOT, serverScript, until, withCluster } from "../support/cluster-process.ts";

const DEPLOY = join(ROOT, "docs", "deploy");
const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8").replaceAll("\\\n", "");
const manifest = readFileSync(join(DEPLOY, "kubernetes.yaml"), "utf8");
const unit = readFileSync(join(DEPLOY, "raft-kv.service"), "utf8");
const hasSystemd = spawnSync("systemd-analyze", ["--version"]).status === 0;

test("a node takes the settings of the Kubernetes manifest", () => {
  const settings = [...manifest.matchAll(/name: (RAFT_KV_\w+), value: "(\S+)"/gu)];
  assert.equal(settings.length + 1, manifest.match(/name: RAFT_KV_/gu)?.length);
  const own = settings.map(([, name, value = ""]) => {
    return [name, value.replaceAll("$(RAFT_KV_ID)", "raft-kv-2")];
  });
  const { id } = loadServerConfig({
    args: [],
    environment: { RAFT_KV_ID: "raft-kv-2", ...Object.fromEntries(own) },
    readFile: () => assert.fail("no file of options"),
  });
  assert.equal(id, 3);
});

test("each node takes its settings of the Compose file", () => {
  const [shared = "", ...services] = readFileSync(join(DEPLOY, "compose.yaml"), "utf8").split(
    /^ {2}node\d:$/mu,
  );
  const ids = services.map((service) => {
    const settings = `${shared}${service}`.matchAll(/^ +(RAFT_KV_\w+): "?([^"\s]+)/gmu);
    const config = loadServerConfig({
      args: [],
      environment: Object.fromEntries(Array.from(settings, ([, name, value]) => [name, value])),
      readFile: () => assert.fail("no file of options"),
    });
    const { id, discover, own, listen } = config;
    for (const [advertised, inside] of [
      [config.redisAdvertise, config.redisListen],
      [config.etcdAdvertise, config.etcdListen],
      [{ ...config.redisAdvertise, port: config.sentinelListen?.port }, config.sentinelListen],
    ]) {
      const published = `"${advertised?.host}:${advertised?.port}:${inside?.port}"`;
      assert.ok(service.includes(published), `node ${id} advertises a port of the host`);
    }
    assert.deepEqual(own, { id, peer: `node${id}:9001`, client: `node${id}:${listen.port}` });
    assert.deepEqual(discover?.[id - 1], { host: `node${id}`, port: 9001 });
    assert.ok(service.includes(`:${listen.port}:${listen.port}"`));
    return id;
  });
  assert.deepEqual(ids, [1, 2, 3]);
});

test("each probe allows for a minute of long work", () => {
  const probes = [
    ...manifest.matchAll(/timeoutSeconds: (\d+)\n +failureThreshold: (\d+)/gu),
    ...dockerfile.matchAll(/--timeout=(\d+)s --retries=(\d+)/gu),
  ];
  assert.deepEqual(
    probes.map(([, seconds, tries]) => Number(seconds) * Number(tries) > 60),
    [true, true, true, true],
  );
});

test("the unit works without its file of variables, as that of the last release did", () => {
  assert.match(unit, /^Environment=READY=http:\/\/127\.0\.0\.1:8001\/readyz$/mu);
  assert.doesNotMatch(unit, /^EnvironmentFile=[^-]/mu);
});

test("systemd takes the unit", {
  skip: hasSystemd ? false : "needs systemd-analyze",
}, () => {
  const file = join(DEPLOY, "raft-kv.service");
  const { status, stderr } = spawnSync("systemd-analyze", ["verify", file], { encoding: "utf8" });
  assert.deepEqual([status, stderr], [0, ""]);
  assert.match(unit, /^StartLimitIntervalSec=0$/mu, "it gives up after a while");
});

test("the unit stops waiting for a node that has ended", async () => {
  const [port] = await freePorts(1);
  const { pid } = spawnSync("true");
  const env = { ...process.env, MAINPID: `${pid}`, READY: `http://127.0.0.1:${port}/readyz` };
  assert.equal(awaitReady(env), 1);
});

test("the unit sees that a node is ready on a machine without curl", async () => {
  await withCluster({ nodes: 1 }, async ({ endpoints: [address] }) => {
    const { pid } = spawnSync("true");
    const functions = `node() { "${process.execPath}" "$@"; };`;
    const codes = [`http://${address}/readyz`, `${address}/readyz`, `${address}/nowhere`].map(
      (READY) => awaitReady({ PATH: "/nowhere", MAINPID: `${pid}`, READY }, functions),
    );
    assert.deepEqual(codes, [0, 0, 1]);
  });
});

test("the unit lets a boot finish without a majority, and otherwise keeps waiting", () => {
  // The exit code 7 shows that the command still waits at the thousandth try.
  const standIns = `
    node() { [ $((asked += 1)) = 1000 ] && exit 7; }
    sleep() { :; }
    systemctl() { [ "$1" = is-system-running ] && echo "$STATE"; }
  `;
  const codes = ["starting", "running", "degraded"].map((STATE) =>
    awaitReady({ STATE, MAINPID: `${process.pid}` }, standIns),
  );
  assert.deepEqual(codes, [0, 7, 7]);
});

/** Runs the unit's ExecStartPost with the given shell functions, and returns its exit code. */
function awaitReady(env: NodeJS.ProcessEnv, functions = ""): number | null {
  const joined = unit.replaceAll("\\\n", " ");
  const [, wait] = /^ExecStartPost=\/bin\/sh -c '(.*)'$/mu.exec(joined) ?? assert.fail(unit);
  const [, PROBE] = /^Environment="PROBE=(.*)"$/mu.exec(joined) ?? assert.fail(unit);
  const options = { env: { ...env, PROBE }, timeout: PATIENCE_MS };
  return spawnSync("/bin/sh", ["-c", functions + wait], options).status;
}

test("the image is built for this machine without the variables of buildx", () => {
  assert.match(dockerfile, /^ARG BUILDPLATFORM=linux\nFROM --platform=\$BUILDPLATFORM /mu);
  const [, cpu] = /--cpu=("\$\(.*?x64\/\)")/u.exec(dockerfile) ?? [];
  const expanded = (variables: NodeJS.ProcessEnv): string => {
    const env = { PATH: process.env["PATH"], ...variables };
    return spawnSync("sh", ["-c", `echo ${cpu}`], { env, encoding: "utf8" }).stdout;
  };
  assert.equal(expanded({}), `${process.arch}\n`);
  assert.equal(expanded({ TARGETARCH: "amd64" }), "x64\n");
});

test("the image names its user by number, as runAsNonRoot requires", () => {
  assert.match(dockerfile, /^USER 1000:1000$/mu);
});

/** Runs the health check of the image as Docker does. */
function isHealthy(env: NodeJS.ProcessEnv): boolean {
  const [, command = ""] = /^HEALTHCHECK .*?CMD (.*)$/mu.exec(dockerfile) ?? [];
  const [, ...words]: readonly string[] = JSON.parse(command);
  return spawnSync(process.execPath, words, { env, timeout: PATIENCE_MS }).status === 0;
}

/** Starts a node with only the files of the image. Returns the environment for processes in it. */
async function runImage(
  context: TestContext,
  more: Readonly<Record<string, string>> = {},
): Promise<{ readonly client: number; readonly env: NodeJS.ProcessEnv }> {
  const image = mkdtempSync(join(tmpdir(), "raft-kv-image-"));
  const copied = [...dockerfile.matchAll(/^COPY --from=build \/build\/(\S+) (\S+)$/gmu)];
  assert.equal(copied.length, 3);
  for (const [, from = "", to = ""] of copied) {
    const source = from === "dist/bin" ? dirname(serverScript()) : join(ROOT, from);
    const target = to.endsWith("/") ? join(image, to, from) : join(image, to);
    cpSync(source, target, { recursive: true });
  }
  // The packages of this checkout stand in for those that the build installs.
  const [, packages = ""] =
    /^COPY --from=build \/disk\/node_modules (\S+)$/mu.exec(dockerfile) ?? [];
  if ("RAFT_KV_ENGINE" in more) symlinkSync(join(ROOT, "node_modules"), join(image, packages));
  const [, script = ""] = /^ENTRYPOINT .*"(\S+)"\]$/mu.exec(dockerfile) ?? [];
  const [, settings = ""] = /^ENV (.*)$/mu.exec(dockerfile) ?? [];
  const [client = 0, peers = 0] = await freePorts(2);
  const env = {
    ...Object.fromEntries(settings.split(" ").map((setting) => setting.split("="))),
    RAFT_KV_DATA: join(image, "data"),
    RAFT_KV_LISTEN: `0.0.0.0:${client}`,
    RAFT_KV_PEER_LISTEN: `127.0.0.1:${peers}`,
    RAFT_KV_INSECURE: "true",
    ...more,
  };
  assert.equal(isHealthy(env), false, "before it runs");
  const node = spawn(process.execPath, [join(image, script), "server"], {
    env,
    cwd: image,
    stdio: "ignore",
  });
  const exited = new Promise((resolve) => node.once("exit", resolve));
  context.after(async () => {
    node.kill("SIGKILL");
    await exited;
    rmSync(image, { recursive: true, force: true });
  });
  return { client, env };
}

test("what the image holds is enough for a node", async (context) => {
  const { client, env } = await runImage(context);
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const answer = (path: string) =>
    fetch(`http://127.0.0.1:${client}${path}`).catch(() => undefined);
  const isReady = async () => ((await answer("/readyz"))?.ok === true ? true : undefined);
  await until({ what: "the node is ready", limitMs: PATIENCE_MS }, isReady);
  assert.equal(JSON.parse((await (await answer("/v1/status"))?.text()) ?? "").version, version);
  assert.equal((await answer("/docs"))?.status, 200);
  assert.equal(isHealthy(env), true);
});

test("the image is well with TLS and the disk engine, and the unit sees that it is ready", async (context) => {
  const files = new OwnFiles();
  context.after(() => files.remove());
  const { client, env } = await runImage(context, {
    RAFT_KV_ENGINE: "disk",
    RAFT_KV_TLS_CERT: files.certificate,
    RAFT_KV_TLS_KEY: files.key,
  });
  const isWell = async () => (isHealthy(env) ? true : undefined);
  await until({ what: "the node is well", limitMs: PATIENCE_MS }, isWell);

  const [, file = ""] = /^EnvironmentFile=-(.*)$/mu.exec(unit) ?? [];
  const manual = readFileSync(join(ROOT, "docs", "three-machines.md"), "utf8");
  const [, ready = ""] = new RegExp(`^echo READY=(\\S+) > ${file}$`, "mu").exec(manual) ?? [];
  const own = {
    MAINPID: `${process.pid}`,
    READY: ready.replace("10.0.0.$ID:8001", `127.0.0.1:${client}`),
  };
  assert.equal(awaitReady({ ...process.env, ...own }), 0);
});

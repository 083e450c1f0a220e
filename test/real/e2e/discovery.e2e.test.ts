/**
 * Nodes with `--discover` as processes, with TLS, tokens, encryption between members and both
 * engines. test/virtual/discovery tries the orders of events that real processes rarely show.
 */
import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { runInit } from "../../../server/node/init.ts";
import { PATIENCE_MS, STEADY_LEADER, serverScript, until } from "../support/cluster-process.ts";
import { secured } from "../support/secured.ts";

const FIRST = [1, 2, 3];

class Pods {
  readonly directory = mkdtempSync(join(tmpdir(), "raft-kv-discovery-"));
  readonly #processes = new Map<number, ChildProcess>();
  readonly #script: string;
  readonly #ports: readonly number[];
  readonly #flags: readonly string[];

  constructor(
    t: TestContext,
    script: string,
    ports: readonly number[],
    flags: readonly string[] = [],
  ) {
    this.#script = script;
    this.#ports = ports;
    this.#flags = [...secured().flags, ...flags];
    runInit([this.directory], () => {});
    t.after(async () => {
      for (const id of [...this.#processes.keys()]) await this.kill(id);
      rmSync(this.directory, { recursive: true });
    });
  }

  /** `cluster` starts the node with a list of first members instead. */
  start(id: number, { cluster = false } = {}): void {
    const members = FIRST.map((each) => `${each}=${this.#place(each)}`).join();
    const args = [
      "server",
      "--id",
      `raft-kv-${id - 1}`,
      "--data",
      `node${id}`,
      ...this.#flags,
      "--admin-token-file",
      "admin-token",
      "--peer-encryption",
      "on",
      "--engine",
      id % 2 === 0 ? "disk" : "memory",
      ...(cluster ? ["--cluster", members] : ["--advertise", this.#place(id)]),
    ];
    const env = { ...this.#environment, ...(cluster ? { RAFT_KV_DISCOVER: "" } : {}) };
    const options = { cwd: this.directory, env, stdio: "ignore" } as const;
    this.#processes.set(id, spawn(process.execPath, [this.#script, ...args], options));
  }

  async kill(id: number): Promise<void> {
    const child = this.#processes.get(id);
    this.#processes.delete(id);
    if (child?.kill("SIGKILL") === true) await once(child, "exit");
  }

  async wipe(id: number): Promise<void> {
    await this.kill(id);
    rmSync(join(this.directory, `node${id}`), { recursive: true });
    this.start(id);
  }

  /** Returns the exit code and all output of a command. */
  run(...args: readonly string[]): Promise<string> {
    const token = readFileSync(join(this.directory, "admin-token"), "utf8").trim();
    const env = { ...this.#environment, RAFT_KV_TOKEN: token };
    return new Promise((resolve) => {
      const options = { cwd: this.directory, env };
      execFile(process.execPath, [this.#script, ...args], options, (error, stdout, stderr) => {
        resolve(`${error?.code ?? 0} ${stdout}${stderr}`);
      });
    });
  }

  async says(ids: readonly number[], text: RegExp): Promise<void> {
    for (const id of ids) {
      await until({ what: `node ${id} says ${text}`, limitMs: PATIENCE_MS }, async () => {
        const answer = await fetch(`${this.#url(id)}/readyz`).catch(() => undefined);
        return text.test((await answer?.text()) ?? "") || undefined;
      });
    }
  }

  peerAddress(id: number): string {
    return `127.0.0.1:${this.#ports[2 * id - 2]}`;
  }

  get #environment(): NodeJS.ProcessEnv {
    return {
      ...process.env,
      NODE_NO_WARNINGS: "1",
      RAFT_KV_DISCOVER: FIRST.map((id) => `localhost:${this.#ports[2 * id - 2]}`).join(),
      RAFT_KV_PEER_SECRET_FILE: "peer-secret",
      RAFT_KV_ENDPOINTS: FIRST.map((id) => this.#url(id)).join(),
    };
  }

  #place(id: number): string {
    return `${this.peerAddress(id)}/127.0.0.1:${this.#ports[2 * id - 1]}`;
  }

  #url(id: number): string {
    return `https://127.0.0.1:${this.#ports[2 * id - 1]}`;
  }
}

const READY = /"ready":true/u;

test("a cluster is founded, grows, shrinks, loses all disks and is restored", async (t) => {
  // A node counts as up if the leader has heard it within an election timeout.
  const pods = new Pods(t, serverScript(), await freePorts(8), STEADY_LEADER);
  const found = (...more: readonly string[]) => pods.run("found", "--nodes", "3", ...more);
  pods.start(1);
  pods.start(2);
  await pods.says([1, 2], /belongs to a cluster.*raft-kv found/u);
  assert.match(await found("--wait-ms", "1"), /^1 .*not all addresses answer/su);
  pods.start(3);
  assert.match(await found(), /^0 the cluster \w+ is founded/u);
  await pods.says(FIRST, READY);
  assert.match(await pods.run("put", "key", "value"), /^0 /u);
  assert.match(await found(), /^0 .* nothing changed/u);

  pods.start(4);
  await pods.says([4], READY);
  assert.match(await pods.run("member", "remove", "4"), /^0 .*then: 3 voters, all up/su);
  await pods.says([4], /was removed.*delete its data/u);
  assert.match(await pods.run("backup", "all.backup"), /^0 /u);
  assert.match(await found("--restore", "all.backup"), /^1 .*needs empty disks/su);

  await pods.kill(4);
  for (const id of FIRST) await pods.wipe(id);
  assert.match(await found("--restore", "none.backup"), /^1 .*node \d: .*none\.backup/su);
  assert.match(await found("--restore", "all.backup"), /^0 .* is founded/u);
  await pods.says(FIRST, READY);
  assert.match(await pods.run("get", "key"), /^0 value/u);
  pods.start(4);
  await pods.says([4], /belongs to another cluster/u);
});

test("a founding does not read the file of the peer secret again", async (t) => {
  const pods = new Pods(t, serverScript(), await freePorts(6));
  pods.start(1);
  await pods.says([1], /raft-kv found/u);
  renameSync(join(pods.directory, "peer-secret"), join(pods.directory, "moved"));
  writeFileSync(join(pods.directory, "peer-secret"), "");
  const flags = ["--discover", pods.peerAddress(1), "--peer-secret-file", "moved"];
  assert.match(
    await pods.run("found", "--nodes", "1", "--wait-ms", `${PATIENCE_MS}`, ...flags),
    /^0 /u,
  );
  await pods.says([1], READY);
});

test("a cluster with a list of members changes to --discover, and replaces a lost disk", async (t) => {
  const pods = new Pods(t, serverScript(), await freePorts(6));
  for (const id of FIRST) pods.start(id, { cluster: true });
  await pods.says(FIRST, READY);
  assert.match(await pods.run("put", "key", "value"), /^0 /u);
  for (const id of FIRST) {
    await pods.kill(id);
    pods.start(id);
    await pods.says([id], READY);
  }
  await pods.wipe(2);
  await pods.says([2], READY);
  await pods.kill(1);
  assert.match(await pods.run("get", "key"), /^0 value/u);
  await until({ what: "two of three voters are up", limitMs: PATIENCE_MS }, async () => {
    return /3 voters, 2 up/u.test(await pods.run("member", "list")) || undefined;
  });
});

test("beside the last disk of a cluster, doctor and found advise a recovery", async (t) => {
  const pods = new Pods(t, serverScript(), await freePorts(6));
  for (const id of FIRST) pods.start(id, { cluster: true });
  await pods.says(FIRST, READY);
  assert.match(await pods.run("put", "key", "value"), /^0 /u);
  await Promise.all([pods.wipe(1), pods.wipe(2)]);
  await pods.says([1, 2], /it runs without --discover/u);
  const findings = await until(
    { what: "doctor has heard both", limitMs: PATIENCE_MS },
    async () => {
      const said = await pods.run("doctor");
      return said.match(/it runs with an empty disk/gu)?.length === 2 ? said : undefined;
    },
  );
  assert.match(findings, /run without their data.*raft-kv recover/u);
  assert.doesNotMatch(findings, /Start it again/u);
  const empty = [1, 2].map((id) => pods.peerAddress(id)).join();
  const refusal = await pods.run("found", "--nodes", "2", "--discover", empty, "--wait-ms", "1");
  assert.match(refusal, /^1 .*finds a node of another cluster.*raft-kv recover/su);
});

/** Tests the loss of disks, and the commands that operators are told to use. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { copyFileSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { KvClient } from "../../../clients/index.ts";
import { createCluster } from "../../../loadtest/processes/cluster.ts";
import { ServiceProcess } from "../../../loadtest/processes/service-process.ts";
import {
  type Cluster,
  clientOf,
  everybodyReady,
  PATIENCE_MS,
  serverScript,
  until,
  withCluster,
} from "../support/cluster-process.ts";

const KEYS = 40;

async function type(...args: readonly string[]): Promise<string> {
  const settings = { timeout: 3 * PATIENCE_MS };
  const command = [serverScript(), ...args];
  const { stdout } = await promisify(execFile)(process.execPath, command, settings);
  return stdout;
}

async function write(cluster: Cluster): Promise<void> {
  const kv = clientOf(cluster);
  for (let number = 1; number <= KEYS; number += 1) await kv.put(`key${number}`, `${number}`);
  await kv.close();
}

test("a node whose disk was wiped is told what brings it back, and that does", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    await write(cluster);
    await cluster.end(3, "SIGKILL");
    rmSync(cluster.node(3).directory, { recursive: true });
    const process = cluster.start(3);
    const what = "its log names the command";
    const words = await until({ what, limitMs: PATIENCE_MS }, () => {
      const said = process.lines.map((line) => /raft-kv (member replace \S+ [^\s"]+)/u.exec(line));
      return said.find((match) => match !== null)?.[1]?.split(" ");
    });
    assert.equal(words[2], "3");
    assert.match(await type(...words, "-e", cluster.endpoints.join()), /member 3 votes/u);
    await everybodyReady(cluster);
    const { members } = (await cluster.status(3)) ?? assert.fail();
    assert.deepEqual(
      members.map(({ id, role }) => `${id} ${role}`),
      ["1 voter", "2 voter", "3 voter"],
    );
  });
});

test("a new cluster begins with the disk of the last node that is left", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    await write(cluster);
    await until({ what: "node 2 has it all", limitMs: PATIENCE_MS }, async () =>
      (await cluster.status(2))?.revision === KEYS ? true : undefined,
    );
    const running = type("recover", cluster.node(2).directory, "no-file");
    await assert.rejects(running, /in use|another process|runs/u);
    await cluster.endAll("SIGKILL");
    const home = dirname(cluster.node(2).directory);
    const file = join(home, "rescued.backup");
    const said = await type("recover", cluster.node(2).directory, file);
    assert.match(said, new RegExp(`${KEYS} keys at revision ${KEYS}`, "u"));
    const [, command = ""] = /^ {2}raft-kv (server .*)$/mu.exec(said) ?? [];
    const args = command.replace("--data DIR", `--data ${join(home, "anew")}`).split(" ");
    const server = new ServiceProcess({ name: "anew", script: serverScript(), args });
    const kv = new KvClient({ endpoints: [cluster.node(2).client], timeoutMs: PATIENCE_MS });
    try {
      assert.equal(await kv.count(), KEYS);
      assert.equal((await kv.get(`key${KEYS}`))?.value, `${KEYS}`);
      assert.ok((await kv.put("after", "x")).revision > 1_000 * KEYS, "old revisions are gone");
      assert.equal((await kv.members.list()).quorum.voters, 1);
    } finally {
      await kv.close();
      server.signal("SIGKILL");
      await server.ended;
    }
  });
});

test("a founder that lost its disk and the secret on it founds nothing anew", async () => {
  const cluster = await createCluster({ nodes: 2, script: serverScript() });
  const home = dirname(cluster.node(1).directory);
  const secretOf = (id: number): string => join(home, `secret${id}`);
  const running: ServiceProcess[] = [];
  const start = (id: number, ...how: readonly string[]): ServiceProcess => {
    const where = ["--data", cluster.node(id).directory, "--peer-secret-file", secretOf(id)];
    const args = [...how, ...where, "--peer-encryption", "on", "--log-format", "json"];
    const service = new ServiceProcess({ name: `node${id}`, script: serverScript(), args });
    running.push(service);
    return service;
  };
  const placeOf = (id: number): string =>
    `${id}=${cluster.node(id).peer}/${cluster.node(id).client}`;
  const found = () => start(1, "server", "--id", "1", "--cluster", placeOf(1));
  const end = async (service: ServiceProcess): Promise<void> => {
    service.signal("SIGKILL");
    await service.ended;
  };
  try {
    const alone = found();
    const endpoint = ["-e", cluster.node(1).client];
    const kv = new KvClient({ endpoints: [cluster.node(1).client], timeoutMs: PATIENCE_MS });
    await kv.put("key", "value");
    await kv.close();
    const add = () => type("member", "add", placeOf(2), ...endpoint);
    const refusal = await add().catch(String);
    await end(alone);
    const founder = start(1, "join", /1=127\S+@[\w-]+/u.exec(refusal)?.[0] ?? assert.fail(refusal));
    await until({ what: "node 1 leads again", limitMs: PATIENCE_MS }, async () =>
      (await cluster.status(1))?.role === "leader" ? true : undefined,
    );
    const said = await add();
    const line = /2=127\S+@\S+/u.exec(said)?.[0] ?? assert.fail(said);
    copyFileSync(secretOf(1), secretOf(2));
    start(2, "join", line, "--insecure");
    await until({ what: "node 2 votes", limitMs: PATIENCE_MS }, async () =>
      (await cluster.status(2))?.members.some(({ id, role }) => id === 2 && role === "voter")
        ? true
        : undefined,
    );
    await end(founder);
    for (const lost of [cluster.node(1).directory, secretOf(1)]) rmSync(lost, { recursive: true });
    const wiped = found();
    await until({ what: "it hears of the others", limitMs: PATIENCE_MS }, () =>
      wiped.lines.some((said) => said.includes("it does not found a cluster")) ? true : undefined,
    );
    const url = `${cluster.urlOf(1)}/v1/kv/order`;
    const { status } = await fetch(url, { method: "PUT", body: "paid" });
    assert.equal(status, 503);
  } finally {
    await Promise.all(running.map(end));
    cluster.dispose();
  }
});

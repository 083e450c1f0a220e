import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import * as z from "zod";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { askSupervisor } from "../../../server/node/dev/control.ts";
import { askNode } from "../../../server/node/dev/leader.ts";
import { planDevCluster } from "../../../server/node/dev/plan.ts";
import { Supervisor } from "../../../server/node/dev/supervisor.ts";

const SOURCE = new URL("../../../server/node/dev/testing/run-dev.ts", import.meta.url);
const PATIENCE_MS = 20_000;

/**
 * The program is bundled into one file because it is started two dozen times, and loading the
 * sources takes a second each time.
 */
const PROGRAM = join(mkdtempSync(join(tmpdir(), "raft-kv-run-dev-")), "run-dev.cjs");
before(() => {
  buildSync({
    entryPoints: [fileURLToPath(SOURCE)],
    outfile: PROGRAM,
    bundle: true,
    platform: "node",
    define: { "import.meta.url": JSON.stringify(SOURCE.href) },
  });
});
after(() => rmSync(dirname(PROGRAM), { recursive: true }));

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const clean of cleanups.splice(0).toReversed()) clean();
});

interface Cluster {
  readonly directory: string;
  readonly members: readonly { readonly client: string; readonly clientPort: number }[];
  readonly args: readonly string[];
}

async function cluster(count: number): Promise<Cluster> {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-dev-"));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  const ports = await freePorts(2 * count);
  const members = Array.from({ length: count }, (_, index) => {
    const clientPort = ports[index] ?? 0;
    const client = `127.0.0.1:${clientPort}`;
    return { id: index + 1, peer: `127.0.0.1:${ports[count + index]}`, client, clientPort };
  });
  const line = members.map(({ id, peer, client }) => `${id}=${peer}/${client}`).join(",");
  return { directory, members, args: ["--cluster", line, "--data", directory] };
}

function listen(port: number): Promise<Server> {
  return new Promise((resolve) => {
    const server = createServer();
    server.listen(port, "127.0.0.1", () => resolve(server));
  });
}

class Dev {
  output = "";
  readonly process: ChildProcess;
  readonly exit: Promise<number | null>;

  constructor(args: readonly string[]) {
    this.process = spawn(process.execPath, [PROGRAM, ...args], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    cleanups.push(() => this.process.kill("SIGKILL"));
    const collect = (chunk: Buffer): void => {
      this.output += chunk.toString();
    };
    this.process.stdout?.on("data", collect);
    this.process.stderr?.on("data", collect);
    this.exit = once(this.process, "close").then(([code]) => z.number().nullable().parse(code));
  }

  async says(pattern: RegExp): Promise<void> {
    await eventually(
      () => pattern.test(this.output),
      () => `${pattern} in:\n${this.output}`,
    );
  }
}

async function eventually(
  holds: () => boolean | Promise<boolean>,
  describe: () => string,
): Promise<void> {
  const deadline = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > deadline) assert.fail(`never came true: ${describe()}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

async function allSilent({ members }: Cluster): Promise<void> {
  await eventually(
    async () => {
      const answers = await Promise.all(members.map(({ client }) => askNode(client)));
      return answers.every((answer) => answer === undefined);
    },
    () => "every node is gone",
  );
}

test("a cluster comes up, says who leads and what to try, and stops on SIGINT", async () => {
  const three = await cluster(3);
  const dev = new Dev(three.args);
  await dev.says(/raft-kv is up after [\d.]+ s: node1 leads term 7\./u);
  await dev.says(/curl -X PUT http:\/\/127\.0\.0\.1:\d+\/v1\/kv\/greeting -d hello/u);
  for (const id of [1, 2, 3]) await dev.says(new RegExp(`^node${id} \\| stub ${id} serves `, "mu"));
  assert.equal(statSync(join(three.directory, "dev.json")).mode & 0o777, 0o600);
  dev.process.kill("SIGINT");
  assert.equal(await dev.exit, 0);
  for (const name of ["node1", "node2", "node3"]) {
    assert.match(dev.output, new RegExp(`^${name} stopped \\(exited with code 0\\)$`, "mu"));
  }
  await allSilent(three);
  const answer = await askSupervisor(three.directory, { action: "list", node: undefined });
  assert.equal(answer, undefined);
});

test("a leader that comes late is announced, too", async () => {
  const three = await cluster(3);
  const leaderless = join(three.directory, "node1", "leaderless");
  mkdirSync(dirname(leaderless));
  writeFileSync(leaderless, "");
  const said: string[] = [];
  const environment = {};
  const supervisor = new Supervisor({
    plan: planDevCluster({ args: three.args, environment, readFile: () => "" }),
    script: fileURLToPath(new URL("stub-server.mjs", SOURCE)),
    environment,
    screen: { hasColour: false, nodeLine: () => undefined, say: (text) => said.push(text) },
    spell: (words) => `raft-kv dev ${words}`,
    leaderTimeoutMs: 100,
  });
  const ended = supervisor.run();
  const saysInTurn = (pattern: RegExp): Promise<void> =>
    eventually(
      () => pattern.test(said.join("\n")),
      () => `${pattern} in:\n${said.join("\n")}`,
    );
  try {
    await saysInTurn(/^no leader after 0\.1 s; see the lines above$/mu);
    rmSync(leaderless);
    await saysInTurn(/raft-kv is up after [\d.]+ s: node1 leads term 7\./u);
  } finally {
    supervisor.stop();
  }
  assert.equal(await ended, 0);
});

test("a second terminal lists, stops, starts and kills one node", async () => {
  const three = await cluster(3);
  const dev = new Dev(three.args);
  await dev.says(/raft-kv is up/u);
  const ask = async (...words: readonly string[]): Promise<string> => {
    const other = new Dev([...words, "--data", three.directory]);
    const code = await other.exit;
    return `${code}: ${other.output.trim()}`;
  };
  assert.equal(await ask("stop", "node2"), "0: node2 stopped");
  assert.equal(await ask("stop", "node2"), "1: node2 is not running");
  const listed = await ask("list");
  assert.match(listed, /^0: node1 {2}running .* leader of term 7\nnode2 {2}stopped/u);
  assert.match(await ask("start", "node2"), /^0: node2 serves after [\d.]+ s \(pid \d+\)$/u);
  assert.equal(await ask("kill", "2"), "0: node2 killed");
  await dev.says(/node2 stopped \(killed by SIGKILL\)/u);
  assert.equal(await ask("stop", "node7"), "1: which node? There are node1, node2, node3.");
  assert.match(await ask("stop"), /^1: which node\?/u);
  const flagsFirst = new Dev(["--data", three.directory, "list"]);
  assert.equal(await flagsFirst.exit, 0);
});

test("a node that dies is named and not restarted", async () => {
  const three = await cluster(3);
  const dev = new Dev(three.args);
  // A leader and a majority are enough for the cluster to be up, so the third node may still be
  // starting.
  await dev.says(/raft-kv is up/u);
  await dev.says(/^node3 \| stub 3 serves /mu);
  const answer = await askNode(three.members[2]?.client ?? "");
  process.kill(z.object({ pid: z.number() }).parse(answer?.status).pid, "SIGKILL");
  await dev.says(/^node3 failed: killed by SIGKILL; start it again with: .* start node3 --data /mu);
});

test("when the supervisor is killed, the nodes stop too", async () => {
  const three = await cluster(3);
  const dev = new Dev(three.args);
  await dev.says(/raft-kv is up/u);
  for (const id of [1, 2, 3]) await dev.says(new RegExp(`^node${id} \\| stub ${id} serves `, "mu"));
  dev.process.kill("SIGKILL");
  await allSilent(three);
});

test("a busy port is named before any node starts", async () => {
  const three = await cluster(3);
  const busy = three.members[1]?.clientPort ?? 0;
  const server = await listen(busy);
  cleanups.push(() => server.close());
  const dev = new Dev(three.args);
  assert.equal(await dev.exit, 2);
  assert.match(dev.output, new RegExp(`port ${busy} is busy`, "u"));
  assert.doesNotMatch(dev.output, /stub/u);
});

for (const option of ["--redis-listen", "--etcd-listen"]) {
  test(`A taken port of ${option} ends dev before any node starts`, async () => {
    const one = await cluster(1);
    const [busy = 0] = await freePorts(1);
    const server = await listen(busy);
    cleanups.push(() => server.close());
    const dev = new Dev([...one.args, "--", option, `127.0.0.1:${busy}`]);
    await dev.says(/is busy|stub/u);
    assert.doesNotMatch(dev.output, /stub/u);
    assert.equal(await dev.exit, 2);
    assert.match(dev.output, new RegExp(`port ${busy} is busy.*--base-port`, "su"));
  });
}

test("a second cluster on the same data directory is refused", async () => {
  const three = await cluster(3);
  const dev = new Dev(three.args);
  await dev.says(/raft-kv is up/u);
  const second = new Dev(three.args);
  assert.equal(await second.exit, 2);
  assert.match(second.output, /is already running on/u);
});

test("a second Ctrl-C kills the nodes that would not stop", async () => {
  const one = await cluster(1);
  mkdirSync(join(one.directory, "node1"));
  writeFileSync(join(one.directory, "node1", "mode"), "stubborn");
  const dev = new Dev(one.args);
  await dev.says(/raft-kv is up/u);
  dev.process.kill("SIGINT");
  await dev.says(/node1 \| asked to stop/u);
  dev.process.kill("SIGINT");
  assert.equal(await dev.exit, 0);
  assert.match(dev.output, /node1 stopped \(killed by SIGKILL\)/u);
});

test("a cluster whose nodes all die at the start gives up with their last words", async () => {
  const one = await cluster(1);
  mkdirSync(join(one.directory, "node1"));
  writeFileSync(join(one.directory, "node1", "mode"), "die");
  const dev = new Dev(one.args);
  assert.equal(await dev.exit, 1);
  assert.match(dev.output, /^node1 \| could not start$/mu);
  assert.match(dev.output, /node1 failed: exited with code 3/u);
});

function behave({ directory }: Cluster, id: number, mode: string): void {
  const data = join(directory, `node${id}`);
  mkdirSync(data, { recursive: true });
  writeFileSync(join(data, "mode"), mode);
}

async function typed(three: Cluster, ...words: readonly string[]): Promise<string> {
  const dev = new Dev(words.includes("--") ? words : [...words, "--data", three.directory]);
  const code = await dev.exit;
  return `${code}: ${dev.output.trim()}`;
}

test("a cluster that needs a token is up, and its nodes are not silent", async () => {
  const three = await cluster(3);
  for (const id of [1, 2, 3]) behave(three, id, "private");
  const dev = new Dev(three.args);
  await dev.says(/raft-kv is up after [\d.]+ s: it needs a token/u);
  assert.match(await typed(three, "list"), /^0: node1 {2}running .* ready\n/u);
  assert.equal(await typed(three, "stop", "node2"), "0: node2 stopped");
  const again = new Dev(three.args);
  assert.equal(await again.exit, 2);
  assert.match(again.output, /node2 is stopped; start it with: .* dev start node2 --data /u);
  assert.match(await typed(three, "start", "node2"), /^0: node2 serves after /u);
});

test("a node that is started and cannot serve says why", async () => {
  const three = await cluster(3);
  const dev = new Dev(three.args);
  await dev.says(/raft-kv is up/u);
  assert.equal(await typed(three, "kill", "node3"), "0: node3 killed");
  behave(three, 3, "wiped");
  const told = await typed(three, "start", "node3");
  assert.match(told, /^0: node3 runs after .*, but is not ready: Its disk was lost\.$/u);
});

test("an option of the nodes is refused where it would be ignored", async () => {
  const three = await cluster(1);
  assert.match(
    await typed(three, "--restore", "today.backup"),
    /^2: .*\n {2}--restore is an option of the nodes, after --: raft-kv dev -- --restore … /u,
  );
  assert.match(
    await typed(three, "start", "node1", "--", "--admin-token-file", "token"),
    /^2: .*\n {2}start has no options for nodes/u,
  );
});

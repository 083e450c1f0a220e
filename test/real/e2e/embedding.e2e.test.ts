/**
 * Tests nodes that are embedded in programs. They must work like a cluster, and report when the
 * program blocks them.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { Hono } from "hono";
import Redis from "ioredis";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { until } from "../../../loadtest/processes/until.ts";
import { createNode, type KvNode } from "../../../server/node/embed/node/create-node.ts";
import { createReplica } from "../../../server/node/embed/replica/create-replica.ts";
import { conformance } from "../../conformance/suite.ts";
import { PATIENCE_MS, ROOT, serverScript } from "../support/cluster-process.ts";

const IDS = [1, 2, 3];
const ELECTION_MS = 1_000;
/** Long enough for the node to notice the block, and to read its stack. */
const BLOCK_MS = 3 * ELECTION_MS;

async function membersOf(directory: string): Promise<readonly MemberOptions[]> {
  const ports = await freePorts(2 * IDS.length);
  const cluster = IDS.map((id) => {
    return `${id}=127.0.0.1:${ports[2 * id - 2]}/127.0.0.1:${ports[2 * id - 1]}`;
  }).join();
  // All nodes share this process, which may have to wait for the CPU, so the timeouts are long.
  const timing = { heartbeatMs: 100, electionTimeoutMs: ELECTION_MS };
  const settings = { peerSecretFile: join(directory, "secret"), ...timing };
  return IDS.map((id) => ({ id, cluster, data: join(directory, `${id}`), settings }));
}

interface MemberOptions {
  readonly id: number;
  readonly cluster: string;
  readonly data: string;
  readonly settings: Readonly<Record<string, unknown>>;
}

describe("nodes within one program", () => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-embedded-"));
  let nodes: readonly KvNode[];
  const program = new Hono();

  before(async () => {
    nodes = (await membersOf(directory)).map((options) => createNode(options));
    await Promise.all(nodes.map((node) => node.ready()));
    for (const [index, { app }] of nodes.entries()) program.route(`/:tenant/kv${index}`, app);
    program.get("/", (c) => c.text("the program's own"));
  });

  after(async () => {
    await Promise.all(nodes.map((node) => node.close()));
    rmSync(directory, { recursive: true, force: true });
  });

  const kvOf = (index: number) => nodes[index]?.kv ?? assert.fail("there are three nodes");

  conformance(() => ({
    kv: kvOf(0),
    other: kvOf(1),
    ask: async (target, init) => program.request(`/acme/kv2${target}`, init),
    pass: (durationMs) => pause(durationMs),
  }));

  test("leave the program's other paths alone", async () => {
    assert.equal(await (await program.request("/")).text(), "the program's own");
    assert.equal((await program.request("/acme/kv7/v1/status")).status, 404);
    assert.match(await (await program.request("/acme/kv1")).text(), /^raft-kv /u);
  });
});

describe("a machine of one's own", () => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-machine-"));
  const running: { close(): Promise<void> }[] = [];
  after(async () => {
    await Promise.all(running.map((replica) => replica.close()));
    rmSync(directory, { recursive: true, force: true });
  });

  function queueOf(options: MemberOptions) {
    const items: string[] = [];
    const machine = {
      apply: ({ push }: { readonly push?: string }) =>
        push === undefined ? items.shift() : items.push(push),
      save: () => items,
      load: (saved: readonly string[]) => void items.splice(0, items.length, ...saved),
    };
    // The interval is short, so that the test includes some snapshots.
    const settings = { ...options.settings, snapshotEveryEntries: 50 };
    const replica = createReplica({ ...options, settings, machine });
    running.push(replica);
    return { items, replica };
  }

  test("is the same on all members, carries out each call once, and is there after a restart", async () => {
    const members = await membersOf(directory);
    const first = members.map(queueOf);
    const [one, two, three] = first.map(({ replica }) => replica);
    assert(one !== undefined && two !== undefined && three !== undefined);
    const names = Array.from({ length: 200 }, (_, index) => `job ${index}`);
    const options = { timeoutMs: PATIENCE_MS };
    await Promise.all(names.map((push, index) => (index % 2 ? one : two).call({ push }, options)));
    const queued = await three.read(() => [...(first[2]?.items ?? [])], options);
    assert.deepEqual([queued.length, new Set(queued)], [names.length, new Set(names)]);
    assert.equal(await three.call({}), queued[0]);
    await Promise.all(first.map(({ replica }) => replica.close()));

    const second = members.map(queueOf);
    const last = second[0] ?? assert.fail("there are three");
    assert.deepEqual(await last.replica.read(() => [...last.items], options), queued.slice(1));
  });
});

test("a small write does not pass the large ones that its program has begun before", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-embedded-"));
  const [peer, client] = await freePorts(2);
  const cluster = `1=127.0.0.1:${peer}/127.0.0.1:${client}`;
  const { kv, ready, close } = createNode({ id: 1, cluster, data: directory });
  t.after(() => close().then(() => rmSync(directory, { recursive: true })));
  await ready();
  const large = Array.from({ length: 100 }, (_, at) => kv.put(`k${at}`, "x".repeat(200_000)));
  await Promise.all([...large, kv.put("k99", "last")]);
  assert.ok((await kv.get("k99"))?.value === "last", "the earlier value has won");
});

test("settings that cannot be right are refused as on the command line", () => {
  assert.throws(
    () => createNode({ id: 4, cluster: "1=127.0.0.1:1/127.0.0.1:2" }),
    /--id 4 is not/u,
  );
});

/** A program that blocks for a given time and until a file exists, and prints the node's log. */
const programOf = (options: MemberOptions, file: string) => `
  import { existsSync } from "node:fs";
  import { createNode } from ${JSON.stringify(join(ROOT, "dist/server/node/embed/node/create-node.js"))};
  const say = (fields, message) => console.log(JSON.stringify({ message, ...fields }));
  const log = { info: say, warn: say, error: say };
  const node = createNode({ ...${JSON.stringify(options)}, log });
  await node.ready();
  say({}, "ready");
  function renderReport(durationMs) {
    for (const end = Date.now() + durationMs; Date.now() < end; ) Math.sqrt(2);
    while (!existsSync(${JSON.stringify(file)})) Math.sqrt(2);
  }
  process.stdin.on("data", (text) => renderReport(Number(text)));`;

class Program {
  readonly process: ChildProcess;
  output = "";

  constructor(options: MemberOptions, file: string) {
    const args = ["--input-type=module", "--eval", programOf(options, file)];
    this.process = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"] });
    this.process.stdout?.on("data", (chunk: Buffer) => {
      this.output += chunk.toString();
    });
  }

  /** Returns undefined if the text has not been printed yet. */
  said(text: string): true | undefined {
    return this.output.includes(text) || undefined;
  }
}

test("a leader whose program blocks loses its place, but not by its own work", async (context) => {
  serverScript();
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-blocked-"));
  const release = join(directory, "release");
  const redisPorts = await freePorts(IDS.length);
  const programs = (await membersOf(directory)).map((options, at) => {
    const settings = { ...options.settings, redisListen: `127.0.0.1:${redisPorts[at]}` };
    return new Program({ ...options, settings }, release);
  });
  context.after(() => {
    for (const each of programs) each.process.kill("SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  });
  const wait = (what: string, probe: () => true | undefined) =>
    until({ what, limitMs: PATIENCE_MS }, probe);
  for (const each of programs) await wait("a node is ready", () => each.said('"ready"'));
  const leader = programs.find((each) => each.said("won the election")) ?? assert.fail("no leader");
  const others = programs.filter((each) => each !== leader);
  const hasSuccessor = () => others.some((each) => each.said("won the election"));
  const redis = new Redis.Redis(redisPorts[programs.indexOf(leader)] ?? 0, "127.0.0.1");
  context.after(() => redis.disconnect());
  await until({ what: "scripts may be long", limitMs: PATIENCE_MS }, () =>
    redis.select(1).catch(() => undefined),
  );
  await assert.rejects(redis.eval("while true do end", 0), /runs too long/u);
  assert.equal(hasSuccessor(), false);
  // No fixed time would do: followers that have seen slow nodes wait longer (raft/patience.ts).
  leader.process.stdin?.write(String(BLOCK_MS));
  await wait("another node leads", () => hasSuccessor() || undefined);
  writeFileSync(release, "");
  await wait("the block is reported", () => leader.said("renderReport"));
  assert.match(leader.output, /blocked the event loop/u);
  assert.match(leader.output, /"stack":"[^"]*renderReport/u);
});

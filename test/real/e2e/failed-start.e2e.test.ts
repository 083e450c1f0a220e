/**
 * A program outlives the failed start of its embedded node. So the start must leave nothing behind:
 * no lock, no open file, no timer, and no change of the program's state machine.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { until } from "../../../loadtest/processes/until.ts";
import type { MemberOptions } from "../../../server/node/embed/member-options.ts";
import { createNode } from "../../../server/node/embed/node/create-node.ts";
import { createReplica, type Machine } from "../../../server/node/embed/replica/create-replica.ts";
import { PATIENCE_MS } from "../support/cluster-process.ts";

const OPEN_FILES = "/proc/self/fd";

type Options = MemberOptions & { readonly data: string };

interface Place {
  readonly options: Options;
  readonly ports: { readonly peer: number; readonly spare: number };
  /** A file that is no backup, secret, certificate or directory. */
  readonly junk: string;
}

async function placeOf(context: TestContext): Promise<Place> {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-failed-start-"));
  context.after(() => rmSync(home, { recursive: true, force: true }));
  const [peer = 0, client, spare = 0] = await freePorts(3);
  const options = {
    id: 1,
    cluster: `1=127.0.0.1:${peer}/127.0.0.1:${client}`,
    data: join(home, "data"),
    log: { info: () => {}, warn: () => {}, error: () => {} },
  };
  const junk = join(home, "junk");
  writeFileSync(junk, "junk\n");
  return { options, ports: { peer, spare }, junk };
}

async function occupy(port: number): Promise<Server> {
  const server = createServer().unref().listen(port, "127.0.0.1");
  await once(server, "listening");
  return server;
}

/** The state exists only from the first command on, so `save` fails before that. */
function lazyList(): Machine<string, readonly string[]> & { readonly calls: readonly string[] } {
  const calls: string[] = [];
  let items: string[] | undefined;
  return {
    calls,
    apply: (item) => {
      calls.push("apply");
      items = [...(items ?? []), item];
      return items;
    },
    save: () => items ?? assert.fail("there is no state yet"),
    load: (saved: string[]) => {
      calls.push("load");
      items = saved;
    },
  };
}

/** Only Linux lists the open files. */
function filesOpenIn(directory: string): readonly string[] {
  if (!existsSync(OPEN_FILES)) return [];
  return readdirSync(OPEN_FILES)
    .flatMap((name) => pathOf(name) ?? [])
    .filter((path) => path.startsWith(directory));
}

/** Another thread may close a descriptor at any moment. */
function pathOf(descriptor: string): string | undefined {
  try {
    return readlinkSync(join(OPEN_FILES, descriptor));
  } catch (error) {
    if (Object(error).code === "ENOENT") return undefined;
    throw error;
  }
}

function timerCount(): number {
  return process.getActiveResourcesInfo().filter((name) => name === "Timeout").length;
}

interface Failure {
  readonly wrong: (place: Place) => Partial<MemberOptions>;
  readonly error: RegExp;
  readonly taken?: keyof Place["ports"];
}

/** In the order of the steps of a start. */
const FAILURES: Readonly<Record<string, Failure>> = {
  "its audit log cannot be written": {
    wrong: ({ junk }) => ({ settings: { auditLog: join(junk, "audit") } }),
    error: /--audit-log/u,
  },
  "it is to discover its cluster": {
    wrong: ({ ports, junk }) => ({
      cluster: undefined,
      settings: { discover: `127.0.0.1:${ports.spare}`, peerSecretFile: junk },
    }),
    error: /only for raft-kv server/u,
  },
  "its backup is invalid": {
    wrong: ({ junk }) => ({ settings: { restore: junk } }),
    error: /has backups|junk/u,
  },
  "its directory belongs to another node": {
    wrong: ({ options }) => ({ id: 2, cluster: options.cluster?.replace("1=", "2=") }),
    error: /ForeignDirectoryError/u,
  },
  "its peer secret is invalid": {
    wrong: ({ junk }) => ({ settings: { peerSecretFile: junk } }),
    error: /PeerSecretError/u,
  },
  "its certificate is invalid": {
    wrong: ({ junk }) => ({ settings: { tlsCert: junk, tlsKey: junk } }),
    error: /junk/u,
  },
  "its peer port is taken": { wrong: () => ({}), error: /EADDRINUSE/u, taken: "peer" },
  "its Redis port is taken": {
    wrong: ({ ports }) => ({ settings: { redisListen: `127.0.0.1:${ports.spare}` } }),
    error: /EADDRINUSE/u,
    taken: "spare",
  },
  "its etcd port is taken": {
    wrong: ({ ports }) => ({ settings: { etcdListen: `127.0.0.1:${ports.spare}` } }),
    error: /EADDRINUSE/u,
    taken: "spare",
  },
};

async function assertFails(
  place: Place,
  { wrong, error, taken }: Failure,
  create: (options: MemberOptions) => { ready(): Promise<void>; close(): Promise<void> },
): Promise<void> {
  const other = taken && (await occupy(place.ports[taken]));
  const timers = timerCount();
  const listeners = process.listenerCount("uncaughtExceptionMonitor");
  const failed = create({ ...place.options, ...wrong(place) });
  await assert.rejects(failed.ready(), error);
  assert.deepEqual(filesOpenIn(place.options.data), []);
  assert.equal(process.listenerCount("uncaughtExceptionMonitor"), listeners);
  await until({ what: "the timers of the start have ended", limitMs: PATIENCE_MS }, async () => {
    return timerCount() <= timers || undefined;
  });
  await failed.close();
  if (other) await once(other.close(), "close");
}

test("A node can be created again after its start failed", async (context) => {
  const place = await placeOf(context);
  const first = createNode(place.options);
  await first.kv.put("greeting", "hello");
  await first.close();
  for (const [why, failure] of Object.entries(FAILURES)) {
    await context.test(why, () => assertFails(place, failure, createNode));
  }
  const node = createNode(place.options);
  assert.equal((await node.kv.get("greeting"))?.value, "hello");
  await node.close();
});

test("A failed start closes the disk engine", async (context) => {
  const place = await placeOf(context);
  const create = (options: MemberOptions) =>
    createNode({ ...options, settings: { ...options.settings, engine: "disk" } });
  const listeners = process.listenerCount("uncaughtExceptionMonitor");
  for (const settings of [{ restore: place.junk }, { peerSecretFile: place.junk }]) {
    await assert.rejects(create({ ...place.options, settings }).ready(), /junk/u);
    assert.equal(process.listenerCount("uncaughtExceptionMonitor"), listeners);
  }
  const node = create(place.options);
  await node.ready();
  await node.close();
});

/** Leaves a directory whose snapshot has the first commands, and whose log has the last one. */
async function fillReplica({ options }: Place): Promise<readonly string[]> {
  const settings = { snapshotEveryEntries: 10 };
  const machine = lazyList();
  const first = createReplica({ ...options, settings, machine });
  await until({ what: "there is a snapshot", limitMs: PATIENCE_MS }, async () => {
    await first.call("x".repeat(1_000));
    return readdirSync(options.data).find((name) => /^snap.*(?<!\.tmp)$/u.test(name));
  });
  await first.close();
  const second = createReplica({ ...options, machine: lazyList() });
  const items = await second.call("last");
  await second.close();
  return items;
}

test("A replica whose start failed has not touched its machine, and can be created again", async (context) => {
  const place = await placeOf(context);
  const items = await fillReplica(place);
  const machine = lazyList();
  const create = (options: MemberOptions) => createReplica({ ...options, machine });
  for (const [why, failure] of Object.entries(FAILURES)) {
    await context.test(why, async () => {
      await assertFails(place, failure, create);
      assert.deepEqual(machine.calls, []);
    });
  }
  await context.test("its machine cannot load the snapshot", () => {
    const broken = { ...machine, load: () => assert.fail("unknown format") };
    const failure = { wrong: () => ({}), error: /unknown format/u };
    return assertFails(place, failure, (options) => createReplica({ ...options, machine: broken }));
  });
  const replica = create(place.options);
  assert.deepEqual(await replica.call("next"), [...items, "next"]);
  assert.equal(machine.calls[0], "load");
  await replica.close();
});

test("A machine may create its state with its first command", async (context) => {
  const { options } = await placeOf(context);
  for (const items of [["a"], ["a", "a"]]) {
    const replica = createReplica({ ...options, machine: lazyList() });
    assert.deepEqual(await replica.call("a"), items);
    await replica.close();
  }
});

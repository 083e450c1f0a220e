/**
 * Long work on real nodes, over the two kinds of connections that send nothing while the event loop
 * is held: with TLS, and with POSTs.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import { type TestContext, test } from "node:test";
import Redis from "ioredis";
import {
  type Cluster,
  type TestClusterOptions,
  until,
  withCluster,
} from "../support/cluster-process.ts";

/** Long enough for a busy machine. The endless script takes more than four times as long. */
const TIMING = ["--election-timeout-ms", "1000"];
/** Less than the time for which a node may vouch for its work. */
const REPLACED_MS = 10_000;
const ENDLESS = "while true do end";

function connectTo(context: TestContext, cluster: Cluster, id: number): Redis.Redis {
  const redis = new Redis.Redis(`redis://${cluster.node(id).redis}`, { retryStrategy: () => null });
  redis.on("error", () => {});
  context.after(() => redis.disconnect());
  return redis;
}

/** Caches a key that nobody changes. The result returns all that the node has sent. */
async function trackingClient(
  context: TestContext,
  cluster: Cluster,
  id: number,
): Promise<() => string> {
  const { hostname, port } = new URL(`redis://${cluster.node(id).redis}`);
  const socket = connect(Number(port), hostname).on("error", () => {});
  context.after(() => socket.destroy());
  let told = "";
  socket.on("data", (bytes) => {
    told += String(bytes);
  });
  socket.write("HELLO 3\r\nCLIENT TRACKING ON\r\nEXISTS cached\r\n");
  while (!told.endsWith("+OK\r\n:0\r\n")) await once(socket, "data");
  return () => told;
}

/** A proxy that refuses upgrades, so that peers send their messages in POSTs. */
function refusingUpgrades(context: TestContext): Pick<TestClusterOptions, "standBefore"> {
  return {
    standBefore: async (_id, peerListen, port) => {
      const [host = "", target] = peerListen.split(":");
      const proxy: Server = createServer((caller) => {
        const callee = connect(Number(target), host);
        for (const [one, other] of [
          [caller, callee],
          [callee, caller],
        ] as const) {
          one
            .setNoDelay()
            .on("error", () => {})
            .on("close", () => other.destroy());
        }
        callee.pipe(caller);
        caller.on("data", (bytes) => {
          const isUpgrade = /^GET .*\r\nupgrade:/isu.test(bytes.toString("latin1", 0, 2_000));
          if (isUpgrade) caller.end("HTTP/1.1 400 Bad Request\r\ncontent-length: 0\r\n\r\n");
          else callee.write(bytes);
        });
      });
      context.after(() => proxy.close());
      await once(proxy.listen(port, host), "listening");
      return `${host}:${port}`;
    },
  };
}

for (const how of ["encrypted connections", "POSTs"]) {
  test(`long work costs no election or cached key, and delays no failover, over ${how}`, (context) => {
    const lost: string[] = [];
    const options =
      how === "POSTs"
        ? { flags: TIMING, ...refusingUpgrades(context) }
        : { flags: [...TIMING, "--peer-encryption", "on"] };
    const onLine = (_id: number, line: string): void => {
      if (line.includes("lost the connection to a member")) lost.push(line);
    };
    return withCluster({ nodes: 3, onLine, ...options }, async (cluster) => {
      const { nodeId: leaderId, term } = await cluster.leader();
      const followerId = (leaderId % 3) + 1;
      const redis = connectTo(context, cluster, followerId);
      const other = connectTo(context, cluster, followerId);
      await until({ what: "databases exist", limitMs: REPLACED_MS }, () =>
        redis.select(1).catch(() => undefined),
      );
      lost.length = 0;
      const caches = await Promise.all(
        [leaderId, followerId].map((id) => trackingClient(context, cluster, id)),
      );
      const endless = assert.rejects(redis.eval(ENDLESS, 0), /runs too long; nothing was done/u);
      for (let times = 0; times < 20; times += 1) assert.equal(await other.incr("n"), times + 1);
      await endless;
      for (const told of caches) assert.doesNotMatch(told(), /invalidate/u);
      // Too many calls for a short script, but far from the time limit of a long one.
      const items = Array.from({ length: 10_000 }, (_, at) => `${at}`.padEnd(900, "."));
      assert.equal(await redis.rpush("list", ...items), items.length);
      const moving =
        "for i = 1, 10000 do redis.call('LMOVE', 'list', 'moved', 'LEFT', 'RIGHT') end";
      await redis.eval(moving, 0);
      assert.deepEqual(await redis.lpop("moved", items.length), items);
      for (const { id } of cluster.nodes)
        assert.equal((await cluster.status(id))?.term ?? term, term);
      assert.deepEqual(lost, []);

      const last = connectTo(context, cluster, leaderId).eval(ENDLESS, 0);
      const broken = assert.rejects(last);
      await until({ what: "the leader is busy", limitMs: REPLACED_MS }, async () =>
        (await cluster.status(leaderId)) === undefined ? true : undefined,
      );
      // A stopped process keeps its connections, like a machine that has lost its power.
      cluster.process(leaderId).signal("SIGSTOP");
      assert.notEqual((await cluster.leader(REPLACED_MS)).nodeId, leaderId);
      await cluster.end(leaderId, "SIGKILL");
      await broken;
    });
  });
}

test("a stopping follower answers a script that outlasts the grace period", (context) =>
  withCluster({ nodes: 3, flags: TIMING }, async (cluster) => {
    const followerId = ((await cluster.leader()).nodeId % 3) + 1;
    const redis = connectTo(context, cluster, followerId);
    await until({ what: "databases exist", limitMs: REPLACED_MS }, () =>
      redis.select(1).catch(() => undefined),
    );
    await redis.script("LOAD", ENDLESS);
    const endless = assert.rejects(redis.eval(ENDLESS, 0), /runs too long; nothing was done/u);
    // The follower has read the script when it answers a later connection.
    await connectTo(context, cluster, followerId).ping();
    const [exit] = await Promise.all([cluster.end(followerId, "SIGTERM"), endless]);
    assert.deepEqual(exit, { code: 0, signal: null });
  }));

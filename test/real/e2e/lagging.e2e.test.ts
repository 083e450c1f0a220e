/**
 * Tests a link that is cut in one direction, nodes that are far behind, and a wrong clock.
 * The doctor and the alerts must report them, as in troubles-*.e2e.test.ts. The first test needs
 * ten thousand log entries.
 */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  type Cluster,
  PATIENCE_MS,
  STEADY_LEADER,
  until,
  withCluster,
} from "../support/cluster-process.ts";
import { between } from "../support/proxy/peer-network.ts";
import {
  alerts,
  buildWithClock,
  complains,
  networkFor,
  scrapeAll,
} from "../support/troubles/causes.ts";

const MIB = 1024 * 1024;
/** A follower that lacks this many entries counts as behind. */
const ENTRIES = 10_100;
/**
 * Concurrent writes share an entry, so a few writers create the most entries with the least work.
 */
const WRITERS = 3;
const SET = "*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$5\r\nvalue\r\n";
const DONE = "+OK\r\n";

/**
 * Sends writes over a few connections to the leader, until its log has more than `count` entries.
 */
async function writeEntries(cluster: Cluster, leader: number, count: number): Promise<void> {
  const [host = "", port] = cluster.node(leader).redis.split(":");
  let failure: Error | undefined;
  const writers = Array.from({ length: WRITERS }, () => {
    const socket = connect(Number(port), host).setEncoding("latin1");
    socket.on("error", (error) => {
      failure = error;
    });
    socket.on("data", (answer) => {
      if (String(answer) === DONE) socket.write(SET);
      else failure = new Error(`no write: ${answer}`);
    });
    socket.write(SET);
    return socket;
  });
  try {
    // Only a log that stands still fails the test, so a slow machine may take its time.
    for (let wanted = 100; wanted <= count; wanted += 100) {
      await until({ what: `${wanted} entries`, limitMs: PATIENCE_MS, everyMs: 100 }, async () => {
        if (failure !== undefined) throw failure;
        const status = await cluster.status(leader);
        return (status?.lastLogIndex ?? 0) > wanted || undefined;
      });
    }
  } finally {
    for (const socket of writers) socket.destroy();
  }
}

test("a clock that differs, and a link that is cut", async (context) => {
  const { standBefore, network } = networkFor(context);
  // On a real disk, ten thousand entries would take too long.
  const directory = mkdtempSync(
    join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "raft-kv-lagging-"),
  );
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  // Another leader would reach the follower, which then would not fall behind.
  const flags = ["--segment-bytes", `${MIB}`, ...STEADY_LEADER];
  await withCluster({ nodes: 3, standBefore, directory, flags }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const { nodeId: from } = await cluster.leader();
    const [to = 0, other = 0] = [1, 2, 3].filter((id) => id !== from);
    network.set([{ from, to }], { kind: "held" });
    const endpoints = [cluster.node(other).client];
    await complains(endpoints, "link");
    await writeEntries(cluster, from, ENTRIES);
    await complains(endpoints, "behind");
    await alerts(cluster, calm, "RaftKvFollowerBehind");
    network.heal();
    await cluster.end(to, "SIGTERM");
    cluster.install(to, buildWithClock(directory, 2_000));
    cluster.start(to);
    await complains(endpoints, "clock");
    await alerts(cluster, calm, "RaftKvClock");
    await cluster.settled(PATIENCE_MS);
  });
});

test("Reports that are late are no lost majority", async (context) => {
  const { standBefore, network } = networkFor(context);
  await withCluster({ nodes: 3, standBefore, flags: STEADY_LEADER }, async (cluster) => {
    const { nodeId: leader } = await cluster.leader();
    // A heartbeat needs one round trip, and the first report two.
    network.set(between([1, 2, 3], [1, 2, 3]), { kind: "slow", delayMs: 350 });
    const found = await complains([cluster.node(leader).client], "late-report");
    assert.deepEqual(
      found.filter((code) => code === "no-quorum" || code === "not-heard"),
      [],
    );
  });
});

test("A follower behind a slow link is not ready, and says why", async (context) => {
  const { standBefore, network } = networkFor(context);
  await withCluster({ nodes: 3, standBefore, flags: STEADY_LEADER }, async (cluster) => {
    const calm = await scrapeAll(cluster);
    const { nodeId: leader } = await cluster.leader();
    const [to = 0, other = 0] = [1, 2, 3].filter((id) => id !== leader);
    const links = [leader, other].map((from) => ({ from, to }));
    // Heartbeats pass, but the value needs two minutes.
    network.set(links, { kind: "trickle", bytesPerSecond: 8_000 });
    const put = { method: "PUT", body: "x".repeat(1_000_000) };
    await until({ what: "the value is written", limitMs: PATIENCE_MS }, async () => {
      return (await fetch(`http://${cluster.node(leader).client}/v1/kv/key`, put)).ok || undefined;
    });
    await complains([cluster.node(other).client], "lagging");
    await alerts(cluster, calm, "RaftKvNodeLags");
    // A late heartbeat may leave the node without a leader for a moment, which it says instead.
    await until({ what: "/readyz names the lag", limitMs: PATIENCE_MS }, async () => {
      const answer = await fetch(`http://${cluster.node(to).client}/readyz`);
      assert.equal(answer.status, 503);
      return /lags \d+ s behind/u.test(await answer.text()) || undefined;
    });
    network.heal();
    await cluster.settled(PATIENCE_MS);
  });
});

/**
 * Tests a link that is cut in one direction, a node that is far behind, and one with a wrong clock.
 * The doctor and the alerts must report them, as in troubles.e2e.test.ts. These tests need ten
 * thousand log entries.
 */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type Cluster, PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";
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
    const patience = { what: `${count} entries`, limitMs: 6 * PATIENCE_MS, everyMs: 100 };
    await until(patience, async () => {
      if (failure !== undefined) throw failure;
      const status = await cluster.status(leader);
      return (status?.lastLogIndex ?? 0) > count || undefined;
    });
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
  const flags = ["--segment-bytes", `${MIB}`];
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
    await complains(endpoints, "lagging");
    await alerts(cluster, calm, "RaftKvNodeLags");
    network.heal();
    await cluster.end(to, "SIGTERM");
    cluster.install(to, buildWithClock(directory, 2_000));
    cluster.start(to);
    await complains(endpoints, "clock");
    await cluster.settled(PATIENCE_MS);
  });
});

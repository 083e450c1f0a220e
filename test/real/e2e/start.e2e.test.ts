import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import {
  type ClusterNode,
  serverScript,
  startCluster,
  withCluster,
} from "../support/cluster-process.ts";
import { PeerNetwork } from "../support/proxy/peer-network.ts";

const PORTS: readonly (readonly [string, (node: ClusterNode) => string])[] = [
  ["peer", ({ peerListen }) => peerListen],
  ["client", ({ client }) => client],
];

for (const [name, addressOf] of PORTS) {
  test(`a node whose ${name} port is taken says so and ends, instead of living on half`, async () => {
    await withCluster({ nodes: 3 }, async (cluster) => {
      await cluster.end(2, "SIGKILL");
      const [host = "", port = ""] = addressOf(cluster.node(2)).split(":");
      const squatter = createServer((socket) => socket.destroy());
      squatter.listen(Number(port), host);
      await once(squatter, "listening");
      try {
        const service = cluster.start(2);
        const { code } = await cluster.ends(2);
        assert.equal(code, 1, service.lastWords());
        assert.match(service.lastWords(), /EADDRINUSE/u);
      } finally {
        squatter.close();
      }
    });
  });
}

test("new members whose data lies apart end, and ask for the file of their secret", async (t) => {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-apart-"));
  t.after(() => rmSync(home, { recursive: true, force: true }));
  const ports = await freePorts(4);
  const member = (id: number) => {
    return `${id}=127.0.0.1:${ports[2 * id - 2]}/127.0.0.1:${ports[2 * id - 1]}`;
  };
  const nodes = [1, 2].map((id) => {
    const data = join(home, `folder${id}`, "data");
    const flags = ["--id", String(id), "--cluster", `${member(1)},${member(2)}`, "--data", data];
    return spawn(process.execPath, [serverScript(), "server", ...flags]);
  });
  // The first node that learns of a different secret exits, and the other one may wait for it.
  const ended = nodes.map(async (node) => {
    const [said, [code]] = await Promise.all([text(node.stdout), once(node, "exit")]);
    return { said, code };
  });
  const { said, code } = await Promise.race(ended);
  for (const node of nodes) node.kill("SIGKILL");
  await Promise.all(ended);
  assert.equal(code, 1, said);
  assert.match(said, /are not in one folder: give all of them the same file .*--peer-secret-file/u);
});

test("a new cluster is settled only when it can survive the loss of its leader", async (t) => {
  const network = new PeerNetwork();
  // Node 2 hears the leader, but cannot earn its vote while it reaches nobody.
  for (const to of [1, 3]) network.link({ from: 2, to }).set({ kind: "cut" });
  const cluster = await startCluster({ nodes: 3, standBefore: network.standBefore.bind(network) });
  t.after(() => {
    cluster.dispose();
    network.close();
  });
  await cluster.leader();
  await assert.rejects(cluster.settled(1_000), /never happened/u);
  network.heal();
  const { nodeId } = await cluster.settled();
  await cluster.end(nodeId, "SIGKILL");
  assert.notEqual((await cluster.settled()).nodeId, nodeId);
});

/** How nodes find each other, and whom they accept as a member. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { formatHostPort } from "../../../../server/platform/address.ts";
import { OTHER_SECRET } from "../../../../server/replica/peer/index.ts";
import type { Options, TestNode } from "../bench.ts";
import { http, redis, tryHttp } from "../doors.ts";
import { assertEach, eventually } from "../expectations.ts";
import { found } from "../found.ts";
import {
  addMember,
  assertOnlyEncrypted,
  founderLine,
  memberOf,
  planPair,
  startPair,
  statusOf,
} from "../pair.ts";
import { type Group, shared } from "../row.ts";
import { writeSecret } from "../secrets.ts";
import { tapPeerPort } from "../tap.ts";
import { OK, writeEachWay } from "../writes.ts";

const encrypted = shared((bench) =>
  startPair(bench, (id) => ({
    peerEncryption: id === 1 ? "on" : "accepted",
    redisAdvertise: `node${id}.example:6379`,
  })),
);

/** The first node waits at its peer port, behind a tap, until somebody founds a cluster. */
const discovering = shared(async (bench) => {
  const first = await bench.node(1);
  const tap = await tapPeerPort(bench, first);
  const common = {
    discover: formatHostPort(first.peer),
    token: "discovered",
    peerEncryption: "on",
    peerSecretFile: writeSecret(bench),
  };
  first.launch({ ...common, advertise: `${tap.address}/first.example:8001` });
  await first.listening();
  return { first, tap, common };
});

const discovered = shared(async (bench) => {
  const { common } = await discovering(bench);
  await found(common);
  const second = await bench.node(2);
  await launchAll([second], common);
  return second;
});

/** Repeats the write, since the nodes may still elect a leader. */
async function assertReplicates(from: TestNode, to: TestNode, body: string): Promise<void> {
  await eventually(`node ${from.id} takes a write`, async () => {
    return (await tryHttp(from.doors.http, "PUT /v1/kv/shared", { body })) === "ok";
  });
  await eventually(`node ${to.id} has the write`, async () => {
    return (await http(to.doors.http, "GET /v1/kv/shared?consistency=stale&raw")).body === body;
  });
}

async function launchAll(nodes: readonly TestNode[], options: Options): Promise<void> {
  for (const node of nodes) node.launch(options);
  for (const node of nodes) await node.listening();
}

export const MEMBERS: Group = {
  title: "Members",
  rows: [
    {
      option: "cluster",
      effect: "makes one store of two nodes, whose Sentinels know each other",
      async observe(bench) {
        const { first, second } = await encrypted(bench);
        await assertReplicates(first, second, "from the first");
        await eventually("the first Sentinel names the second one", async () => {
          const reply = await redis(first.doors.sentinel, ["SENTINEL", "sentinels", "mymaster"]);
          return reply.includes(`$ip $node2.example $port $${second.doors.sentinel.port}`);
        });
      },
    },
    {
      option: "peerEncryption",
      effect: "hides the values that members send, and refuses callers without encryption",
      async observe(bench) {
        const { first, second, taps } = await encrypted(bench);
        await assertReplicates(second, first, "confidential");
        const sent = Buffer.concat(taps.flatMap(({ chunks }) => chunks));
        assert.ok(sent.length > 0 && !sent.includes("confidential"), "the value can be read");
        await assertOnlyEncrypted(first);
      },
    },
    {
      option: "peerSecretFile",
      effect: "keeps members with different secrets apart, until one of them has both",
      async observe(bench) {
        const { first, second, together } = await planPair(bench);
        const own = writeSecret(bench);
        // Directories side by side have one secret by default.
        const beside = (node: TestNode): Options => ({ ...together, data: `../beside${node.id}` });
        second.launch({ ...beside(second), peerSecretFile: own });
        await launchAll([first], beside(first));
        await eventually("a call is refused for its secret", () =>
          first.process.lines.some((line) => line.includes(OTHER_SECRET)),
        );
        assert.equal((await statusOf(first)).leaderId, null);

        await second.stop("SIGKILL");
        const secrets = [together.peerSecretFile, own].map((file) => readFileSync(file, "utf8"));
        writeFileSync(own, secrets.join("\n"));
        await launchAll([second], { ...beside(second), peerSecretFile: own });
        await assertReplicates(first, second, "with both secrets");
      },
    },
    {
      option: "absentFounders",
      effect: "lets two of three first members begin, with all features",
      async observe(bench) {
        const { first, second, together } = await planPair(bench);
        const cluster = `${together.cluster},${memberOf(await bench.node(3))}`;
        await launchAll([first, second], { ...together, cluster, absentFounders: 3 });
        await assertReplicates(first, second, "without the third");
        await eventually("a lease is granted", async () => {
          const call = { body: '{"ttl":"1m"}' };
          return (await tryHttp(first.doors.http, "POST /v1/leases", call)) === "ok";
        });
      },
    },
    {
      option: "join",
      effect: "makes a node the member that a cluster has added",
      async observe(bench) {
        const peerSecretFile = writeSecret(bench);
        const first = await bench.single({ peerSecretFile });
        const second = await bench.node(2);
        const own = await founderLine(first, second);
        await first.stop("SIGKILL");
        await first.start({ join: own, peerSecretFile });
        const join = await addMember(first, second);
        await launchAll([second], { join, peerSecretFile });
        await assertReplicates(second, first, "from the new member");
      },
    },
    {
      option: "token",
      effect: "names the cluster, whose data a node of another name refuses",
      async observe(bench) {
        const node = await bench.single({ token: "ours" });
        await assertReplicates(node, node, "of our cluster");
        await node.stop("SIGKILL");
        assert.match(await node.outcomeOf({ token: "theirs" }), /"event":"not-started".*cluster/u);
      },
    },
    {
      option: "discover",
      whenIgnored: { advertise: undefined },
      effect: "makes a node wait for the founding of a cluster, and a later node join that cluster",
      async observe(bench) {
        const { first } = await discovering(bench);
        assert.deepEqual((await statusOf(first)).members, [], "the node has founded a cluster");
        await assertReplicates(await discovered(bench), first, "from the later node");
        // The node has replaced its state, and each port must serve the new one.
        assertEach(await writeEachWay(first.doors), OK);
        await eventually("the Sentinel knows the cluster", async () => {
          const reply = await redis(first.doors.sentinel, ["SENTINEL", "sentinels", "mymaster"]);
          return reply.includes("$ip");
        });
      },
    },
    {
      option: "advertise",
      effect: "is where other members call the node, and where they send clients",
      async observe(bench) {
        const { first, tap } = await discovering(bench);
        const second = await discovered(bench);
        await assertReplicates(second, first, "through the tap");
        assert.ok(tap.chunks.length > 0, "no member has called the advertised address");
        assert.match((await http(second.doors.http, "GET /v1/members")).body, /first\.example/u);
      },
    },
  ],
};

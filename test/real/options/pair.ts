/** Clusters of two nodes, the cheapest ones in which members need each other. */
import assert from "node:assert/strict";
import * as z from "zod";
import { statusResponseSchema } from "../../../clients/contract.ts";
import { formatHostPort } from "../../../server/platform/address.ts";
import { PATIENCE_MS, until } from "../support/cluster-process.ts";
import type { Bench, Options, TestNode } from "./bench.ts";
import { http, tryHttp } from "./doors.ts";
import { writeSecret } from "./secrets.ts";
import { type Tap, tapPeerPort } from "./tap.ts";

export interface Pair {
  readonly first: TestNode;
  readonly second: TestNode;
  /** One for each node, in the order of their ids. */
  readonly taps: readonly Tap[];
  /** The options that make a cluster of the two. */
  readonly together: { readonly cluster: string; readonly peerSecretFile: string };
}

/** Returns a member as `--cluster` lists it. */
export function memberOf(node: TestNode, peer = formatHostPort(node.peer)): string {
  return `${node.id}=${peer}/${formatHostPort(node.doors.http)}`;
}

/** The nodes are not started yet. */
export async function planPair(bench: Bench): Promise<Pair> {
  const first = await bench.node(1);
  const second = await bench.node(2);
  const taps = [await tapPeerPort(bench, first), await tapPeerPort(bench, second)];
  const cluster = [first, second].map((node, at) => memberOf(node, taps[at]?.address)).join();
  const together = { cluster, peerSecretFile: writeSecret(bench) };
  return { first, second, taps, together };
}

export async function startPair(
  bench: Bench,
  optionsOf: (id: number) => Options = () => ({}),
): Promise<Pair> {
  const pair = await planPair(bench);
  const { first, second, together } = pair;
  await Promise.all(
    [first, second].map((node) => node.start({ ...together, ...optionsOf(node.id) })),
  );
  return pair;
}

function askToAdd(member: TestNode, { id, peer, doors }: TestNode) {
  const addresses = {
    peerAddress: formatHostPort(peer),
    clientAddress: formatHostPort(doors.http),
  };
  const body = JSON.stringify({ id, ...addresses });
  return http(member.doors.http, "POST /v1/members", { body });
}

/** Resolves with the `--join` that a lone founder names when it refuses to add `other`. */
export async function founderLine(founder: TestNode, other: TestNode): Promise<string> {
  const { status, body } = await askToAdd(founder, other);
  assert.equal(status, 409, body);
  return /raft-kv join ([^`]+)/u.exec(body)?.[1] ?? assert.fail(body);
}

/** Adds a node that does not run yet to the cluster of `member`. Resolves with its `--join`. */
export async function addMember(member: TestNode, other: TestNode): Promise<string> {
  const added = await askToAdd(member, other);
  return z.object({ join: z.string() }).parse(JSON.parse(added.body)).join;
}

export async function statusOf(node: TestNode) {
  return statusResponseSchema.parse(
    JSON.parse((await http(node.doors.http, "GET /v1/status")).body),
  );
}

/** A write comes first, because a node that was frozen may name a leader that is gone. */
export function rolesIn({ first, second }: Pair) {
  return until({ what: "both nodes know the leader", limitMs: PATIENCE_MS }, async () => {
    if ((await tryHttp(first.doors.http, "PUT /v1/kv/a", { body: "x" })) !== "ok") return undefined;
    const { leaderId } = await statusOf(first);
    if (leaderId === null || leaderId !== (await statusOf(second)).leaderId) return undefined;
    return leaderId === first.id
      ? { leader: first, follower: second }
      : { leader: second, follower: first };
  });
}

export async function assertOnlyEncrypted({ peer }: TestNode): Promise<void> {
  const { status } = await http({ host: peer.host, port: peer.port }, "GET /raft/challenge");
  assert.equal(status, 426, "the peer port answers a caller without encryption");
}

/** Suspends a node while `use` runs. The connections of the node stay open. */
export async function whileFrozen<Result>(
  node: TestNode,
  use: () => Promise<Result>,
): Promise<Result> {
  node.process.signal("SIGSTOP");
  try {
    return await use();
  } finally {
    node.process.signal("SIGCONT");
  }
}

/**
 * SECURITY.md has a table of what each caller may do at each port. This test tries every
 * combination on a running cluster, and compares the results with the table.
 *
 * At the peer port, all callers use the production transport with the information that they have.
 * Node 3 is stopped, and callers that claim to be a member use its id.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { type Member, SeededRandom } from "../../../raft/index.ts";
import { encodePut, FEATURE_LEVEL_MAX } from "../../../server/kv/index.ts";
import { SystemClock } from "../../../server/platform/clock.ts";
import {
  HttpNetwork,
  type PeerMessage,
  PeerTransport,
} from "../../../server/replica/peer/index.ts";
import { Hop } from "../../../server/replica/peer/testing/hop.ts";
import { MemorySnapshotStore } from "../../../server/replica/peer/testing/memory-snapshots.ts";
import type { Headers, WireConnection } from "../../../server/replica/peer/wire.ts";
import { findIdentity, type Identity, NodeFileSystem } from "../../../storage/index.ts";
import {
  type Cluster,
  type ClusterNode,
  PATIENCE_MS,
  ROOT,
  STEADY_LEADER,
  withCluster,
} from "../support/cluster-process.ts";

/** An action that has not succeeded after this time counts as refused. */
const SILENCE_MS = 3_000;
const AGAIN_MS = 50;
const DEEDS = ["read", "write", "vote", "be called"] as const;
type Deeds = Record<(typeof DEEDS)[number], boolean>;

interface Caller {
  readonly id: number;
  readonly secret: string;
  readonly configurationIndex: number;
  /** Replaces the headers of a member by those that the caller really sends to `port`. */
  readonly headers: (headers: Headers, port: number) => Headers;
  /** The port at which the caller claims to be reachable. */
  readonly port: number;
}

/** The leader, with the information that an insider has about the cluster. */
interface Target {
  readonly member: Member;
  readonly term: number;
  /** The identity of node 3. */
  readonly identity: Identity;
}

class DisguisedNetwork extends HttpNetwork {
  readonly #headers: Caller["headers"];

  constructor(clock: SystemClock, headers: Caller["headers"]) {
    super(clock, { encryption: "off", secrets: [] });
    this.#headers = headers;
  }

  override connect(...call: Parameters<HttpNetwork["connect"]>): WireConnection {
    const [address] = call;
    const connection = super.connect(...call);
    assert.ok(connection !== undefined);
    const port = Number(address.split(":")[1]);
    return {
      request: (sent, events) =>
        connection.request({ ...sent, headers: this.#headers(sent.headers, port) }, events),
      close: () => connection.close(),
    };
  }
}

/**
 * Tries everything that a member does with the leader, until no further result is possible.
 * `allowed` is the caller's row: what the caller may do can take long on a busy machine.
 */
async function tryPeerPort(
  caller: Caller,
  target: Target,
  allowed: readonly string[] = [],
): Promise<Deeds> {
  const [listenPort = 0] = await freePorts(1);
  const hop = await Hop.to(listenPort, caller.port);
  const done: Deeds = { read: false, write: false, vote: false, "be called": false };
  const transport = transportOf(caller, target, listenPort, (message) => {
    if (message.kind === "repair-answer") done.read ||= message.entries.length > 0;
    else if (message.kind === "forward-results") {
      done.write ||= message.results.some(({ outcome }) => outcome.kind === "applied");
    } else if (message.kind === "raft") {
      const { message: said } = message.envelope;
      done.vote ||= said.kind === "request-vote-response" && said.granted;
    }
  });
  await new Promise<void>((resolve, reject) => {
    transport.listen((error) => (error === undefined ? resolve() : reject(error)));
  });
  transport.setMembers([target.member]);
  const limitMs = (): number =>
    DEEDS.some((deed, at) => allowed[at] === "yes" && !done[deed]) ? PATIENCE_MS : SILENCE_MS;
  for (let atMs = 0; atMs < limitMs() && Object.values(done).includes(false); atMs += AGAIN_MS) {
    tryAll(transport, caller.id, target, atMs + 1);
    await pause(AGAIN_MS);
    done["be called"] = hop.calls > 0;
  }
  await new Promise<void>((resolve) => transport.close(resolve));
  await hop.close();
  return done;
}

function transportOf(
  { id, secret, configurationIndex, headers, port }: Caller,
  { identity: { clusterId, incarnation }, term }: Target,
  listenPort: number,
  message: (message: PeerMessage) => void,
): PeerTransport {
  const clock = new SystemClock();
  const ignore = (): void => undefined;
  const peerAddress = `127.0.0.1:${port}`;
  const featureLevel = FEATURE_LEVEL_MAX;
  return new PeerTransport({
    self: { id, incarnation, clusterId, peerAddress, featureLevel, secrets: [secret] },
    network: new DisguisedNetwork(clock, headers),
    listenAddress: `127.0.0.1:${listenPort}`,
    clock,
    random: new SeededRandom(id),
    snapshots: new MemorySnapshotStore(),
    membership: () => "member",
    isFresh: () => false,
    configurationIndex: () => configurationIndex,
    term: () => term,
    notice: ignore,
    events: {
      message,
      snapshotReceived: ignore,
      snapshotSent: ignore,
      peerUp: ignore,
      refusedBy: ignore,
      claimed: ignore,
      peerDown: ignore,
    },
    heartbeatMs: 50,
  });
}

function tryAll(transport: PeerTransport, from: number, target: Target, sequence: number): void {
  const { member, term } = target;
  const ids = { from, to: member.id };
  const entries = { first: 1, last: 1, wantsSnapshot: false };
  transport.tell({ kind: "repair-request", ...ids, ...entries });
  const command = encodePut({ key: `by ${from}`, value: Buffer.from("x"), type: "text" });
  const origin = { leaderTerm: term, originIncarnation: 1, sequence, fence: 0 };
  // Each attempt has a new id, because the leader fences off the writes whose answers may be lost.
  transport.forward({ kind: "forward", ...ids, ...origin, requests: [{ id: sequence, command }] });
  // A pre-vote changes nothing, and nodes answer one for a transfer even while there is a leader.
  const message = { kind: "request-vote", phase: "pre-vote", transfer: true } as const;
  const log = { lastLogIndex: 1_000_000, lastLogTerm: term + 1 };
  const envelope = { group: 0, ...ids, term: term + 1, isRecovering: false };
  transport.send([{ ...envelope, message: { ...message, ...log } }]);
}

interface HttpAnswer {
  readonly status: number;
  readonly isReadableElsewhere: boolean;
}

function http(url: string, method: string, headers: Headers, body = ""): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    const call = request(url, { method, headers }, (answer) => {
      answer.resume();
      const isReadableElsewhere = answer.headers["access-control-allow-origin"] !== undefined;
      answer.on("end", () => resolve({ status: answer.statusCode ?? 0, isReadableElsewhere }));
    });
    call.on("error", reject);
    call.end(method === "PUT" ? "x" : body);
  });
}

/**
 * A web page sends requests with its own host name, which resolves to the node, or across origins.
 */
async function tryClientPort(address: string, isPage: boolean): Promise<Deeds> {
  const url = `http://${address}`;
  const host = `page.example:${address.split(":")[1]}`;
  const rebound: Headers = isPage ? { host } : {};
  const foreign: Headers = isPage ? { origin: "http://page.example" } : {};
  const put = `${url}/v1/kv/by-http`;
  const written = [await http(put, "PUT", rebound), await http(put, "PUT", foreign)];
  const read = [await http(`${url}/v1/kv`, "GET", rebound)];
  const crossing = await http(`${url}/v1/kv`, "GET", foreign);
  if (!isPage || crossing.isReadableElsewhere) read.push(crossing);
  const challenge = await http(`${url}/raft/challenge`, "GET", rebound);
  const messages = await http(`${url}/raft/messages`, "POST", rebound);
  return {
    read: read.some(({ status }) => status === 200),
    write: written.some(({ status }) => status === 200),
    vote: messages.status < 400,
    "be called": challenge.status < 400,
  };
}

/** The page's requests to the ports for etcd and Redis would each write a key. */
async function assertPageIsRefused({ etcd, redis, client }: ClusterNode): Promise<void> {
  const origin = "http://page.example";
  const put = JSON.stringify({ key: btoa("by-page") });
  for (const headers of [{ origin }, { origin, host: "page.example" }]) {
    assert.equal((await http(`http://${etcd}/v3/kv/put`, "POST", headers, put)).status, 403);
    const command = http(`http://${redis}/`, "POST", headers, "\r\nSET by-page x\r\n");
    await assert.rejects(command, { code: "ECONNRESET" });
  }
  assert.equal((await http(`http://${client}/v1/kv/by-page`, "GET", {})).status, 404);
}

async function callersOf(cluster: Cluster): Promise<ReadonlyMap<string, Caller>> {
  const secret = readFileSync(cluster.peerSecretFile, "utf8").trim();
  const ports = await freePorts(5);
  const [pagePort = 0, strangerPort = 0, neighbourPort = 0, formerPort = 0, guestPort = 0] = ports;
  const port = Number(cluster.node(3).peerListen.split(":")[1]);
  const headers: Caller["headers"] = (all) => all;
  const member: Caller = { id: 3, secret, configurationIndex: 0, headers, port };
  return new Map<string, Caller>([
    // The page may even know the secret, because the browser adds its headers and cannot send those
    // of a member.
    ["a web page in somebody's browser", { ...member, port: pagePort, headers: asPage }],
    ["a stranger who reaches the port", { ...member, port: strangerPort, headers: unproven }],
    ["a neighbour with a wrong secret", { ...member, port: neighbourPort, secret: "a guess" }],
    ["a former member", { ...member, id: 8, port: formerPort }],
    ["a guest", { ...member, id: 9, port: guestPort, configurationIndex: 1_000_000 }],
    ["a member", member],
  ]);
}

function asPage(headers: Headers, port: number): Headers {
  const names = Object.keys(headers).filter((name) => !name.startsWith("sec-"));
  const sent = Object.fromEntries(names.map((name) => [name, headers[name] ?? ""]));
  return { ...sent, host: `page.example:${port}` };
}

function unproven(headers: Headers): Headers {
  return { ...headers, "x-raft-proof": "" };
}

/**
 * Returns the rows of the table: the name of a caller, with `yes` or `no` for each action at each
 * port.
 */
function documented(): Readonly<Record<string, readonly string[]>> {
  const text = readFileSync(join(ROOT, "SECURITY.md"), "utf8");
  const rows = (text.match(/^\| an? .*$/gmu) ?? []).map((row) => {
    const [name = "", ...cells] = row.split("|").slice(1, -1);
    return [name.trim(), cells.map((cell) => cell.trim())] as const;
  });
  return Object.fromEntries(rows);
}

test("each port lets everybody do what SECURITY.md says, and no more", async () => {
  await withCluster({ nodes: 3, etcd: true, flags: STEADY_LEADER }, async (cluster) => {
    await cluster.end(3, "SIGKILL");
    const { nodeId, term } = await cluster.settled();
    const leader = cluster.node(nodeId);
    const addresses = { peerAddress: leader.peer, clientAddress: leader.client };
    const identity = findIdentity(new NodeFileSystem(), cluster.node(3).directory);
    assert.ok(identity !== undefined);
    const member: Member = { id: leader.id, incarnation: 0, role: "voter", ...addresses };
    const tried = [...(await callersOf(cluster))].map(async ([name, caller]) => {
      const atPeers = await tryPeerPort(caller, { member, term, identity }, documented()[name]);
      const atClients = await tryClientPort(leader.client, caller.headers === asPage);
      const cells = [atPeers, atClients].flatMap((deeds) =>
        DEEDS.map((deed) => (deeds[deed] ? "yes" : "no")),
      );
      return [name, cells] as const;
    });
    assert.deepEqual(Object.fromEntries(await Promise.all(tried)), documented());
    await assertPageIsRefused(leader);
  });
});

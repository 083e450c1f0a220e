/**
 * SENTINEL and ROLE: how clients find the node to talk to when theirs is gone. The Sentinel port
 * (sentinel/) gives these answers with its own view.
 *
 * Every node takes every command, so a Redis port names itself, as long as it hears a leader. A
 * client with the addresses of all nodes as its Sentinels goes on at the next one.
 *
 * Redisson instead polls a random Sentinel every second, and would move all its connections each
 * time. So a connection that polls is told the leader, on which all nodes agree.
 */
import type { ByteString } from "../../../kv/index.ts";
import type { HostPort } from "../../../platform/address.ts";
import type { Gateway } from "../../gateway.ts";
import { type Action, fail, now } from "../action.ts";
import type { OtherNodes } from "../channels/other-nodes.ts";
import type { ClientInfo, Sentinel, Session } from "../connection/session.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";
import { runIdOf } from "./info.ts";

/** The master's name in the examples of Sentinel. A Redis port answers any other name, too. */
export const MASTER_NAME = "mymaster";
export const NO_LEADER_TEXT = "CLUSTERDOWN this node has no leader: use another one";
export const NO_LEADER = fail(NO_LEADER_TEXT);
const STUCK = fail("CLUSTERDOWN this node does not keep up with the others: use another one");
/** The fields that a master and a Sentinel share. */
const LINK = {
  "link-pending-commands": 0,
  "link-refcount": 1,
  "last-ping-sent": 0,
  "last-ok-ping-reply": 0,
  "last-ping-reply": 0,
} as const;
/** Other libraries ask for the Sentinels once on a connection. */
const POLLS_MIN = 2;

interface Shown extends HostPort {
  readonly runId: string;
  readonly isDown: boolean;
}

/** What a port tells one client. */
export interface SentinelView {
  /** The reply of a port that can name no master. */
  readonly refusal: Action | undefined;
  readonly epoch: number;
  readonly downAfterMs: number;
  readonly master: Shown;
  /** The other ones. */
  readonly sentinels: readonly Shown[];
}

export function sentinelsOf(gateway: Gateway, { ports }: OtherNodes): readonly Sentinel[] {
  const { clusterId } = gateway.status();
  return ports.map((port) => ({
    ...port,
    runId: runIdOf({ clusterId, nodeId: port.id }),
    isLeader: port.id === gateway.leader()?.id,
  }));
}

export function reachedAddress({ localAddress }: ClientInfo): HostPort {
  const end = localAddress.lastIndexOf(":");
  const host = localAddress.slice(0, end).replace(/^::ffff:(?=[\d.]+$)/u, "");
  return { host, port: Number(localAddress.slice(end + 1)) };
}

function viewOfRedisPort({ client, node }: Session): SentinelView {
  const { hasLeader, runId } = node;
  const others = node.sentinels?.() ?? [];
  const isPolling = (client.sentinelPolls ?? 0) >= POLLS_MIN;
  const leader = others.find(({ isLeader, isConnected }) => isPolling && isLeader && isConnected);
  const reached = reachedAddress(client);
  const master = leader ?? { ...(node.advertised?.(reached) ?? reached), runId };
  const ownRefusal = leader === undefined && node.isStuck?.() === true ? STUCK : undefined;
  const refusal = hasLeader ? ownRefusal : NO_LEADER;
  return {
    refusal,
    epoch: 0,
    downAfterMs: 30_000,
    master: { ...master, isDown: refusal !== undefined },
    sentinels: others.map((other) => ({ ...other, isDown: !other.isConnected })),
  };
}

function describe(name: ByteString, view: SentinelView, reply: Reply): void {
  const { host, port, runId, isDown } = view.master;
  answerFields(reply, {
    name,
    ip: host,
    port,
    runid: runId,
    flags: isDown ? "master,s_down" : "master",
    ...LINK,
    "down-after-milliseconds": view.downAfterMs,
    "info-refresh": 0,
    "role-reported": "master",
    "role-reported-time": 0,
    "config-epoch": view.epoch,
    "num-slaves": 0,
    "num-other-sentinels": view.sentinels.length,
    quorum: 1,
    "failover-timeout": 180_000,
    "parallel-syncs": 1,
  });
}

function listSentinels({ sentinels, downAfterMs }: SentinelView, reply: Reply): void {
  reply.list(sentinels.length);
  for (const { runId, host, port, isDown } of sentinels) {
    answerFields(reply, {
      name: runId,
      ip: host,
      port,
      runid: runId,
      flags: isDown ? "s_down,sentinel,disconnected" : "sentinel",
      ...LINK,
      "down-after-milliseconds": downAfterMs,
      "last-hello-message": 0,
      "voted-leader": "?",
      "voted-leader-epoch": 0,
    });
  }
}

function answerFields(reply: Reply, values: Readonly<Record<string, string | number>>): void {
  const fields = Object.entries(values);
  reply.map(fields.length);
  for (const [field, value] of fields) {
    reply.bulk(field);
    reply.bulk(String(value));
  }
}

export function answerAsSentinel(
  [what = "", name]: readonly ByteString[],
  { node }: Session,
  view: SentinelView,
): Action {
  const asked = what.toUpperCase();
  if (asked === "MASTERS") {
    return now((reply) => {
      reply.list(1);
      describe(MASTER_NAME, view, reply);
    });
  }
  if (asked === "MYID") return now((reply) => reply.bulk(node.runId));
  if (name === undefined) {
    return fail(`ERR wrong number of arguments for 'sentinel|${what.toLowerCase()}' command`);
  }
  const { refusal, master } = view;
  switch (asked) {
    case "GET-MASTER-ADDR-BY-NAME":
      return refusal ?? now((reply) => reply.bulks([master.host, `${master.port}`]));
    case "MASTER":
      return now((reply) => describe(name, view, reply));
    case "REPLICAS":
    case "SLAVES":
      return now((reply) => reply.list(0));
    case "SENTINELS":
      return now((reply) => listSentinels(view, reply));
    case "CKQUORUM":
      return refusal ?? now((reply) => reply.ok());
    default:
      return fail(`ERR unknown subcommand '${what.slice(0, 128)}'. Try SENTINEL HELP.`);
  }
}

function sentinel(words: readonly ByteString[], session: Session): Action {
  const { client, node } = session;
  const asked = words[0]?.toUpperCase() ?? "";
  if (asked.includes("MASTER")) node.askedForMaster?.(client);
  if (asked === "SENTINELS") client.sentinelPolls = (client.sentinelPolls ?? 0) + 1;
  return answerAsSentinel(words, session, viewOfRedisPort(session));
}

const server = { group: "server", keys: [0, 0, 0], flags: ["loading", "stale"] } as const;

export const SENTINEL_COMMANDS: Commands = {
  sentinel: {
    ...server,
    arity: -2,
    summary: "Returns the address of this node to clients that use Sentinel.",
    compile: sentinel,
  },
  role: {
    ...server,
    arity: 1,
    summary: "Returns the role of this node; every node accepts writes.",
    compile: () =>
      now((reply) => {
        reply.list(3);
        reply.bulk("master");
        reply.integer(0);
        reply.list(0);
      }),
  },
};

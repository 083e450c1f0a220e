/**
 * SENTINEL and ROLE: how clients find the node to talk to when theirs is gone. Every node takes
 * every command, so each one that is asked names itself, as long as it hears a leader. A client
 * with the addresses of all nodes as its Sentinels goes on at the next one.
 *
 * Redisson instead polls a random Sentinel every second, and would move all its connections each
 * time. So a connection that polls is told the leader, on which all nodes agree.
 */
import type { ByteString } from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { type Action, fail, now } from "../action.ts";
import type { OtherNodes } from "../channels/other-nodes.ts";
import type { Sentinel, Session } from "../connection/session.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";
import { runIdOf } from "./info.ts";

/** The master's name in the examples of Sentinel. Any other name is answered, too. */
const NAME = "mymaster";
const NO_LEADER = fail("CLUSTERDOWN this node has no leader: use another one");
/** The fields that a master and a Sentinel share. */
const LINK = {
  "link-pending-commands": 0,
  "link-refcount": 1,
  "last-ping-sent": 0,
  "last-ok-ping-reply": 0,
  "last-ping-reply": 0,
  "down-after-milliseconds": 30_000,
} as const;
/** Other libraries ask for the Sentinels once on a connection. */
const POLLS_MIN = 2;

export function sentinelsOf(gateway: Gateway, { ports }: OtherNodes): readonly Sentinel[] {
  const { clusterId } = gateway.status();
  return ports.map((port) => ({
    ...port,
    runId: runIdOf({ clusterId, nodeId: port.id }),
    isLeader: port.id === gateway.leader()?.id,
  }));
}

/** Returns the node to name as the master, unless it is this one. */
function otherMasterOf({ client, node }: Session): Sentinel | undefined {
  if ((client.sentinelPolls ?? 0) < POLLS_MIN) return undefined;
  return node.sentinels?.().find(({ isLeader, isConnected }) => isLeader && isConnected);
}

function addressOf(session: Session): readonly [host: string, port: string] {
  const { client, node } = session;
  const other = otherMasterOf(session);
  if (other !== undefined) return [other.host, String(other.port)];
  const end = client.localAddress.lastIndexOf(":");
  const host = client.localAddress.slice(0, end).replace(/^::ffff:(?=[\d.]+$)/u, "");
  const reached = { host, port: Number(client.localAddress.slice(end + 1)) };
  const shown = node.advertised?.(reached) ?? reached;
  return [shown.host, String(shown.port)];
}

function describe(name: ByteString, session: Session, reply: Reply): void {
  const { node } = session;
  const [ip, port] = addressOf(session);
  answerFields(reply, {
    name,
    ip,
    port,
    runid: (otherMasterOf(session) ?? node).runId,
    flags: node.hasLeader ? "master" : "master,s_down",
    ...LINK,
    "info-refresh": 0,
    "role-reported": "master",
    "role-reported-time": 0,
    "config-epoch": 0,
    "num-slaves": 0,
    "num-other-sentinels": node.sentinels?.().length ?? 0,
    quorum: 1,
    "failover-timeout": 180_000,
    "parallel-syncs": 1,
  });
}

function listSentinels({ client, node }: Session, reply: Reply): void {
  const sentinels = node.sentinels?.() ?? [];
  client.sentinelPolls = (client.sentinelPolls ?? 0) + 1;
  reply.list(sentinels.length);
  for (const { runId, host, port, isConnected } of sentinels) {
    answerFields(reply, {
      name: runId,
      ip: host,
      port,
      runid: runId,
      flags: isConnected ? "sentinel" : "s_down,sentinel,disconnected",
      ...LINK,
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

function sentinel([what = "", name]: readonly ByteString[], session: Session): Action {
  const asked = what.toUpperCase();
  if (asked === "MASTERS") {
    return now((reply) => {
      reply.list(1);
      describe(NAME, session, reply);
    });
  }
  if (asked === "MYID") return now((reply) => reply.bulk(session.node.runId));
  if (name === undefined) {
    return fail(`ERR wrong number of arguments for 'sentinel|${what.toLowerCase()}' command`);
  }
  switch (asked) {
    case "GET-MASTER-ADDR-BY-NAME":
      return session.node.hasLeader ? now((reply) => reply.bulks(addressOf(session))) : NO_LEADER;
    case "MASTER":
      return now((reply) => describe(name, session, reply));
    case "REPLICAS":
    case "SLAVES":
      return now((reply) => reply.list(0));
    case "SENTINELS":
      return now((reply) => listSentinels(session, reply));
    case "CKQUORUM":
      return session.node.hasLeader ? now((reply) => reply.ok()) : NO_LEADER;
    default:
      return fail(`ERR unknown subcommand '${what.slice(0, 128)}'. Try SENTINEL HELP.`);
  }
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

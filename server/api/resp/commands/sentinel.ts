/**
 * SENTINEL and ROLE: how clients find the node to talk to when theirs is gone. Every node takes
 * every command, so each one that is asked names itself, as long as it hears a leader. A client
 * with the addresses of all nodes as its Sentinels goes on at the next one.
 */
import type { ByteString } from "../../../kv/index.ts";
import { type Action, fail, now } from "../action.ts";
import type { Session } from "../connection/session.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";

/** The master's name in the examples of Sentinel. Any other name is answered, too. */
const NAME = "mymaster";
const NO_LEADER = fail("CLUSTERDOWN this node has no leader: use another one");

function addressOf({ client, node }: Session): readonly [host: string, port: string] {
  const end = client.localAddress.lastIndexOf(":");
  const host = client.localAddress.slice(0, end).replace(/^::ffff:(?=[\d.]+$)/u, "");
  const reached = { host, port: Number(client.localAddress.slice(end + 1)) };
  const shown = node.advertised?.(reached) ?? reached;
  return [shown.host, String(shown.port)];
}

function describe(name: ByteString, session: Session, reply: Reply): void {
  const { node } = session;
  const [ip, port] = addressOf(session);
  const fields = Object.entries({
    name,
    ip,
    port,
    runid: node.runId,
    flags: node.hasLeader ? "master" : "master,s_down",
    "link-pending-commands": 0,
    "link-refcount": 1,
    "last-ping-sent": 0,
    "last-ok-ping-reply": 0,
    "last-ping-reply": 0,
    "down-after-milliseconds": 30_000,
    "info-refresh": 0,
    "role-reported": "master",
    "role-reported-time": 0,
    "config-epoch": 0,
    "num-slaves": 0,
    "num-other-sentinels": node.replicas,
    quorum: 1,
    "failover-timeout": 180_000,
    "parallel-syncs": 1,
  });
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
    case "SENTINELS":
      // Clients would add the returned sentinels to their own list.
      return now((reply) => reply.list(0));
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

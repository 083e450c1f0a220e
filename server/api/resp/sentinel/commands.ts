/** The commands of the Sentinel port. As in Redis, none of them reads, writes or publishes. */
import type { ByteString } from "../../../kv/index.ts";
import { formatHostPort } from "../../../platform/address.ts";
import { type Action, fail, now } from "../action.ts";
import type { Commands } from "../commands/command.ts";
import { CONNECTION_COMMANDS } from "../commands/connection.ts";
import { sentinelInfoText } from "../commands/info.ts";
import { answerAsSentinel, MASTER_NAME, type SentinelView } from "../commands/sentinel.ts";
import { serverCommands } from "../commands/server.ts";
import { SUBSCRIPTION_COMMANDS } from "../commands/subscriptions.ts";
import type { ClientInfo, Session } from "../connection/session.ts";

const SUBSCRIBING = ["subscribe", "psubscribe", "unsubscribe", "punsubscribe"];
const ABOUT_A_MASTER = /^(?:master|replicas|slaves|sentinels|ckquorum)$/iu;
const NO_SUCH_MASTER = fail("ERR No such master with that name");

const server = { group: "server", keys: [0, 0, 0], flags: ["loading", "stale"] } as const;

export function sentinelPortCommands(
  port: number,
  viewOf: (client: ClientInfo) => SentinelView,
): Commands {
  const subscribing = Object.entries(only(SUBSCRIPTION_COMMANDS, SUBSCRIBING));
  const commands: Commands = {
    ...CONNECTION_COMMANDS,
    ...Object.fromEntries(subscribing.map(([name, all]) => [name, { ...all, isForAll: true }])),
    ...only(
      serverCommands(() => commands),
      ["command"],
    ),
    sentinel: {
      ...server,
      arity: -2,
      summary: "Returns the node that clients should use, and the other Sentinels.",
      compile: (words, session) => sentinel(words, session, viewOf(session.client)),
    },
    role: {
      ...server,
      arity: 1,
      summary: "Returns the role of this port, and the name of its master.",
      compile: () =>
        now((reply) => {
          reply.list(2);
          reply.bulk("sentinel");
          reply.bulks([MASTER_NAME]);
        }),
    },
    info: {
      ...server,
      arity: -1,
      summary: "Returns information about the Sentinel.",
      compile: (sections, { client, node }) => {
        const own = { redis_version: node.version, run_id: node.runId, tcp_port: port };
        const wanted = sections.map((name) => name.toLowerCase());
        const text = sentinelInfoText(own, sectionOf(viewOf(client)), wanted);
        return now((reply) => reply.verbatim(text));
      },
    },
  };
  return commands;
}

function only(commands: Commands, names: readonly string[]): Commands {
  return Object.fromEntries(Object.entries(commands).filter(([name]) => names.includes(name)));
}

/**
 * Events name one master, so a client with another name would never fail over. Without a leader,
 * only an error makes node-redis ask the next Sentinel; the flag `s_down` does not.
 */
function sentinel(words: readonly ByteString[], session: Session, view: SentinelView): Action {
  const [what = "", name = MASTER_NAME] = words;
  if (view.refusal !== undefined) return view.refusal;
  if (name !== MASTER_NAME) {
    if (ABOUT_A_MASTER.test(what)) return NO_SUCH_MASTER;
    if (/^get-master-addr-by-name$/iu.test(what)) return now((reply) => reply.noList());
  }
  return answerAsSentinel(words, session, view);
}

function sectionOf({ master, sentinels }: SentinelView): Readonly<Record<string, string | number>> {
  const status = master.isDown ? "sdown" : "ok";
  const counts = `slaves=0,sentinels=${sentinels.length + 1}`;
  return {
    sentinel_masters: 1,
    sentinel_tilt: 0,
    master0: `name=${MASTER_NAME},status=${status},address=${formatHostPort(master)},${counts}`,
  };
}

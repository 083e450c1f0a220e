/** Commands for the connection itself: authentication, names, the protocol version. */
import type { ByteString } from "../../../kv/index.ts";
import { NO_KEYS } from "../../due/shown.ts";
import { type Action, fail, now, SYNTAX_ERROR, unknownPart } from "../action.ts";
import type { Session } from "../connection/session.ts";
import { safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import { BAD_NAME, client, NAME } from "./client.ts";
import type { Commands } from "./command.ts";

const NO_PASSWORD =
  "ERR AUTH <password> called without any password configured for the default user. " +
  "Are you sure your configuration is correct?";

const WRONG_PASSWORD = "WRONGPASS invalid username-password pair or user is disabled.";
const NO_AUTH_HELLO =
  "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> " +
  "AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol " +
  "version at the same time";

function hello([version, ...options]: readonly ByteString[], session: Session): Action {
  const protocol = version === undefined ? session.reply.protocol : safeInteger(version);
  if (protocol === undefined) {
    return fail("ERR Protocol version is not an integer or out of range");
  }
  if (protocol !== 2 && protocol !== 3) return fail("NOPROTO unsupported protocol version");
  let name: ByteString | undefined;
  let login: readonly ByteString[] | undefined;
  for (let at = 0; at < options.length; at += 1) {
    const option = options[at]?.toUpperCase();
    if (option === "SETNAME" && at + 1 < options.length) {
      at += 1;
      name = options[at];
    } else if (option === "AUTH" && at + 2 < options.length) {
      login = options.slice(at + 1, at + 3);
      at += 2;
    } else return fail(`ERR Syntax error in HELLO option '${options[at]}'`);
  }
  if (name !== undefined && !NAME.test(name)) return BAD_NAME;
  const { account } = session;
  const answer = (reply: Reply): void => {
    if (login !== undefined && !authenticate(login, session, reply)) return;
    if (!account.isKnown) {
      reply.error(NO_AUTH_HELLO);
      return;
    }
    if (name !== undefined) session.client.name = name;
    // HELLO may change the version for its own reply and the following ones.
    reply.protocol = protocol;
    session.reply.protocol = protocol;
    const role = session.client.isAtSentinel
      ? ([["mode", "sentinel"]] as const)
      : ([
          ["mode", "standalone"],
          ["role", "master"],
        ] as const);
    const fields = [
      ["server", "redis"],
      ["version", session.node.version],
      ["proto", protocol],
      ["id", session.client.id],
      ...role,
    ] as const;
    reply.map(fields.length + 1);
    for (const [field, value] of fields) {
      reply.bulk(field);
      if (typeof value === "number") reply.integer(value);
      else reply.bulk(value);
    }
    reply.bulk("modules");
    reply.list(0);
  };
  return introduction(login, session, answer);
}

/**
 * Another node may have created the token just now, so this node checks an unknown one again once
 * it is up to date.
 */
function introduction(
  login: readonly ByteString[] | undefined,
  { account }: Session,
  answer: (reply: Reply) => void,
): Action {
  const token = login?.at(-1);
  const refusal = token === undefined ? undefined : account.refusalOfGuess(token);
  if (refusal !== undefined) return refusal;
  if (token === undefined || !account.mayBeNew(token)) return { kind: "now", isLast: true, answer };
  return {
    kind: "long",
    shows: NO_KEYS,
    start: ({ newReply }, done) => {
      const reply = newReply();
      answer(reply);
      done([reply.take()].values());
    },
  };
}

/** Parses `password`, or `user password`. Returns a reply only for an error. */
function authenticate(login: readonly ByteString[], { account }: Session, reply: Reply): boolean {
  const [user, password = ""] = login.length > 1 ? login : [undefined, login[0]];
  if (account.authenticate(password, user)) return true;
  const isOpen = account.needsNoPassword && user === undefined;
  reply.error(isOpen ? NO_PASSWORD : WRONG_PASSWORD);
  return false;
}

function acl([what = ""]: readonly ByteString[], { account }: Session): Action {
  if (what.toUpperCase() === "WHOAMI") return now((reply) => reply.bulk(account.name));
  return unknownPart("ACL", what);
}

const connection = {
  group: "connection",
  keys: [0, 0, 0],
  flags: ["noscript", "loading", "stale", "fast"],
} as const;

export const CONNECTION_COMMANDS: Commands = {
  ping: {
    ...connection,
    arity: -1,
    summary: "Answers, to show that the node is up.",
    compile: ([text, ...rest], session) => {
      if (rest.length > 0) return fail("ERR wrong number of arguments for 'ping' command");
      return now((reply) => {
        // In RESP2, a connection with subscriptions only receives lists.
        if (reply.protocol === 2 && session.subscriptions.size > 0) {
          reply.bulks(["pong", text ?? ""]);
        } else if (text === undefined) reply.simple("PONG");
        else reply.bulk(text);
      });
    },
  },
  echo: {
    ...connection,
    arity: 2,
    summary: "Returns its argument.",
    compile: ([text = ""]) => now((reply) => reply.bulk(text)),
  },
  hello: {
    ...connection,
    arity: -1,
    summary: "Selects the version of the protocol: 2 or 3.",
    compile: hello,
  },
  auth: {
    ...connection,
    arity: -2,
    summary: "Authenticates the connection with a token.",
    compile: (login, session) =>
      login.length > 2
        ? SYNTAX_ERROR
        : introduction(login, session, (reply) => {
            if (authenticate(login, session, reply)) reply.ok();
          }),
  },
  acl: {
    ...connection,
    arity: -2,
    summary: "WHOAMI: the name of the token that this connection has.",
    compile: acl,
  },
  client: {
    ...connection,
    arity: -2,
    summary: "Names this connection, tracks its keys, and lists all connections.",
    compile: client,
  },
  readonly: {
    ...connection,
    arity: 1,
    summary: "Is refused, as by a Redis without a cluster.",
    compile: () => fail("ERR This instance has cluster support disabled"),
  },
  quit: {
    ...connection,
    arity: -1,
    summary: "Ends the connection.",
    compile: (_words, session) => ({
      kind: "now",
      isLast: true,
      answer: (reply) => {
        reply.ok();
        session.quit();
      },
    }),
  },
  reset: {
    ...connection,
    arity: 1,
    summary: "Resets the connection to its initial state.",
    compile: (_words, session) => ({
      kind: "now",
      isLast: true,
      answer: (reply) => {
        session.reset();
        reply.simple("RESET");
      },
    }),
  },
};

/** Commands for the connection itself: authentication, names, the protocol version. */
import type { ByteString } from "../../../kv/index.ts";
import { type Action, fail, now, SYNTAX_ERROR, unknownPart } from "../action.ts";
import { safeInteger } from "../numbers.ts";
import type { Reply } from "../reply.ts";
import type { ClientInfo, Session } from "../session.ts";
import type { Commands } from "./command.ts";

const NAME = /^[!-~]*$/u;
const BAD_NAME = fail("ERR Client names cannot contain spaces, newlines or special characters.");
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
    reply.map(7);
    const fields = [
      ["server", "redis"],
      ["version", session.node.version],
      ["proto", protocol],
      ["id", session.client.id],
      ["mode", "standalone"],
      ["role", "master"],
    ] as const;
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

function describe(client: ClientInfo, nowMs: number): string {
  const age = Math.floor((nowMs - client.sinceMs) / 1_000);
  const { id, address, localAddress, name, library, libraryVersion, database = 0 } = client;
  return (
    `id=${id} addr=${address} laddr=${localAddress} name=${name} age=${age} db=${database} ` +
    `lib-name=${library} lib-ver=${libraryVersion}`
  );
}

function setInfo([field, value = ""]: readonly ByteString[], { client }: Session): Action {
  if (!NAME.test(value)) return BAD_NAME;
  const name = field?.toUpperCase();
  if (name === "LIB-NAME") client.library = value;
  else if (name === "LIB-VER") client.libraryVersion = value;
  else return fail(`ERR Unrecognized option '${field}'`);
  return OK;
}

const OK = now((reply) => reply.ok());

interface KillFilter {
  readonly matches: (client: ClientInfo) => boolean;
  readonly isSkippingSelf: boolean;
}

const CLIENT_TYPES: ReadonlySet<string> = new Set([
  "normal",
  "master",
  "replica",
  "slave",
  "pubsub",
]);

function killFilterOf(options: readonly ByteString[], nowMs: number): KillFilter | Action {
  const tests: ((client: ClientInfo) => boolean)[] = [];
  let isSkippingSelf = true;
  for (let at = 0; at < options.length; at += 2) {
    const [name, value] = [options[at]?.toUpperCase(), options[at + 1]];
    if (value === undefined) return SYNTAX_ERROR;
    const number = safeInteger(value);
    if (name === "ID") {
      if (number === undefined || number < 1) return fail("ERR client-id should be greater than 0");
      tests.push(({ id }) => id === number);
    } else if (name === "ADDR") tests.push(({ address }) => address === value);
    else if (name === "LADDR") tests.push(({ localAddress }) => localAddress === value);
    else if (name === "MAXAGE" && number !== undefined) {
      tests.push(({ sinceMs }) => nowMs - sinceMs >= number * 1_000);
    } else if (name === "TYPE") {
      const type = value.toLowerCase();
      if (!CLIENT_TYPES.has(type)) return fail(`ERR Unknown client type '${value}'`);
      tests.push(() => type === "normal");
    } else if (name === "SKIPME" && /^(?:yes|no)$/iu.test(value)) {
      isSkippingSelf = value.toLowerCase() === "yes";
    } else return SYNTAX_ERROR;
  }
  return { matches: (client) => tests.every((test) => test(client)), isSkippingSelf };
}

/** Parses a single address, or options, whose reply contains the number of closed connections. */
function kill(options: readonly ByteString[], session: Session): Action {
  if (options.length === 0) return fail("ERR wrong number of arguments for 'client|kill' command");
  const { client: self, node } = session;
  const isByAddress = options.length === 1;
  const filter = isByAddress
    ? killFilterOf(["ADDR", ...options, "SKIPME", "no"], 0)
    : killFilterOf(options, node.clocks.wallTimeMs);
  if ("kind" in filter) return filter;
  return {
    kind: "now",
    isLast: true,
    answer: (reply) => {
      const found = node.clients.filter(
        (each) => filter.matches(each) && !(filter.isSkippingSelf && each.id === self.id),
      );
      if (!isByAddress) reply.integer(found.length);
      else if (found.length === 0) reply.error("ERR No such client");
      else reply.ok();
      for (const { id } of found) {
        if (id === self.id) session.quit();
        else node.kill(id);
      }
    },
  };
}

function setReplies([mode = "", ...rest]: readonly ByteString[], session: Session): Action {
  const name = mode.toLowerCase();
  if (rest.length > 0 || (name !== "on" && name !== "off" && name !== "skip")) return SYNTAX_ERROR;
  return {
    kind: "now",
    isLast: true,
    answer: (reply) => {
      session.setReplies(name);
      if (name === "on") reply.ok();
    },
  };
}

function client([what = "", ...rest]: readonly ByteString[], session: Session): Action {
  const { client: self, node } = session;
  const nowMs = node.clocks.wallTimeMs;
  switch (what.toUpperCase()) {
    case "ID":
      return now((reply) => reply.integer(self.id));
    case "GETNAME":
      return now((reply) => reply.bulkOrNone(self.name === "" ? undefined : self.name));
    case "SETNAME": {
      const [name = ""] = rest;
      if (!NAME.test(name)) return BAD_NAME;
      self.name = name;
      return OK;
    }
    case "SETINFO":
      return setInfo(rest, session);
    case "INFO":
      return now((reply) => reply.verbatim(`${describe(self, nowMs)}\n`));
    case "LIST": {
      const lines = node.clients.map((each) => `${describe(each, nowMs)}\n`);
      return now((reply) => reply.verbatim(lines.join("")));
    }
    case "KILL":
      return kill(rest, session);
    case "REPLY":
      return setReplies(rest, session);
    // These options have no effect, since nothing is evicted here.
    case "NO-EVICT":
    case "NO-TOUCH":
      return OK;
    default:
      return unknownPart("CLIENT", what);
  }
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
    summary: "Names this connection, and lists all.",
    compile: client,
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

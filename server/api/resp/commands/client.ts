/** CLIENT: the settings of one connection, and the list of all connections of this node. */
import type { ByteString } from "../../../kv/index.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import { type Action, fail, now, SYNTAX_ERROR, unknownPart } from "../action.ts";
import type { ClientInfo, Session } from "../connection/session.ts";
import { getRedirect, setCaching, setTracking, trackingInfo } from "../tracking/commands.ts";
import { integer, safeInteger } from "../wire/numbers.ts";

export const NAME = /^[!-~]*$/u;
export const BAD_NAME = fail(
  "ERR Client names cannot contain spaces, newlines or special characters.",
);

/** The other subcommands would show keys, or reach the clients of the Redis port. */
const AT_SENTINEL = /^(?:id|getname|setname|setinfo|info|reply|no-evict|no-touch)$/iu;
const ON_OR_OFF = /^(?:on|off)$/iu;

function describe(client: ClientInfo, nowMs: number): string {
  const age = Math.floor((nowMs - client.sinceMs) / 1_000);
  const { id, address, localAddress, name, library, libraryVersion, database = 0 } = client;
  const watched = client.session?.transaction.watchedCount ?? 0;
  return (
    `id=${id} addr=${address} laddr=${localAddress} name=${name} age=${age} db=${database} ` +
    `watch=${watched} lib-name=${library} lib-ver=${libraryVersion}`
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

interface Filter {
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

function typeOf({ session }: ClientInfo): "normal" | "pubsub" {
  return (session?.subscriptions.size ?? 0) > 0 ? "pubsub" : "normal";
}

function filterOf(options: readonly ByteString[], nowMs: number): Filter | Action {
  const tests: ((client: ClientInfo) => boolean)[] = [];
  let isSkippingSelf = true;
  for (let at = 0; at < options.length; at += 2) {
    const name = options[at]?.toUpperCase();
    const value = options[at + 1];
    if (value === undefined) return SYNTAX_ERROR;
    const number = safeInteger(value);
    if (name === "ID") {
      if (number === undefined || number < 1) return fail("ERR client-id should be greater than 0");
      tests.push(({ id }) => id === number);
    } else if (name === "ADDR") tests.push(({ address }) => address === value);
    else if (name === "LADDR") tests.push(({ localAddress }) => localAddress === value);
    else if (name === "MAXAGE") {
      if (number === undefined) return fail("ERR maxage is not an integer or out of range");
      if (number < 1) return fail("ERR maxage should be greater than 0");
      tests.push(({ sinceMs }) => nowMs - sinceMs >= number * 1_000);
    } else if (name === "TYPE") {
      const type = value.toLowerCase();
      if (!CLIENT_TYPES.has(type)) return fail(`ERR Unknown client type '${value}'`);
      tests.push((client) => typeOf(client) === type);
    } else if (name === "USER") {
      tests.push(({ session }) => bytesOf(session?.account.name ?? "") === value);
    } else if (name === "SKIPME" && /^(?:yes|no)$/iu.test(value)) {
      isSkippingSelf = value.toLowerCase() === "yes";
    } else return SYNTAX_ERROR;
  }
  return { matches: (client) => tests.every((test) => test(client)), isSkippingSelf };
}

function listFilterOf(options: readonly ByteString[]): Pick<Filter, "matches"> | Action {
  const name = options[0]?.toUpperCase();
  if (name === undefined || (name === "TYPE" && options.length === 2)) return filterOf(options, 0);
  if (name !== "ID" || options.length === 1) return SYNTAX_ERROR;
  const ids = new Set(options.slice(1).map(integer));
  if (ids.has(undefined)) return fail("ERR Invalid client ID");
  return { matches: ({ id }) => ids.has(BigInt(id)) };
}

function list(options: readonly ByteString[], { node, account }: Session): Action {
  const filter = listFilterOf(options);
  if ("kind" in filter) return filter;
  return now((reply) => {
    const found = node.clients.filter(
      (each) => filter.matches(each) && account.mayList(each.session?.account),
    );
    reply.verbatim(found.map((each) => `${describe(each, node.clocks.wallTimeMs)}\n`).join(""));
  });
}

/** Parses a single address, or options, whose reply contains the number of closed connections. */
function kill(options: readonly ByteString[], session: Session): Action {
  if (options.length === 0) return fail("ERR wrong number of arguments for 'client|kill' command");
  const { client: self, node } = session;
  const isByAddress = options.length === 1;
  const filter = isByAddress
    ? filterOf(["ADDR", ...options, "SKIPME", "no"], 0)
    : filterOf(options, node.clocks.wallTimeMs);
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

function setNoTouch([word = ""]: readonly ByteString[], { account }: Session): Action {
  if (!ON_OR_OFF.test(word)) return SYNTAX_ERROR;
  return now((reply) => {
    account.touchesKeys = word.toLowerCase() === "off";
    reply.ok();
  });
}

export function client([what = "", ...rest]: readonly ByteString[], session: Session): Action {
  const { client: self, node } = session;
  const nowMs = node.clocks.wallTimeMs;
  if (self.isAtSentinel === true && !AT_SENTINEL.test(what)) {
    // rueidis turns tracking on for every connection. This port has no keys to track.
    return what.toUpperCase() === "TRACKING" ? OK : unknownPart("CLIENT", what);
  }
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
    case "LIST":
      return list(rest, session);
    case "TRACKING":
      return setTracking(rest, session);
    case "CACHING":
      return setCaching(rest, session);
    case "GETREDIR":
      return getRedirect(session);
    case "TRACKINGINFO":
      return trackingInfo(session);
    case "KILL":
      return kill(rest, session);
    case "REPLY":
      return setReplies(rest, session);
    // This option has no effect: any slow client may be shed.
    case "NO-EVICT":
      return ON_OR_OFF.test(rest[0] ?? "") ? OK : SYNTAX_ERROR;
    case "NO-TOUCH":
      return setNoTouch(rest, session);
    default:
      return unknownPart("CLIENT", what);
  }
}

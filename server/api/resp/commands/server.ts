/** Commands for the node, and for the commands themselves. */
import { EVICTION_POLICIES } from "../../../../clients/contract/access-contract.ts";
import { type ByteString, DATABASE_COUNT, nameOf, recordBytes } from "../../../kv/index.ts";
import { SLOW_ENTRIES_MAX } from "../../insight/index.ts";
import { type Action, fail, NOT_AN_INTEGER, now, SYNTAX_ERROR, unknownPart } from "../action.ts";
import { databaseOfSession, type Session } from "../connection/session.ts";
import { matches } from "../keys/glob.ts";
import { integer, safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Command, Commands } from "./command.ts";
import { keysAmong } from "./description.ts";
import { policyName } from "./info.ts";

/** Settings that tools read before they measure or connect. The values are always correct. */
const SETTINGS: Readonly<Record<string, string>> = {
  appendfsync: "always",
  appendonly: "yes",
  databases: String(DATABASE_COUNT),
  maxmemory: "0",
  "maxmemory-policy": "noeviction",
  save: "",
  "slowlog-max-len": String(SLOW_ENTRIES_MAX),
  timeout: "0",
};

function config([what = "", ...rest]: readonly ByteString[], session: Session): Action {
  switch (what.toUpperCase()) {
    case "GET": {
      const maxmemory = String(session.node.stateBytesMax ?? 0);
      const events = { "notify-keyspace-events": session.subscriptions.events.setting };
      const policy = {
        "maxmemory-policy": policyName(session.node.evictionIn?.(databaseOfSession(session))),
      };
      const found = Object.entries({ ...SETTINGS, maxmemory, ...policy, ...events }).filter(
        ([name]) => rest.some((pattern) => matches(pattern.toLowerCase(), name)),
      );
      return now((reply) => {
        reply.map(found.length);
        for (const text of found.flat()) reply.bulk(text);
      });
    }
    case "SET":
      // Subscriptions that name keyspace events get them whatever this says.
      if (rest.length === 2 && rest[0]?.toLowerCase() === "notify-keyspace-events") {
        return now((reply) => {
          session.subscriptions.events.choose(rest[1] ?? "", session.account.limitedName);
          reply.ok();
        });
      }
      return fail(
        evictionAdvice(rest, databaseOfSession(session)) ??
          "ERR settings are given at the start of a node: see raft-kv server --help",
      );
    case "RESETSTAT":
      return now((reply) => reply.ok());
    default:
      return unknownPart("CONFIG", what);
  }
}

/** Returns the error for arguments of CONFIG SET that choose a policy that evicts. */
function evictionAdvice(words: readonly ByteString[], database: number): string | undefined {
  const lower = words.map((word) => word.toLowerCase());
  const wanted = lower.find((_, at) => at % 2 === 1 && lower[at - 1] === "maxmemory-policy");
  const policy = EVICTION_POLICIES.find((known) => wanted?.startsWith(`${known}-`));
  const command = `raft-kv quota '' --db ${database} --max-bytes BYTES --evict ${policy}`;
  return policy && `ERR only a quota evicts, so that other keys are safe: ${command}`;
}

function wait([count, timeout]: readonly ByteString[], { node }: Session): Action {
  if (safeInteger(count) === undefined) return NOT_AN_INTEGER;
  // Every acknowledged write is already on the disks of a majority.
  return refusalOfTimeout(timeout) ?? now((reply) => reply.integer(node.replicas));
}

/** The local disk is that of the leader, which has each write before it is acknowledged. */
function waitForDisks([local, count, timeout]: readonly ByteString[], { node }: Session): Action {
  const locals = integer(local ?? "");
  if (locals === undefined) return NOT_AN_INTEGER;
  if (locals < 0 || locals > 1)
    return fail("ERR value is out of range, value must between 0 and 1");
  if ((integer(count ?? "") ?? -1) < 0) return fail("ERR value is out of range, must be positive");
  const answer = now((reply) => {
    reply.list(2);
    reply.integer(1);
    reply.integer(node.replicas);
  });
  return refusalOfTimeout(timeout) ?? answer;
}

function refusalOfTimeout(word: ByteString | undefined): Action | undefined {
  const timeoutMs = safeInteger(word);
  if (timeoutMs === undefined) return fail("ERR timeout is not an integer or out of range");
  return timeoutMs < 0 ? fail("ERR timeout is negative") : undefined;
}

function describeCommand(name: string, command: Command, reply: Reply): void {
  const [first, last, step] = command.keys;
  reply.list(10);
  reply.bulk(name);
  reply.integer(command.arity);
  reply.set(command.flags.length);
  for (const flag of command.flags) reply.simple(flag);
  for (const place of [first, last, step]) reply.integer(place);
  reply.set(1);
  reply.simple(`@${command.group}`);
  for (let left = 3; left > 0; left -= 1) reply.list(0);
}

function documentCommand(name: string, command: Command, reply: Reply): void {
  reply.bulk(name);
  reply.map(2);
  reply.bulk("summary");
  reply.bulk(command.summary);
  reply.bulk("group");
  reply.bulk(command.group);
}

/** Returns the whole table, which includes these commands. */
export type AllCommands = () => Commands;

function find(all: AllCommands, name: ByteString): Command | undefined {
  const known = name.toLowerCase();
  return Object.hasOwn(all(), known) ? all()[known] : undefined;
}

function describeAll(all: AllCommands, names: readonly string[]): Action {
  return now((reply) => {
    reply.list(names.length);
    for (const name of names) {
      const known = find(all, name);
      if (known === undefined) reply.noList();
      else describeCommand(name.toLowerCase(), known, reply);
    }
  });
}

function documentAll(all: AllCommands, asked: readonly string[]): Action {
  const names = asked.filter((name) => find(all, name) !== undefined);
  return now((reply) => {
    reply.map(names.length);
    for (const name of names) {
      const known = find(all, name);
      if (known !== undefined) documentCommand(name.toLowerCase(), known, reply);
    }
  });
}

function keysAction(all: AllCommands, words: readonly ByteString[]): Action {
  const known = find(all, words[0] ?? "");
  if (known === undefined) return fail("ERR Invalid command specified");
  const keys = keysAmong(words, known);
  return keys.length === 0
    ? fail("ERR The command has no key arguments")
    : now((reply) => reply.bulks(keys));
}

/** The ACL categories whose group or flag has another name. */
const CATEGORIES: Readonly<Record<string, string>> = {
  readonly: "read",
  generic: "keyspace",
  "sorted-set": "sortedset",
  transactions: "transaction",
};

function isInCategory({ group, flags }: Command, category: string): boolean {
  if (category === "slow") return !flags.includes("fast");
  return [group, ...flags].some((name) => (CATEGORIES[name] ?? name) === category);
}

function listSome(all: AllCommands, words: readonly ByteString[]): Action {
  const [keyword, by = "", value = ""] = words.map((word) => word.toLowerCase());
  const isFilter = keyword === "filterby" && ["pattern", "aclcat", "module"].includes(by);
  if (!isFilter || words.length !== 3) return SYNTAX_ERROR;
  const found = Object.entries(all()).filter(([name, known]) =>
    by === "aclcat" ? isInCategory(known, value) : by === "pattern" && matches(value, name),
  );
  return now((reply) => reply.bulks(found.map(([name]) => name)));
}

function command(all: AllCommands, [what, ...rest]: readonly ByteString[]): Action {
  const names = Object.keys(all());
  const asked = rest.length === 0 ? names : rest;
  if (what === undefined) return describeAll(all, names);
  switch (what.toUpperCase()) {
    case "INFO":
      return describeAll(all, asked);
    case "COUNT":
      return now((reply) => reply.integer(names.length));
    case "LIST":
      return rest.length === 0 ? now((reply) => reply.bulks(names)) : listSome(all, rest);
    case "DOCS":
      return documentAll(all, asked);
    case "GETKEYS":
      return keysAction(all, rest);
    default:
      return unknownPart("COMMAND", what);
  }
}

function memory([what = "", key = "", ...options]: readonly ByteString[]): Action {
  if (what.toUpperCase() !== "USAGE") {
    return unknownPart("MEMORY", what);
  }
  if (options.length > 0 && (options.length !== 2 || options[0]?.toUpperCase() !== "SAMPLES")) {
    return SYNTAX_ERROR;
  }
  if (integer(options[1] ?? "0") === undefined) return NOT_AN_INTEGER;
  return {
    kind: "read",
    keys: [key],
    collections: "shown",
    parts: ["length"],
    answer: ([record], reply) => {
      if (record === undefined) reply.none();
      else
        reply.integer(
          record.collection?.bytes ?? recordBytes(nameOf(key).length, record.wholeLength ?? 0),
        );
    },
  };
}

const server = { group: "server", keys: [0, 0, 0], flags: ["loading", "stale"] } as const;

const WAIT_COMMANDS: Commands = {
  wait: {
    ...server,
    group: "generic",
    arity: 3,
    summary: "Returns how many other nodes have all writes of this connection.",
    compile: wait,
  },
  waitaof: {
    ...server,
    group: "generic",
    flags: ["noscript", "loading", "stale"],
    arity: 4,
    summary: "Returns 1 for the leader's disk, and how many other disks have all writes.",
    compile: waitForDisks,
  },
};

export function serverCommands(all: AllCommands): Commands {
  return {
    command: {
      ...server,
      arity: -1,
      summary: "Lists the commands and their arguments.",
      compile: (words) => command(all, words),
    },
    config: {
      ...server,
      arity: -2,
      summary: "Returns the settings that tools ask for.",
      compile: config,
    },
    info: {
      ...server,
      arity: -1,
      summary: "Returns information about the node.",
      compile: (sections, session) =>
        now((reply) =>
          reply.verbatim(
            session.node.info(
              sections.map((name) => name.toLowerCase()),
              // A script has no account, and its INFO has no databases.
              (database) => session.account.uses(database),
              databaseOfSession(session),
            ),
          ),
        ),
    },
    memory: {
      ...server,
      flags: ["readonly"],
      keys: [2, 2, 1],
      arity: -3,
      summary: "Returns the size of a key and its value.",
      compile: memory,
    },
    module: {
      ...server,
      arity: -2,
      summary: "LIST: there are no modules.",
      compile: ([what = ""]) =>
        what.toUpperCase() === "LIST" ? now((reply) => reply.list(0)) : unknownPart("MODULE", what),
    },
    time: {
      ...server,
      arity: 1,
      summary: "Returns the clock of this node in seconds and microseconds.",
      compile: (_words, { node }) =>
        now((reply) => {
          const ms = node.clocks.wallTimeMs;
          reply.bulks([String(Math.floor(ms / 1_000)), String((ms % 1_000) * 1_000)]);
        }),
    },
    ...WAIT_COMMANDS,
  };
}

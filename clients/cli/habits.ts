/**
 * Commands and options of etcd, Consul and Redis, with the equivalent ones of raft-kv. Error
 * messages suggest them; they are never executed.
 */

import { shellWord } from "../contract.ts";
import { nearest } from "../encoding/nearest.ts";
import {
  COMMANDS,
  COMMON_OPTIONS,
  type CommandName,
  isClientCommand,
  namesOf,
} from "./commands.ts";

const ADD = `txn '{"then":[{"op":"add","key":"KEY","by":1}]}'`;

const TOKENS_ON = "settings tokens=on, after `raft-kv token create NAME --admin`";
const LEASE = "put KEY VALUE --ttl 30s; for one lease on several keys: POST /v1/leases";
const NOT_NEEDED = "settings history=5m; older versions are removed without a command";
const RIGHTS = "role NAME --allow read,write:PREFIX";

/** For commands whose meaning depends on the words after their name. */
const PHRASE_HABITS: Readonly<Record<string, string>> = {
  "snapshot save": "backup FILE",
  "snapshot restore": "server --restore FILE",
  "snapshot status": "verify FILE",
  "snapshot inspect": "verify FILE",
  "kv get": "get KEY, without kv before it",
  "kv put": "put KEY VALUE, without kv before it",
  "kv delete": "del KEY",
  "kv export": "export PREFIX",
  "kv import": "import < FILE",
  "auth enable": TOKENS_ON,
  "auth disable": "settings tokens=off",
  "auth status": "settings",
  "user list": "token list",
  "acl list": "token list",
  "acl token list": "token list",
  "user delete": "token revoke ID",
  "acl token delete": "token revoke ID",
  "acl deluser": "token revoke ID",
  "acl bootstrap": "token create NAME --admin",
  "acl role": RIGHTS,
  "acl policy": RIGHTS,
  "user grant-role": "token create NAME --role ROLE",
  "endpoint health": "doctor",
  "operator raft remove-peer": "member remove ID",
  "operator raft transfer-leader": "transfer ID",
};

const COMMAND_HABITS: Readonly<Record<string, string>> = {
  kv: "get, put, del or list, without kv before it",
  set: "put KEY VALUE",
  setex: "put KEY VALUE --ttl 30s",
  psetex: "put KEY VALUE --ttl 500ms",
  setnx: "put KEY VALUE --if-absent",
  cas: "put KEY VALUE --if-revision N",
  incr: ADD,
  incrby: ADD,
  decr: ADD,
  decrby: ADD,
  delete: "del KEY",
  rm: "del KEY",
  remove: "del KEY",
  unlink: "del KEY",
  keys: "list PREFIX --keys",
  ls: "list PREFIX --keys",
  scan: "list PREFIX",
  range: "list PREFIX",
  mget: "list PREFIX",
  dbsize: "list --count",
  exists: "get KEY, whose exit code is 1 when there is none",
  expire: "put KEY VALUE --ttl 30s",
  lease: LEASE,
  compact: NOT_NEEDED,
  compaction: NOT_NEEDED,
  defrag: NOT_NEEDED,
  config: "settings",
  ttl: "get KEY -o json, whose ttlMs is the remaining time",
  flushall: "del --all",
  flushdb: "del --all",
  subscribe: "watch KEY --key",
  psubscribe: "watch PREFIX",
  monitor: "watch",
  elect: "lock NAME -- PROGRAM",
  multi: "shell, and then type `begin`",
  eval: "txn JSON",
  ping: "status",
  endpoint: "status",
  info: "status",
  health: "doctor",
  alarm: "doctor",
  members: "member list",
  operator: "member list",
  "move-leader": "transfer ID",
  snapshot: "backup FILE to save one, and raft-kv server --restore FILE to restore it",
  save: "backup FILE",
  bgsave: "backup FILE",
  dump: "export > FILE",
  restore: "server --restore FILE",
  load: "import < FILE",
  user: "token create NAME",
  auth: "token create NAME",
  acl: "token create NAME",
  start: "dev",
  up: "dev",
  run: "dev",
  agent: "dev",
  stop: "dev stop node1",
};

const OPTION_HABITS: Readonly<Record<string, string>> = {
  ex: "--ttl 30s",
  px: "--ttl 500ms",
  lease: "--ttl 30s",
  expire: "--ttl 30s",
  nx: "--if-absent",
  xx: "--if-exists",
  cas: "--if-revision N",
  "modify-index": "--if-revision N",
  acquire: "lock NAME -- PROGRAM",
  endpoints: "--endpoint HOST:PORT",
  "http-addr": "--endpoint HOST:PORT",
  host: "--endpoint HOST:PORT",
  port: "--endpoint HOST:PORT",
  p: "--endpoint HOST:PORT",
  w: "--output json",
  "write-out": "--output json",
  format: "--output json",
  rev: "--revision N",
  consistency: "--stale",
  "print-value-only": "get KEY",
  "keys-only": "list PREFIX --keys",
  "count-only": "list PREFIX --count",
  recurse: "list PREFIX",
  "from-key": "list PREFIX",
  i: "shell, and then type `begin`",
  interactive: "shell, and then type `begin`",
  user: "--token-file FILE",
  password: "--token-file FILE",
  a: "--token-file FILE",
};

const WATCH_FROM = "watch KEY --key --from N-1, which begins with revision N";

/** For options that exist, but not for this command. */
const OWN_HABITS: Readonly<Record<string, string>> = {
  "get --prefix": "list PREFIX",
  "get --keys": "list PREFIX --keys",
  "get --count": "list PREFIX --count",
  "get --limit": "list PREFIX --limit N",
  "get --json": "get KEY --output json",
  "list --prefix": "list PREFIX",
  "list --n": "list PREFIX --limit N",
  "watch --prefix": "watch PREFIX",
  // Elsewhere the revision itself is included, and a watch without --prefix has one key.
  "watch --revision": WATCH_FROM,
  "watch --rev": WATCH_FROM,
  "del --recurse": "del PREFIX --prefix",
  "del --from-key": "del PREFIX --prefix",
  "put --rev": "--if-revision N",
  "del --rev": "--if-revision N",
  "export --prefix": "export PREFIX",
};

/** For the first superfluous argument of a command. */
const WORD_HABITS: Readonly<Record<string, string>> = {
  "put ex": "put KEY VALUE --ttl 30s",
  "put px": "put KEY VALUE --ttl 500ms",
  "put nx": "put KEY VALUE --if-absent",
  "put xx": "put KEY VALUE --if-exists",
};

/** For the first argument, if it is the action of a command that has none here. */
const ACTION_HABITS: Readonly<Record<string, string>> = {
  "backup restore": "server --restore FILE",
  "backup verify": "verify FILE",
  "backup save": "backup FILE",
  "backup create": "backup FILE",
  "role add": RIGHTS,
  "role create": RIGHTS,
  "role grant-permission": RIGHTS,
  "role delete": "role NAME --off",
};

const PHRASE_WORDS_MAX = 3;

/** Returns the command that the user probably meant, or undefined. */
export function commandMeant(
  words: readonly string[],
  others: readonly string[],
): string | undefined {
  for (let count = PHRASE_WORDS_MAX; count > 1; count -= 1) {
    const phrase = words.slice(0, count).join(" ").toLowerCase();
    if (Object.hasOwn(PHRASE_HABITS, phrase)) return PHRASE_HABITS[phrase];
  }
  const name = (words[0] ?? "").toLowerCase();
  if (isClientCommand(name) || others.includes(name)) return name;
  if (Object.hasOwn(COMMAND_HABITS, name)) return COMMAND_HABITS[name];
  return nearest(name, [...Object.keys(COMMANDS), ...others]);
}

/** The same if there are more arguments than `max`. */
export function wordMeant(
  command: string,
  words: readonly string[],
  max: number,
): string | undefined {
  const typed = words[max] ?? "";
  // The shell must redirect the file to standard input.
  if (command === "import" && typed !== "")
    return `import < ${shellWord(typed.replace(/^@/u, ""))}`;
  const action = `${command} ${(words[0] ?? "").toLowerCase()}`;
  if (typed !== "" && Object.hasOwn(ACTION_HABITS, action)) return ACTION_HABITS[action];
  const own = `${command} ${typed.toLowerCase()}`;
  if (Object.hasOwn(WORD_HABITS, own)) return WORD_HABITS[own];
  const isValue = command === "put" && typed !== "";
  return isValue ? "put KEY 'VALUE WITH SPACES'" : undefined;
}

/** The same for an option, with or without dashes. */
export function optionMeant(command: CommandName, typed: string): string | undefined {
  if (command === "put" && /^-[\d.]/u.test(typed)) return "put KEY -- VALUE for a negative number";
  const name = typed.replace(/^-+/u, "").replace(/=.*/su, "");
  const own = `${command} --${name}`;
  if (Object.hasOwn(OWN_HABITS, own)) return OWN_HABITS[own];
  const lower = name.toLowerCase();
  if (Object.hasOwn(OPTION_HABITS, lower)) return OPTION_HABITS[lower];
  const known = namesOf({ ...COMMON_OPTIONS, ...COMMANDS[command].options });
  const near = nearest(lower, known);
  if (near !== undefined) return `--${near}`;
  // It is one of the program's.
  return command === "lock" ? "lock NAME -- PROGRAM" : undefined;
}

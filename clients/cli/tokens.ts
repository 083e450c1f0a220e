/** The commands for tokens and roles, and the token of a command line. */

import { readFileSync } from "node:fs";
import { RIGHTS } from "../contract/access-contract.ts";
import type { TokenInfo, TokenLimits, TokenRole } from "../contract.ts";
import { shellWord } from "../contract.ts";
import { shown } from "../encoding/escapes.ts";
import { KvClientError } from "../errors.ts";
import { byteCount, UsageError, type Values, wholeNumber } from "./arguments.ts";
import { type Context, complain, EXIT, say } from "./context.ts";
import { ttlMsOf } from "./durations.ts";
import { jsonLine } from "./format.ts";
import { write } from "./output.ts";

/** Returns the token for all requests; undefined for none. */
export function tokenOf(
  { "token-file": file }: Values,
  env: Readonly<Record<string, string | undefined>>,
): string | undefined {
  if (file === undefined) return checkToken("RAFT_KV_TOKEN", env["RAFT_KV_TOKEN"]?.trim());
  try {
    return checkToken(file, readFileSync(file, "utf8").trim());
  } catch (cause) {
    if (cause instanceof UsageError) throw cause;
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new UsageError(`cannot read the token: ${why}`);
  }
}

/** What no header could carry is named here, and quotes that a file of variables has left. */
function checkToken(origin: string, token: string | undefined): string | undefined {
  if (token === undefined || token === "") return undefined;
  if (/^(["']).*\1$/u.test(token))
    throw new UsageError(`the token in ${origin} must not be in quotes`);
  if (/^[\x21-\x7e]+$/u.test(token)) return token;
  throw new UsageError(`${origin} is not a valid token; if it is a file, save it as UTF-8`);
}

const OF_GRANTS = ["allow", "role", "backup", "admin", "ttl"] as const;
const OF_LIMITS = ["max-requests", "max-bytes", "max-watches", "off"] as const;
/** The options that an action cannot use. Permissions and expiry are fixed at the creation. */
const UNUSED = new Map<string, readonly (keyof Values)[]>([
  ["list", [...OF_GRANTS, ...OF_LIMITS]],
  ["limit", OF_GRANTS],
  ["revoke", [...OF_GRANTS, ...OF_LIMITS]],
]);

export function token(
  context: Context,
  [action = "", subject, ...rest]: readonly string[],
  values: Values,
): Promise<number> {
  if (rest.length > 0) throw new UsageError("too many arguments");
  const unused = UNUSED.get(action)?.find((option) => values[option] !== undefined);
  if (unused !== undefined) throw new UsageError(`token ${action} has no option --${unused}`);
  if (action === "list" && subject === undefined) return list(context);
  if (subject !== undefined) {
    if (action === "create") return create(context, subject, values);
    if (action === "limit") return limit(context, subject, values);
    if (action === "revoke") return revoke(context, subject);
  }
  throw new UsageError("usage: token create NAME, token list, token limit ID, or token revoke ID");
}

/** Returns undefined if no limit is given. */
function limitsOf(values: Values): TokenLimits | undefined {
  const limits = {
    requestsPerSecond: wholeNumber("max-requests", values["max-requests"]),
    bytesPerSecond: byteCount("max-bytes", values["max-bytes"]),
    watches: wholeNumber("max-watches", values["max-watches"]),
  };
  return Object.values(limits).some((each) => each !== undefined) ? limits : undefined;
}

async function create(context: Context, name: string, values: Values): Promise<number> {
  const { client, io, isJson } = context;
  const { admin, backup, allow = [], ttl } = values;
  const { role: roleNames = [] } = values;
  if ((admin === true) === (allow.length + roleNames.length > 0 || backup === true)) {
    throw new UsageError(
      "give the token permissions with --allow RIGHTS:PREFIX, --role or --backup, or else --admin alone",
    );
  }
  const ttlMs = ttlMsOf(ttl);
  const own = allow.length === 0 ? {} : { roles: allow.map(roleOf) };
  const shared = roleNames.length === 0 ? {} : { roleNames };
  const grant = admin === true ? { admin } : { ...own, ...shared, ...(backup ? { backup } : {}) };
  if (values.off) throw new UsageError("--off works only with token limit");
  const limits = limitsOf(values);
  const made = await client.admin.createToken({ name, ...grant, limits, ttlMs });
  await write(io.stdout, `${isJson ? jsonLine(made) : made.token}\n`);
  if (!isJson && roleNames.length > 0) await tellOfMissingRoles(context, roleNames);
  return EXIT.ok;
}

/** A role may be made after its tokens, so a name without a role is no error. */
async function tellOfMissingRoles({ client, io }: Context, names: readonly string[]) {
  try {
    const known = (await client.admin.roles()).map(({ name }) => name);
    for (const name of names) {
      if (known.includes(name)) continue;
      const create = `raft-kv role ${shellWord(name)} --allow RIGHTS:PREFIX`;
      await say(
        io,
        `there is no role ${name} yet, so it gives no permissions; to create it: ${create}`,
      );
    }
  } catch (error) {
    // The token exists, and its line is printed: a failure here must not look like one of that.
    if (!(error instanceof KvClientError)) throw error;
    await say(io, `could not check whether the roles exist: ${error.message}`);
  }
}

/** Parses `read,write:users/`: the rights, and a prefix. `read@1:` is for database 1. */
function roleOf(text: string): TokenRole {
  const colon = text.indexOf(":");
  const [rights = "", db] = (colon === -1 ? text : text.slice(0, colon)).split(/@(?=\d+$)/u);
  const words = rights.split(",");
  const may = RIGHTS.filter((right) => words.includes(right));
  if (may.length !== new Set(words).size) {
    throw new UsageError(
      `permissions must be ${RIGHTS.join(", ")}, as in read,write:users/; not ${text}`,
    );
  }
  const role = { prefix: colon === -1 ? "" : text.slice(colon + 1), may };
  return db === undefined ? role : { db: Number(db), ...role };
}

function roleText({ db, may, prefix }: TokenRole): string {
  return `${may}${db === undefined ? "" : `@${db}`}:${prefix}`;
}

async function list({ client, io, isJson }: Context): Promise<number> {
  const tokens = await client.admin.tokens();
  const lines = tokens.map((each) => `${isJson ? jsonLine(each) : tokenLine(each)}\n`);
  await write(io.stdout, lines.join(""));
  return EXIT.ok;
}

function limitsText({ requestsPerSecond, bytesPerSecond, watches }: TokenLimits): string {
  const parts = [
    ...(requestsPerSecond === undefined ? [] : [`${requestsPerSecond} requests/s`]),
    ...(bytesPerSecond === undefined ? [] : [`${bytesPerSecond} bytes/s`]),
    ...(watches === undefined ? [] : [`${watches} watches`]),
  ];
  return `\tat most ${parts.join(", ")}`;
}

/** Prints the shared roles, or changes one. */
export async function role(
  { client, io, isJson }: Context,
  [name]: readonly string[],
  { allow = [], off }: Values,
): Promise<number> {
  if (allow.length > 0 || off) {
    if (name === undefined || (off && allow.length > 0)) {
      throw new UsageError("give the NAME of a role, and either --allow or --off");
    }
    await client.admin.setRole(name, off ? null : allow.map(roleOf));
    return EXIT.ok;
  }
  const roles = (await client.admin.roles()).filter((each) => (name ?? each.name) === each.name);
  if (name !== undefined && roles.length === 0) {
    const message = `no such role: ${shown(name)}; \`raft-kv role\` shows all`;
    await complain({ io, isJson }, { code: "NOT_FOUND", message, outcome: "not_applied" });
    return EXIT.absent;
  }
  const lines = roles.map((each) => {
    return `${isJson ? jsonLine(each) : `${shown(each.name)}\t${rightsText(each.roles)}`}\n`;
  });
  await write(io.stdout, lines.join(""));
  return EXIT.ok;
}

function rightsText(roles: readonly TokenRole[]): string {
  return roles.map((role) => shown(roleText(role))).join(" ");
}

function tokenLine(token: TokenInfo): string {
  const { id, name, admin, roles = [], roleNames = [], limits, expiresAt } = token;
  const own = roles.map(roleText);
  const allowed =
    admin === true ? ["admin"] : [...(token.backup ? ["backup"] : []), ...roleNames, ...own];
  const until = expiresAt === undefined ? "" : `\tuntil ${new Date(expiresAt).toISOString()}`;
  const most = limits === undefined ? "" : limitsText(limits);
  return `${id}\t${shown(name)}\t${allowed.map(shown).join(" ")}${until}${most}`;
}

function limit(context: Context, text: string, values: Values): Promise<number> {
  const limits = limitsOf(values);
  if ((limits === undefined) !== (values.off === true)) {
    throw new UsageError("give --max-requests, --max-bytes or --max-watches; or --off");
  }
  return change(context, text, (id) => context.client.admin.limitToken(id, limits ?? {}));
}

function revoke(context: Context, text: string): Promise<number> {
  return change(context, text, (id) => context.client.admin.revokeToken(id));
}

async function change(
  context: Context,
  text: string,
  run: (id: number) => Promise<void>,
): Promise<number> {
  const id = wholeNumber("the id of a token", text) ?? 0;
  const isThere = (await context.client.admin.tokens()).some((each) => each.id === id);
  if (isThere) {
    await run(id);
    return EXIT.ok;
  }
  const message = `no such token: ${id}`;
  await complain(context, { code: "NOT_FOUND", message, outcome: "not_applied" });
  return EXIT.absent;
}

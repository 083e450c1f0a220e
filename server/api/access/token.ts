/**
 * The format of tokens, and what is stored of them: the SHA-256 and the rights. Nobody can guess 32
 * random bytes, so a fast hash protects them as well as a slow one.
 */
import { createHash, randomBytes } from "node:crypto";
import * as z from "zod";
import type { SystemRecord } from "../../kv/index.ts";
import { type NamedRoles, rolesOf, storedRights } from "./named-roles.ts";
import type { Principal } from "./principal.ts";

const BEGINNING = "rkv_";
const RANDOM_BYTES = 32;
const TOKEN = /^rkv_[\w-]{43}$/;
export const TOKENS = "token/";

export function newToken(): string {
  return BEGINNING + randomBytes(RANDOM_BYTES).toString("base64url");
}

export function isToken(text: string): boolean {
  return TOKEN.test(text);
}

/** Also true for a token that was cut short or mistyped. */
export function beginsLikeToken(text: string): boolean {
  return text.startsWith(BEGINNING);
}

export function hashOf(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}

const grant = z.strictObject({
  name: z.string(),
  admin: z.literal(true).optional(),
  backup: z.literal(true).optional(),
  roles: storedRights.optional(),
  roleNames: z.array(z.string()).optional(),
});

/** The rights of a token in the format of the API. */
export type Grant = z.output<typeof grant>;

/** Returns the name of a token's record, which contains what `apply` needs. */
export function recordName(number: number, hash: string): string {
  return `${TOKENS}${number}/${hash}`;
}

export function grantToValue(granted: Grant): string {
  return Buffer.from(JSON.stringify(granted)).toString("latin1");
}

export function grantIn({ value }: SystemRecord): Grant {
  return grant.parse(JSON.parse(Buffer.from(value, "latin1").toString()));
}

export function numberIn({ name }: SystemRecord): number {
  return Number(name.slice(TOKENS.length, name.indexOf("/", TOKENS.length)));
}

export function principalIn(record: SystemRecord, named: NamedRoles): Principal {
  const { name, admin, backup, roles = [], roleNames: given = [] } = grantIn(record);
  const number = numberIn(record);
  const roleNames = given.filter((one) => named.isKeptBy(number, one));
  const own = rolesOf(roles);
  return {
    number,
    name,
    isAdmin: admin === true,
    mayBackUp: backup,
    get roles() {
      if (roleNames.length === 0) return own;
      return [...own, ...roleNames.flatMap((one) => named.of(one, number))];
    },
    roleNames,
    rolesState: named.stateOf(roleNames),
    expiresAt: record.expiresAt,
  };
}

/**
 * Creates and revokes tokens, and decides whether they are required. Each has a unique number;
 * names may be shared, so that a program can move from an old token to a new one.
 *
 * As long as tokens are required, one admin's token without an expiry must remain, so that the
 * cluster always has an admin.
 */
import type { TokenLimits } from "../../../clients/contract.ts";
import { type SystemReader, type SystemWrite, TOKENS_NEEDED } from "../../kv/index.ts";
import { LIMITS_OF_TOKENS, limitsChange, limitsIn } from "./limits.ts";
import { isKeptBy } from "./named-roles.ts";
import type { Decide } from "./system-change.ts";
import {
  type Grant,
  grantIn,
  grantToValue,
  hashOf,
  numberIn,
  recordName,
  TOKENS,
} from "./token.ts";

/** The number of the newest token. */
const LAST_NUMBER = "last-token";
const TOKENS_MAX = 10_000;
/** The names of the newest tokens, including revoked ones, because their writes still exist. */
const NAMES = "named/";
const NAMES_MAX = 10_000;

export interface Issued extends Grant {
  readonly number: number;
  /** In cluster time; 0 for never. */
  readonly expiresAt: number;
  readonly limits?: TokenLimits | undefined;
}

export type TokenRefusal = "no-such-token" | "last-admin" | "too-many";

export function tokensIn(system: SystemReader): readonly Issued[] {
  const limits = new Map(
    system.list(LIMITS_OF_TOKENS).map((record) => [record.name, limitsIn(record)]),
  );
  const tokens = system.list(TOKENS).map((record) => {
    const number = numberIn(record);
    const limited = limits.get(LIMITS_OF_TOKENS + number);
    const own = limited === undefined ? {} : { limits: limited };
    const { roleNames = [], ...grant } = grantIn(record);
    const kept = roleNames.filter((name) => isKeptBy(system, number, name));
    const named = kept.length === 0 ? {} : { roleNames: kept };
    return { ...grant, ...named, ...own, number, expiresAt: record.expiresAt };
  });
  return tokens.sort((one, other) => one.number - other.number);
}

/** `tell` gets the number of the new token. If it is called several times, the last call counts. */
export function issue(
  token: string,
  grant: Grant,
  ttlMs: number,
  tell: (number: number) => void,
  limits: TokenLimits = {},
): Decide<TokenRefusal> {
  return (system) => {
    if (system.list(TOKENS).length >= TOKENS_MAX) return { refusal: "too-many" };
    const { number, compare, change } = nextNumber(system);
    tell(number);
    const name = recordName(number, hashOf(token));
    const value = grantToValue(grant);
    const remembered = { name: NAMES + number, value, ttlMs: 0 };
    const forgotten = { name: NAMES + (number - NAMES_MAX), value: undefined, ttlMs: 0 };
    return {
      compares: [compare],
      changes: [
        change,
        { name, value, ttlMs },
        remembered,
        forgotten,
        limitsChange(number, limits, ttlMs),
      ],
    };
  };
}

/** Returns the name of the token with this number, or the number itself for old ones. */
export function nameOf(system: SystemReader, number: number): string {
  const record = system.find(NAMES + number) ?? system.list(`${TOKENS}${number}/`)[0];
  return record === undefined ? `#${number}` : grantIn(record).name;
}

function nextNumber(system: SystemReader) {
  const last = system.find(LAST_NUMBER);
  const number = Number(last?.value ?? 0) + 1;
  return {
    number,
    compare: { name: LAST_NUMBER, revision: last?.revision ?? 0 },
    change: { name: LAST_NUMBER, value: String(number), ttlMs: 0 },
  };
}

export function revoke(number: number): Decide<TokenRefusal> {
  return (system) => {
    const [record] = system.list(`${TOKENS}${number}/`);
    if (record === undefined) return { refusal: "no-such-token" };
    const left = permanentAdmins(system).filter((each) => each.number !== number);
    if (system.needsTokens && left.length === 0) return { refusal: "last-admin" };
    const { name, revision } = record;
    const compares = [{ name, revision }, ...unchanged(system, left)];
    return {
      compares,
      changes: [{ name, value: undefined, ttlMs: 0 }, limitsChange(number, {}, 0)],
    };
  };
}

/** Sets whether each call needs a token. */
export function requireTokens(isNeeded: boolean): Decide<TokenRefusal> {
  return (system) => {
    const admins = permanentAdmins(system);
    if (isNeeded && admins.length === 0) return { refusal: "last-admin" };
    return { compares: unchanged(system, admins), changes: [needsTokens(isNeeded)] };
  };
}

export function needsTokens(isNeeded: boolean): SystemWrite["changes"][number] {
  return { name: TOKENS_NEEDED, value: isNeeded ? "true" : undefined, ttlMs: 0 };
}

function permanentAdmins(system: SystemReader): readonly Issued[] {
  return tokensIn(system).filter(({ admin, expiresAt }) => admin === true && expiresAt === 0);
}

/** Checks that one of these tokens still exists when this is applied. */
function unchanged(system: SystemReader, admins: readonly Issued[]): SystemWrite["compares"] {
  const [admin] = admins;
  const [record] = admin === undefined ? [] : system.list(`${TOKENS}${admin.number}/`);
  return record === undefined ? [] : [{ name: record.name, revision: record.revision }];
}

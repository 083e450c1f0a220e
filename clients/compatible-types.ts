/**
 * Public types that 0.2.0 extended in a way that programs for 8e742f3 did not compile with. These
 * forms accept most programs of both releases; CHANGELOG.md lists the rest. The types of
 * tokens also keep the rights that they had up to 0.4.0, which a program may handle exhaustively.
 */
import type * as contract from "./contract.ts";
import type { ImportProgress as Reported } from "./import/import-lines.ts";

/** `importLines` always reports `unit` and `form`. A program's own initial value may lack them. */
export interface ImportProgress
  extends Omit<Reported, "unit" | "form">,
    Partial<Pick<Reported, "unit" | "form">> {}

/** A role that is given to `createToken` or `setRole`. It may have every right, also `"add"`. */
export interface GrantedRole extends contract.TokenRole {}

type Right = GrantedRole["may"][number];

/** For the right `"add"`, use `GrantedRole`. */
export interface TokenRole extends GrantedRole {
  readonly may: readonly Exclude<Right, "add">[];
}

export type WithRoles<Owner, Role> = {
  readonly [Name in keyof Owner]: Name extends "roles"
    ? readonly Role[] | Extract<Owner[Name], undefined>
    : Owner[Name];
};

export interface TokenGrant extends WithRoles<contract.TokenGrant, TokenRole> {}
export interface TokenInfo extends WithRoles<contract.TokenInfo, TokenRole> {}
export interface NewToken extends WithRoles<contract.NewToken, TokenRole> {}

/**
 * Like every word in an answer, a right may be newer than its type. This list may also contain
 * `"compact"` and `"add"`: ask for them with `includes`, or assign the role to a `GrantedRole`.
 */
interface ListedRights extends ReadonlyArray<Exclude<Right, "compact" | "add">> {
  includes(right: Right, fromIndex?: number): boolean;
}

interface ListedRole extends TokenRole {
  readonly may: ListedRights;
}

/** A token or a shared role in an answer. */
export type Listed<Owner> = WithRoles<Owner, ListedRole>;

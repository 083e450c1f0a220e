/**
 * Public types that 0.2.0 extended in a way that programs for 8e742f3 did not compile with. These
 * forms accept most programs of both releases; CHANGELOG.md lists the rest.
 */
import type { TokenRole } from "./contract.ts";
import type { ImportProgress as Reported } from "./import/import-lines.ts";

/** `importLines` always reports `unit` and `form`. A program's own initial value may lack them. */
export interface ImportProgress
  extends Omit<Reported, "unit" | "form">,
    Partial<Pick<Reported, "unit" | "form">> {}

type Right = TokenRole["may"][number];

/**
 * Like every word in an answer, a right may be newer than its type. This list may also contain
 * `"compact"` and `"add"`: ask for them with `includes`, or assign the role to a `TokenRole`.
 */
interface ListedRights extends ReadonlyArray<Exclude<Right, "compact" | "add">> {
  includes(right: Right, fromIndex?: number): boolean;
}

interface ListedRole extends TokenRole {
  readonly may: ListedRights;
}

/** A token or a shared role in an answer. */
export type Listed<Owner> = {
  readonly [Name in keyof Owner]: Name extends "roles"
    ? readonly ListedRole[] | Extract<Owner[Name], undefined>
    : Owner[Name];
};

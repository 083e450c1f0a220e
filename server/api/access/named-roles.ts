/**
 * Named rights that many tokens share. A token only contains the names of its roles, so a change of
 * a role applies to all of them as soon as a node knows it.
 *
 *     role/NAME           its rights, as JSON
 *     removed-role/NAME   the number of the newest token that has lost the role by its removal
 */
import * as z from "zod";
import { RIGHTS } from "../../../clients/contract/access-contract.ts";
import type { TokenRole } from "../../../clients/contract.ts";
import { keyIn, type SystemReader } from "../../kv/index.ts";
import { bytesOf, textOf } from "../../kv/utf8.ts";
import type { Gateway } from "../gateway.ts";
import type { Role } from "./principal.ts";

export const ROLES = "role/";
export const REMOVED_ROLES = "removed-role/";
export const ROLES_MAX = 1_000;
const NOTHING: readonly Role[] = [];

export const storedRights = z.array(
  z.strictObject({ db: z.int().optional(), prefix: z.string(), may: z.array(z.enum(RIGHTS)) }),
);

interface Known {
  readonly value: string;
  readonly roles: readonly Role[];
}

export class NamedRoles {
  readonly #gateway: Pick<Gateway, "reader">;
  readonly #known = new Map<string, Known>();

  constructor(gateway: Pick<Gateway, "reader">) {
    this.#gateway = gateway;
  }

  isKeptBy(number: number, name: string): boolean {
    return isKeptBy(this.#gateway.reader.system, number, name);
  }

  /** Returns the current rights of a role for the token with this number. */
  of(name: string, number: number): readonly Role[] {
    const record = this.#gateway.reader.system.find(recordOf(name));
    if (record === undefined || !this.isKeptBy(number, name)) return NOTHING;
    const known = this.#known.get(name);
    if (known?.value === record.value) return known.roles;
    const roles = rolesOf(rightsIn(record.value));
    if (this.#known.size >= ROLES_MAX) this.#known.clear();
    this.#known.set(name, { value: record.value, roles });
    return roles;
  }

  /** Returns a text that changes whenever one of the roles changes. */
  stateOf(names: readonly string[]): string {
    const { system } = this.#gateway.reader;
    return names.map((name) => system.find(recordOf(name))?.revision ?? 0).join();
  }
}

/** Converts prefixes to byte strings, as the gateway compares keys. */
export function rolesOf(given: readonly TokenRole[]): readonly Role[] {
  return given.map(({ db = 0, prefix, may }) => ({ prefix: keyIn(db, bytesOf(prefix)), may }));
}

export interface NamedRole {
  readonly name: string;
  readonly roles: readonly TokenRole[];
}

export function namedRolesIn(system: SystemReader): readonly NamedRole[] {
  return system.list(ROLES).map(({ name, value }) => {
    const text = Buffer.from(name.slice(ROLES.length), "latin1").toString();
    return { name: text, roles: rightsIn(value) };
  });
}

/** Undefined if the role does not exist. */
export function rightsOfRole(system: SystemReader, name: string): readonly Role[] | undefined {
  const record = system.find(recordOf(name));
  return record && rolesOf(rightsIn(record.value));
}

/** Whether a token that names the role still has it. */
export function isKeptBy(system: SystemReader, number: number, name: string): boolean {
  return number > Number(system.find(REMOVED_ROLES + bytesOf(name))?.value ?? 0);
}

export function recordOf(name: string): string {
  return ROLES + bytesOf(name);
}

function rightsIn(value: string): readonly TokenRole[] {
  return storedRights.parse(JSON.parse(textOf(value)));
}

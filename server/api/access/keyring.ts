/**
 * Finds the owner of a token in this node's state. A token is looked up by its hash, so the time of
 * the look-up reveals nothing about existing tokens. Results are remembered until anything in the
 * system space changes, which a snapshot counts as, too.
 */

import type { Gateway } from "../gateway.ts";
import { Allowances } from "./allowances.ts";
import { NamedRoles } from "./named-roles.ts";
import type { Principal } from "./principal.ts";
import { Strangers } from "./strangers.ts";
import { hashOf, isToken, numberIn, principalIn, TOKENS } from "./token.ts";
import { nameOf } from "./tokens.ts";

/** The whole cache is cleared when it is full. */
const REMEMBERED_MAX = 10_000;

/** The principal if no token is needed. */
export const EVERYBODY = "everybody";
export type Caller = Principal | typeof EVERYBODY;

export class Keyring {
  /** How much each caller may still request from this node. */
  readonly allowances: Allowances;
  /** How many wrong tokens each address may still send. */
  readonly strangers = new Strangers();
  readonly #named: NamedRoles;
  readonly #gateway: Pick<Gateway, "reader" | "clocks">;
  readonly #known = new Map<string, Principal>();
  readonly #byName = new Map<string, Principal | undefined>();
  readonly #numbered = new Map<number, Principal>();
  /** There are few authors among the records that are read. */
  readonly #names = new Map<number, string>();
  #version = -1;

  constructor(gateway: Pick<Gateway, "reader" | "clocks">) {
    this.#gateway = gateway;
    this.allowances = new Allowances(gateway);
    this.#named = new NamedRoles(gateway);
  }

  /** Whether requests without a token are allowed. */
  get isOpen(): boolean {
    return !this.#gateway.reader.system.needsTokens;
  }

  find(token: string): Principal | undefined {
    this.#refresh();
    const known = this.#known.get(token) ?? this.#lookUp(token);
    return known === undefined || this.#isOver(known) ? undefined : known;
  }

  /**
   * Returns the newest token with this name, for a client that is known by a checked certificate.
   */
  findNamed(name: string): Principal | undefined {
    this.#refresh();
    if (!this.#byName.has(name)) {
      if (this.#byName.size >= REMEMBERED_MAX) this.#byName.clear();
      this.#byName.set(name, this.#newestNamed(name));
    }
    const found = this.#byName.get(name);
    return found === undefined || this.#isOver(found) ? undefined : found;
  }

  #newestNamed(name: string): Principal | undefined {
    let newest: Principal | undefined;
    for (const record of this.#gateway.reader.system.list(TOKENS)) {
      const principal = principalIn(record, this.#named);
      const isNewer = newest === undefined || principal.number > newest.number;
      if (principal.name === name && isNewer) newest = principal;
    }
    return newest;
  }

  /** Returns the caller whose token has this number; undefined if it is revoked or has expired. */
  withNumber(number: number): Caller | undefined {
    if (number === 0) return this.isOpen ? EVERYBODY : undefined;
    this.#refresh();
    const known = this.#numbered.get(number) ?? this.#numberedIn(number);
    if (known === undefined || this.#isOver(known)) return undefined;
    this.#numbered.set(number, known);
    return known;
  }

  #numberedIn(number: number): Principal | undefined {
    const record = this.#gateway.reader.system
      .list(`${TOKENS}${number}/`)
      .find((each) => numberIn(each) === number);
    return record === undefined ? undefined : principalIn(record, this.#named);
  }

  /** Returns the name of the token with this number, which may be revoked, as a JSON string. */
  nameOf(number: number): string {
    this.#refresh();
    const known = this.#names.get(number);
    if (known !== undefined) return known;
    const name = JSON.stringify(nameOf(this.#gateway.reader.system, number));
    this.#names.set(number, name);
    return name;
  }

  /** Whether the caller's rights are still valid. */
  isCurrent(caller: Caller): boolean {
    if (caller === EVERYBODY) return this.isOpen;
    return this.#gateway.reader.system.hasToken(caller.number) && !this.#isOver(caller);
  }

  /**
   * Whether the caller still has the rights with which it was identified. A call whose rights were
   * checked at its start asks this before it sends data.
   */
  isUnchanged(caller: Caller): boolean {
    if (!this.isCurrent(caller)) return false;
    if (caller === EVERYBODY || caller.roleNames.length === 0) return true;
    return this.#named.stateOf(caller.roleNames) === caller.rolesState;
  }

  #isOver({ expiresAt }: Principal): boolean {
    return expiresAt !== 0 && expiresAt <= this.#gateway.clocks.clusterTime;
  }

  #refresh(): void {
    const { system } = this.#gateway.reader;
    if (system.version === this.#version) return;
    this.#version = system.version;
    this.#known.clear();
    this.#byName.clear();
    this.#names.clear();
    this.#numbered.clear();
  }

  #lookUp(token: string): Principal | undefined {
    if (!isToken(token)) return undefined;
    const record = this.#gateway.reader.system.tokenOf(hashOf(token));
    if (record === undefined) return undefined;
    if (this.#known.size >= REMEMBERED_MAX) this.#known.clear();
    const principal = principalIn(record, this.#named);
    this.#known.set(token, principal);
    return principal;
  }
}

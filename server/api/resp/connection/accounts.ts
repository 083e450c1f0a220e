/**
 * The caller of a Redis connection. The password is a token, and an optional user name is the name
 * of the token. Commands are checked by their actions (action.ts) before they are executed or
 * queued, and run on the gateway of their caller.
 */

import type { Clock } from "../../../../raft/index.ts";
import { type ByteString, databaseOf, type Keys, type Operation } from "../../../kv/index.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import type { MemoryAccount } from "../../../platform/memory-account.ts";
import type { Places } from "../../../platform/places.ts";
import { LATE_MS, type RateAllowance } from "../../access/allowances.ts";
import { GuardedGateway } from "../../access/guarded-gateway.ts";
import { type Caller, EVERYBODY, type Keyring } from "../../access/keyring.ts";
import type { LongCalls } from "../../access/long-calls.ts";
import { ofStep, writtenBy } from "../../access/needs.ts";
import { may, type Need, type Principal } from "../../access/principal.ts";
import type { StateGate } from "../../access/state-gate.ts";
import { beginsLikeToken, isToken } from "../../access/token.ts";
import type { Gateway, NodeGateway } from "../../gateway.ts";
import { type Action, type Bytes, fail, stringOf, type Write } from "../action.ts";
import type { Waiting } from "../blocking/waiting.ts";
import type { Channels } from "../channels/channels.ts";
import type { GapListener } from "../channels/other-nodes.ts";
import { mayUseChannels, readsFrom, SUBSCRIBING } from "../channels/rights.ts";
import { type CommandDescription, isKeyAt, lastKeyOf } from "../commands/description.ts";
import { CommandTime } from "../execution/command-time.ts";
import { type LargeReadParts, LargeReads } from "../execution/large-reads.ts";
import { Outage, PatientStore } from "../execution/patience.ts";
import { Runs } from "../execution/runs.ts";
import { literalPrefix } from "../keys/glob.ts";
import type { WrittenKeys } from "../scripts/call-leader.ts";
import type { WorkClock } from "../scripts/work-limit.ts";
import { TrackingTable } from "../tracking/tracking-table.ts";
import type { RequestMemory } from "./request-memory.ts";
import { WatchTable } from "./watched-keys.ts";

const NO_AUTH = fail("NOAUTH Authentication required.");
export const NO_KEYS_TEXT =
  "NOPERM this user has no permissions to access one of the keys used as arguments";
export const NO_KEYS = fail(NO_KEYS_TEXT);
export const NO_CHANNEL = fail(
  "NOPERM this user has no permissions to access one of the channels used as arguments",
);
const NO_CLIENTS = fail("NOPERM this user has no permissions to run the 'client' command");
const NO_SLOWLOG = fail("NOPERM this user has no permissions to run the 'slowlog' command");
const NO_FLUSH = fail("NOPERM this user has no permissions to run the 'script|flush' command");
const NO_CONFIG = fail("NOPERM this user has no permissions to run the 'config|set' command");
const EVERYTHING: Need = { right: "read", start: "", end: undefined };
/** Commands that identify the caller, or reset the connection. */
const BEFORE_ALL: ReadonlySet<string> = new Set(["auth", "hello", "quit", "reset"]);
/** Commands that do not count towards the rate limit of a token. */
const FREE: ReadonlySet<string> = new Set([...BEFORE_ALL, "exec", "discard"]);
const TOO_MUCH = fail("TRYAGAIN this token has reached its limit at this node");
const TOO_MANY_GUESSES = fail("TRYAGAIN too many wrong passwords came from this address");
const TOO_MANY_WATCHES = fail(
  "UNAVAILABLE this token has the maximum number of subscribed connections",
);

export interface AccountParts extends LargeReadParts {
  readonly gateway: NodeGateway;
  readonly clock: Pick<Clock, "after" | "now">;
  readonly workClock: WorkClock;
  readonly memory: MemoryAccount;
  readonly gate: StateGate;
  readonly keyring: Keyring;
  readonly longCalls: LongCalls;
  readonly waiting: Waiting;
  /** The places of subscribed connections, if they are limited. */
  readonly watches?: Places | undefined;
  readonly channels: Channels;
  readonly gaps?: Pick<GapListener, "uncertain"> | undefined;
  readonly written?: WrittenKeys | undefined;
  readonly valueBytesMax: () => number;
}

/** The accounts of all connections of a port. */
export class Accounts {
  readonly parts: AccountParts;
  /** How many keys that were read existed, and how many did not. */
  readonly lookups = { hits: 0, misses: 0 };
  readonly tracked: TrackingTable;
  readonly watched: WatchTable;
  readonly outage: Outage;
  readonly time: CommandTime;
  readonly #gateways = new WeakMap<Principal, Gateway>();
  readonly #everybodys: Gateway;

  constructor(parts: AccountParts) {
    this.parts = parts;
    const { gateway, keyring, clock } = parts;
    this.tracked = new TrackingTable(parts);
    this.watched = new WatchTable(parts);
    this.outage = new Outage(gateway, clock);
    this.time = new CommandTime(gateway);
    this.#everybodys = new GuardedGateway(gateway, keyring, EVERYBODY);
  }

  /** `caller` is undefined until it has authenticated. For the functions, see `PatientStore`. */
  runsOf(
    caller: Caller | undefined,
    memory: RequestMemory,
    hasGone: () => boolean,
    endIfLeft: () => boolean,
    touchesKeys: () => boolean,
  ): Runs {
    const { clock, workClock, waiting, written, limits, valueBytesMax } = this.parts;
    const store = new PatientStore(this.#gatewayOf(caller), this.outage, hasGone, endIfLeft);
    return new Runs({
      store,
      clock,
      workClock,
      waiting,
      written,
      limits,
      valueBytesMax,
      largeReads: new LargeReads(this.parts, memory),
      memory,
      hasGone,
      touchesKeys,
      lookups: this.lookups,
      time: this.time,
      channels: this.parts.channels,
      gaps: this.parts.gaps,
    });
  }

  #gatewayOf(caller: Caller | undefined): Gateway {
    const { gateway, keyring } = this.parts;
    if (caller === undefined) return gateway;
    if (caller === EVERYBODY) return this.#everybodys;
    const guarded = this.#gateways.get(caller) ?? new GuardedGateway(gateway, keyring, caller);
    this.#gateways.set(caller, guarded);
    return guarded;
  }
}

interface ConnectionEnds {
  /** Closes the connection when its token becomes invalid. */
  readonly stop: () => void;
  /** See `PatientStore`. */
  readonly endIfLeft: () => boolean;
}

/** The account of one connection. */
export class Account {
  /** Whether reads count for eviction, which CLIENT NO-TOUCH turns off. */
  touchesKeys = true;
  readonly #accounts: Accounts;
  readonly #memory: RequestMemory;
  readonly #address: string;
  readonly #ends: ConnectionEnds;
  #principal: Principal | undefined;
  /** Set while the connection would be closed at the end of its rights. */
  #forget: (() => void) | undefined;
  /** Releases the place of a subscribed connection. */
  #unsubscribe: (() => void) | undefined;
  #isLate = false;
  #hasGone = false;
  #runs: { readonly caller: Caller | undefined; readonly runs: Runs } | undefined;

  /** `address` has no port. */
  constructor(
    accounts: Accounts,
    memory: RequestMemory,
    address: string,
    ends: ConnectionEnds,
    principal?: Principal,
  ) {
    this.#accounts = accounts;
    this.#memory = memory;
    this.#address = address;
    this.#ends = ends;
    this.#principal = principal;
    if (accounts.parts.gate.isOpen) this.#bindToRights(principal ?? this.#caller);
  }

  /**
   * Closes the connection when the caller's rights end. A connection without a token also gains
   * rights later than its start: after RESET, and when tokens are turned off.
   */
  #bindToRights(caller: Caller | undefined): void {
    if (caller === undefined || this.#hasGone) return;
    this.#forget ??= this.#accounts.parts.longCalls.add(caller, this.#ends.stop);
  }

  /** Undefined until the client has authenticated, if that is required. */
  get #caller(): Caller | undefined {
    const { keyring } = this.#accounts.parts;
    const caller = this.#principal ?? EVERYBODY;
    return keyring.isCurrent(caller) ? caller : undefined;
  }

  get needsNoPassword(): boolean {
    return this.#accounts.parts.keyring.isOpen;
  }

  get isKnown(): boolean {
    return this.#caller !== undefined;
  }

  sees(database: number): boolean {
    return this.#caller !== undefined && sees(this.#caller, database);
  }

  /** Whether the token has any right in the database. */
  uses(database: number): boolean {
    return this.#caller !== undefined && uses(this.#caller, database);
  }

  /** Undefined for an admin, and without tokens. */
  get limitedName(): string | undefined {
    return this.#principal?.isAdmin === true ? undefined : this.#principal?.name;
  }

  mayRead(key: ByteString): boolean {
    const caller = this.#caller;
    return caller === EVERYBODY || (caller !== undefined && may(caller, { right: "read", key }));
  }

  /** Whether this connection is open, and has the same valid token as the other one, or none. */
  hasTokenOf(other: Account): boolean {
    const caller = this.#caller;
    const theirs = other.#caller;
    if (this.#hasGone || caller === undefined || theirs === undefined) return false;
    if (caller === EVERYBODY || theirs === EVERYBODY) return caller === theirs;
    return caller.number === theirs.number;
  }

  /** Whether CLIENT LIST shows the other connection to this one. */
  mayList(other: Account | undefined): boolean {
    const caller = this.#caller;
    if (caller === EVERYBODY || caller?.isAdmin === true) return true;
    return other?.hasTokenOf(this) === true;
  }

  /** The name in the format of ACL WHOAMI. */
  get name(): string {
    return this.#principal?.name ?? "default";
  }

  get tokenName(): string | undefined {
    return this.#principal?.name;
  }

  get runs(): Runs {
    const caller = this.#caller;
    if (this.#runs === undefined || this.#runs.caller !== caller) {
      const runs = this.#accounts.runsOf(
        caller,
        this.#memory,
        () => this.#hasGone,
        this.#ends.endIfLeft,
        () => this.touchesKeys,
      );
      this.#runs = { caller, runs };
    }
    return this.#runs.runs;
  }

  /** Whether the password looks like a token, but is unknown to this node. */
  mayBeNew(token: ByteString): boolean {
    const { keyring } = this.#accounts.parts;
    return !keyring.isOpen && isToken(token) && keyring.find(token) === undefined;
  }

  /** Returns the refusal if this address sent too many unknown tokens. */
  refusalOfGuess(token: ByteString): Action | undefined {
    const { keyring, clock } = this.#accounts.parts;
    if (keyring.isOpen || keyring.find(token) !== undefined) return undefined;
    if (keyring.strangers.take(this.#address, clock.now()) <= 0) return undefined;
    this.#isLate = true;
    return TOO_MANY_GUESSES;
  }

  /**
   * Whether the token is valid, and the optional user name matches its name. While no token is
   * needed, the user `default` may have any other password, as at a Redis without a password.
   */
  authenticate(token: ByteString, user: ByteString | undefined): boolean {
    const principal = this.#accounts.parts.keyring.find(token);
    const isSame =
      user === undefined || user === "default" || user === bytesOf(principal?.name ?? "");
    const isEverybody = this.needsNoPassword && user === "default" && !beginsLikeToken(token);
    if (!isEverybody && (principal === undefined || !isSame)) return false;
    this.leave();
    this.#principal = principal;
    this.#bindToRights(principal ?? EVERYBODY);
    return true;
  }

  /** The connection was closed. */
  close(): void {
    this.#hasGone = true;
    this.leave();
  }

  /** The connection was reset, or is closed. */
  leave(): void {
    this.#forget?.();
    this.#forget = undefined;
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
    this.#principal = undefined;
  }

  get #allowance(): RateAllowance | undefined {
    return this.#accounts.parts.keyring.allowances.of(this.#principal ?? EVERYBODY);
  }

  /** Counts the transferred bytes for the following commands. */
  spend(bytes: number): void {
    this.#allowance?.spend(bytes, this.#accounts.parts.clock.now());
  }

  /** Runs commands, with a delay if one of them exceeded a limit. */
  inTime(run: () => void): void {
    if (this.#isLate) this.#accounts.parts.clock.after(LATE_MS, run);
    else run();
    this.#isLate = false;
  }

  /** Returns the refusal of a command that exceeds the limits of its token. */
  refusalOfMore(words: readonly ByteString[]): Action | undefined {
    const allowance = this.#allowance;
    if (allowance === undefined && this.#accounts.parts.watches === undefined) return undefined;
    const name = words[0]?.toLowerCase() ?? "";
    if (FREE.has(name)) return undefined;
    if (allowance !== undefined && allowance.take(this.#accounts.parts.clock.now()) > 0) {
      this.#isLate = true;
      return TOO_MUCH;
    }
    if (!SUBSCRIBING.has(name) || this.#unsubscribe !== undefined) return undefined;
    const free = this.#accounts.parts.watches?.take(this.#address);
    if (typeof free === "string") return fail(`UNAVAILABLE ${free}`);
    const forget = allowance?.openWatch();
    if (allowance !== undefined && forget === undefined) {
      free?.();
      return TOO_MANY_WATCHES;
    }
    this.#unsubscribe = () => {
      free?.();
      forget?.();
    };
    return undefined;
  }

  /**
   * Returns the refusal of a command that the caller may not send. Must be called before the
   * command is compiled, which may already change the connection.
   */
  refusalOf(words: readonly ByteString[], command: CommandDescription): Action | undefined {
    const caller = this.#caller;
    this.#bindToRights(caller);
    if (caller === EVERYBODY || caller?.isAdmin === true) return undefined;
    const name = words[0]?.toLowerCase() ?? "";
    if (caller === undefined) return BEFORE_ALL.has(name) ? undefined : NO_AUTH;
    if (command.isForAll !== true && !mayUseChannels(caller, name, words)) return NO_CHANNEL;
    switch (name) {
      case "client":
        return words[1]?.toLowerCase() === "kill" ? NO_CLIENTS : undefined;
      case "script":
        return words[1]?.toLowerCase() === "flush" ? NO_FLUSH : undefined;
      // The only setting is that of events, which nobody gets without a right to read.
      case "config": {
        const mayRead = caller.roles.some((role) => role.may.includes("read"));
        return words[1]?.toLowerCase() === "set" && !mayRead ? NO_CONFIG : undefined;
      }
      case "slowlog":
        return NO_SLOWLOG;
      case "watch":
        return mayReadKeys(caller, words, command) ? undefined : NO_KEYS;
      default:
        return undefined;
    }
  }

  /** Returns the refusal of an action that the caller may not execute. */
  refusalOfAction(
    action: Action,
    words: readonly ByteString[],
    command: CommandDescription,
  ): Action | undefined {
    const caller = this.#caller;
    if (caller === EVERYBODY || caller === undefined || caller.isAdmin) return undefined;
    if (BEFORE_ALL.has(words[0]?.toLowerCase() ?? "")) return undefined;
    return mayDo(caller, action, words, command) ? undefined : NO_KEYS;
  }
}

/** A token sees database 0, and those that its roles name. */
export function sees(caller: Caller, database: number): boolean {
  return database === 0 || uses(caller, database);
}

function uses(caller: Caller, database: number): boolean {
  if (caller === EVERYBODY || caller.isAdmin) return true;
  return caller.roles.some(({ prefix }) => databaseOf(prefix) === database);
}

/** Whether all reads and writes are allowed. */
export function mayDo(
  caller: Principal,
  action: Action,
  words: readonly ByteString[],
  command: CommandDescription,
): boolean {
  switch (action.kind) {
    // Queued commands were checked when they arrived.
    case "now":
    case "exec":
    // The leader checks each command of a script.
    case "call":
    case "call-transaction":
      return true;
    case "read":
      return action.keys.every((key) => may(caller, { right: "read", key }));
    case "ask":
      return areReadable(caller, action.operations);
    case "take":
      return action.keys.every((key) => areReadable(caller, [action.operation(key)]));
    case "follow":
      return areReadable(caller, action.attempt().operations);
    case "derived":
      return (
        areReadable(caller, action.reads) &&
        action.needs.every((need) => may(caller, need)) &&
        (action.prefixes ?? []).every((prefix) => may(caller, readsFrom(prefix)))
      );
    case "write":
      return mayWrite(caller, action);
    case "look":
    case "long": {
      const { keysLike } = action;
      if (command.keys[0] !== 0) return mayReadKeys(caller, words, command);
      return may(caller, keysLike === undefined ? EVERYTHING : readsFrom(literalPrefix(keysLike)));
    }
  }
}

export function mayWrite(caller: Principal, { step }: Pick<Write, "step">): boolean {
  return ofStep(step, stringOf, (need) => may(caller, need)) === undefined;
}

function areReadable(caller: Principal, operations: readonly Operation<Bytes>[]): boolean {
  return operations.every((operation) => {
    const step = { kind: "operation", operation } as const;
    return ofStep(step, stringOf, (need) => may(caller, need)) === undefined;
  });
}

function mayReadKeys(
  caller: Principal,
  words: readonly ByteString[],
  command: CommandDescription,
): boolean {
  const last = lastKeyOf(words, command);
  return words.every(
    (key, at) => !isKeyAt(at, last, command) || may(caller, { right: "read", key }),
  );
}

export function writtenKeys(step: Write["step"]): readonly Keys<ByteString>[] {
  return writtenBy(step, stringOf);
}

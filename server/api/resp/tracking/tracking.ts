/**
 * CLIENT TRACKING for one connection.
 *
 * Invariant: a reply with an outdated value is followed by an invalidation. Clients overlook an
 * invalidation that comes before the reply, so it is repeated behind the run that reads the key.
 * It cannot simply wait for that run, which may block while the client has an older copy.
 */
import { type ByteString, nameOf } from "../../../kv/index.ts";
import type { Action } from "../action.ts";
import type { Account } from "../connection/accounts.ts";
import type { RespLimits } from "../limits.ts";
import { Reply } from "../wire/reply.ts";
import { type Describe, type KeyAccess, keyAccessOf } from "./key-access.ts";
import type { ClientCache, TrackingTable } from "./tracking-table.ts";

export type TrackingMode = "all" | "optin";

interface TrackingParts {
  readonly table: TrackingTable;
  readonly describe: Describe;
  readonly limits: RespLimits;
  readonly account: Pick<Account, "mayRead">;
  readonly send: (text: ByteString) => void;
}

export class Tracking implements ClientCache {
  readonly mode: TrackingMode;
  /** CLIENT CACHING YES has chosen the next command or transaction. */
  isCaching = false;
  readonly #parts: TrackingParts;
  readonly #accesses = new WeakMap<Action, KeyAccess>();
  /** The keys that the run in progress reads, and those of them that were invalidated meanwhile. */
  #reading: ReadonlySet<ByteString> | undefined;
  #outdated: ByteString[] = [];

  constructor(mode: TrackingMode, parts: TrackingParts) {
    this.mode = mode;
    this.#parts = parts;
  }

  /** Must be called for every command when it is compiled. */
  compiled(
    action: Action,
    words: readonly ByteString[],
    database: number,
    isInTransaction: boolean,
  ): void {
    const isCached = this.mode === "all" || this.isCaching;
    if (!isInTransaction && words[0]?.toLowerCase() !== "client") this.isCaching = false;
    if (action.kind === "now") return;
    const commands = "commands" in action ? action.commands : [words];
    const { reads, writes } = keyAccessOf(commands, database, this.#parts.describe);
    // A script may name keys that its caller must not observe.
    const cached = isCached ? reads.filter((key) => this.#parts.account.mayRead(key)) : [];
    this.#accesses.set(action, { reads: cached, writes });
  }

  /** Must be called before the run reads or writes anything. */
  beginRun(run: readonly Action[]): void {
    const accesses = run.flatMap((action) => this.#accesses.get(action) ?? []);
    for (const { writes } of accesses) this.#invalidateOwn(writes);
    const keys = accesses.flatMap(({ reads }) => reads);
    if (keys.length > this.#parts.limits.trackedAtOnceMax) this.#outdated = keys;
    else if (keys.length > 0) {
      this.#reading = new Set(keys);
      this.#parts.table.add(this, keys);
    }
  }

  /** The replies of the run were sent. */
  endRun(): void {
    const outdated = this.#outdated;
    this.#reading = undefined;
    this.#outdated = [];
    this.invalidate(outdated);
  }

  invalidate(keys: readonly ByteString[]): void {
    if (keys.length === 0) return;
    for (const key of keys) if (this.#reading?.has(key) === true) this.#outdated.push(key);
    this.#send(keys);
  }

  close(): void {
    this.#parts.table.removeAll(this);
  }

  /**
   * A client must read its own writes, but a follower may answer a write before it applies it. The
   * keys stay tracked after a flush, which may fail, and whose message some clients ignore.
   */
  #invalidateOwn(writes: KeyAccess["writes"]): void {
    if (writes === "all") this.#send(writes);
    else this.invalidate(writes.filter((key) => this.#parts.table.remove(this, key)));
  }

  #send(keys: readonly ByteString[] | "all"): void {
    const message = new Reply();
    message.protocol = 3;
    message.push(2);
    message.bulk("invalidate");
    if (keys === "all") message.none();
    else message.bulks(keys.map(nameOf));
    this.#parts.send(message.take());
  }
}

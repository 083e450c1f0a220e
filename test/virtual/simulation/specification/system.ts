/** The cluster's data about itself, implemented a second time as a map of names. */
import type { Victim } from "../../../../server/kv/2-commands/command/eviction.ts";
import type { SystemWrite } from "../../../../server/kv/2-commands/command/system-write.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import { RECORD_BYTES, type Versions } from "./versions.ts";

interface Noted {
  readonly value: string;
  readonly revision: number;
  /** 0 if the note does not expire. */
  readonly expiresAt: number;
}

interface PlainQuota {
  readonly prefix: string;
  readonly bytesMax: number;
  readonly keysMax: number;
  readonly policy: string | undefined;
}

const QUOTA = "quota/";

export class PlainSystem {
  evicted = 0;
  protectsQueueKeys = false;
  readonly #versions: Versions;
  readonly #notes = new Map<string, Noted>();

  constructor(versions: Versions) {
    this.#versions = versions;
  }

  /** The maximum number of sessions, if the cluster has a setting for it. */
  get sessionsMax(): number | undefined {
    const note = this.#notes.get("setting/sessions-max");
    return note === undefined ? undefined : Number(note.value);
  }

  /** Whether the cluster has a budget of its own. No simulated client reaches the default one. */
  get hasTinyBudget(): boolean {
    return this.#notes.has("setting/command-elements-max");
  }

  /** How many entries of a stream one step of a run delivers: a third of the budget. */
  get deliveredMax(): number {
    return Math.ceil(
      Number(this.#notes.get("setting/command-elements-max")?.value ?? Infinity) / 3,
    );
  }

  get needsTokens(): boolean {
    return this.#notes.has("setting/tokens");
  }

  /** A token that is due at `time` does not count. */
  mayWrite(author: number, time: number): boolean {
    if (!this.needsTokens) return true;
    return [...this.#notes].some(
      ([name, { expiresAt }]) =>
        name.startsWith(`token/${author}/`) && (expiresAt || Infinity) > time,
    );
  }

  get #quotas(): readonly PlainQuota[] {
    return [...this.#notes].flatMap(([name, { value }]) => {
      if (!name.startsWith(QUOTA)) return [];
      const [bytes = 0, keys = 0, , , policy] = value.split(" ");
      const limits = { bytesMax: Number(bytes) || Infinity, keysMax: Number(keys) || Infinity };
      return { prefix: name.slice(QUOTA.length), ...limits, policy };
    });
  }

  /** Returns the notes whose names have this prefix, in the order of their names. */
  list(prefix: string): readonly (readonly [name: string, note: Noted])[] {
    const notes = [...this.#notes].filter(([name]) => name.startsWith(prefix));
    return notes.sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /** Returns infinity if the prefix has no quota. */
  bytesMaxOf(prefix: string): number {
    return this.#quotas.find((quota) => quota.prefix === prefix)?.bytesMax ?? Infinity;
  }

  /** Whether the quotas of the key allow this value, if they evict all that they may. */
  hasRoomFor(key: string, value: string): boolean {
    const own = this.#versions.find(key);
    const moreBytes = value.length - (own?.value.length ?? -(key.length + RECORD_BYTES));
    const moreKeys = own === undefined ? 1 : 0;
    return this.#quotas.every((quota) => {
      if (!key.startsWith(quota.prefix)) return true;
      const stays = (other: string): boolean => other === key || !this.#mayEvict(quota, other);
      const before = this.#versions.sizeOf(quota.prefix, stays);
      const isHeavy = moreBytes > 0 && before.bytes + moreBytes > quota.bytesMax;
      return !isHeavy && !(moreKeys > 0 && before.keys + moreKeys > quota.keysMax);
    });
  }

  /** The quota and all narrower quotas of the key must agree. */
  #mayEvict(quota: PlainQuota, key: string): boolean {
    const record = this.#versions.find(key);
    if (record === undefined || record.lease !== 0 || !key.startsWith(quota.prefix)) return false;
    const isOfQueue =
      record.expiresAt > 0
        ? key.includes(":once/") && record.value === ""
        : key.includes(":schedule/") &&
          record.value.length <= 64 &&
          String(record.value).startsWith('{"after":');
    if (isOfQueue && this.protectsQueueKeys) return false;
    return this.#quotas
      .filter(({ prefix }) => key.startsWith(prefix) && prefix.length >= quota.prefix.length)
      .every(
        ({ policy }) => policy === "allkeys" || (policy === "volatile" && record.expiresAt > 0),
      );
  }

  evict(victims: readonly Victim<string>[]): KvResult {
    const next = this.#versions.revision + 1;
    const before = this.evicted;
    for (const { key, revision } of victims) {
      const isWanted = this.#quotas.some((quota) => {
        const { bytes, keys } = this.#versions.sizeOf(quota.prefix);
        return (bytes > quota.bytesMax || keys > quota.keysMax) && this.#mayEvict(quota, key);
      });
      if (!isWanted || this.#versions.find(key)?.revision !== revision) continue;
      this.#versions.remove(key, next, "evicted");
      this.evicted += 1;
    }
    return { kind: "deleted", deleted: this.evicted - before, revision: this.#versions.revision };
  }

  /** Begins an entry with this stamp. All notes that are due expire at this revision. */
  expire(time: number, revision: number): void {
    for (const [name, { expiresAt }] of this.#notes) {
      if (expiresAt === 0 || expiresAt > time) continue;
      this.#notes.delete(name);
      this.#versions.advance(revision);
    }
  }

  write({ compares, changes }: SystemWrite, time: number): KvResult {
    const succeeded = compares.every(
      ({ name, revision }) => (this.#notes.get(name)?.revision ?? 0) === revision,
    );
    // The leader's note about the clocks uses no revision.
    if (succeeded && changes[0]?.name !== "setting/clock-offset-ms") {
      const revision = this.#versions.revision + 1;
      for (const { name, value, ttlMs } of changes) {
        if (value === undefined) this.#notes.delete(name);
        else {
          const expiresAt = ttlMs === 0 ? 0 : time + ttlMs;
          this.#notes.set(name, { value, revision, expiresAt });
        }
      }
      this.#versions.advance(revision);
    }
    return { kind: "transaction", succeeded, revision: this.#versions.revision, results: [] };
  }
}

/** The cluster's data about itself, implemented a second time as a map of names. */
import type { SystemWrite } from "../../../../server/kv/2-commands/command/system-write.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import { RECORD_BYTES, type Versions } from "./versions.ts";

interface Noted {
  readonly value: string;
  readonly revision: number;
  /** 0 if the note does not expire. */
  readonly expiresAt: number;
}

const QUOTA = "quota/";

export class PlainSystem {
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

  mayWrite(author: number): boolean {
    if (!this.#notes.has("setting/tokens")) return true;
    return [...this.#notes.keys()].some((name) => name.startsWith(`token/${author}/`));
  }

  /** Whether the quotas on prefixes of the key allow this value. */
  hasRoomFor(key: string, value: string): boolean {
    for (const [name, { value: limits }] of this.#notes) {
      const prefix = name.startsWith(QUOTA) ? name.slice(QUOTA.length) : undefined;
      if (prefix === undefined || !key.startsWith(prefix)) continue;
      const [bytesMax = 0, keysMax = 0] = limits.split(" ").map(Number);
      const before = this.#versions.sizeOf(prefix);
      const own = this.#versions.find(key);
      const moreBytes = value.length - (own?.value.length ?? -(key.length + RECORD_BYTES));
      const moreKeys = own === undefined ? 1 : 0;
      const isHeavy = bytesMax > 0 && moreBytes > 0 && before.bytes + moreBytes > bytesMax;
      if (isHeavy || (keysMax > 0 && moreKeys > 0 && before.keys + moreKeys > keysMax))
        return false;
    }
    return true;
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
    if (succeeded) {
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

/** A log for the tests that pin the meaning of a feature level with digests. */
import assert from "node:assert/strict";
import type { QuotaLimits } from "../../../clients/contract.ts";
import { encodeCommands } from "../../../raft/index.ts";
import { listAfterPause } from "../../../raft/testing/messages.ts";
import { EngineStore } from "../1-store/engine-store/engine-store.ts";
import { ShortKeyEngine } from "../1-store/engines/testing/btree.ts";
import { openMemoryStore } from "../1-store/memory/memory-store.ts";
import type { OpenStore } from "../1-store/records/record-store.ts";
import { quotaToName, quotaToValue } from "../3-execution/system/quota-record.ts";
import {
  encodeOperation,
  encodeSystemWrite,
  type KvResult,
  KvStateMachine,
  type Operation,
} from "../index.ts";
import { LogWriter } from "./entries.ts";
import { digestOf, outcomeOf } from "./samples.ts";

const WALL_CLOCK_START_MS = 1_800_000_000_000;
export const STORES: Readonly<Record<string, OpenStore>> = {
  memory: openMemoryStore,
  engine: (...parts) => new EngineStore(new ShortKeyEngine(), ...parts),
};
export const PUT = {
  kind: "put",
  type: "binary",
  condition: { kind: "none" },
  expiry: { kind: "none" },
  wantPrevious: false,
} as const;
export const CLAIM = {
  does: "claim",
  limit: 1,
  bytesMax: 1024 * 1024,
  visibilityMs: 1_000,
  hasReceipts: true,
  onlyPending: false,
  deadLetter: undefined,
} as const;

export interface Digests {
  readonly results: string;
  readonly states: string;
}

/** Keeps the result of each command, and the state after it. */
export class RecordedLog extends LogWriter {
  /** How far the leader's wall clock is wrong. */
  clockErrorMs = 0;
  readonly #results: string[] = [];
  readonly #states: string[] = [];

  constructor(openStore: OpenStore, level: number) {
    super(new KvStateMachine({ openStore }));
    this.raiseLevel(level);
  }

  get wallMs(): number {
    return WALL_CLOCK_START_MS + this.time + this.clockErrorMs;
  }

  override apply(command: Uint8Array): KvResult {
    return this.#record(encodeCommands([command], this.wallMs));
  }

  /** Lets an outage pass, which the entry of the command names as its pause. */
  applyAfterPause(ms: number, command: Uint8Array): KvResult {
    this.wait(ms);
    return this.#record(listAfterPause(command, this.wallMs, ms));
  }

  #record(list: Uint8Array): KvResult {
    const result = super.apply(list);
    const { hash, revision, recordBytes } = this.machine;
    this.#results.push(outcomeOf(() => result));
    this.#states.push(`${hash.value} ${revision} ${recordBytes};`);
    return result;
  }

  do(operation: Operation<string>): KvResult {
    return this.apply(encodeOperation(operation, {}));
  }

  quota(prefix: string, limits: QuotaLimits): void {
    const changes = [{ name: quotaToName(prefix), value: quotaToValue(limits), ttlMs: 0 }];
    this.apply(encodeSystemWrite({ compares: [], changes }));
  }

  digests(): Digests {
    return { results: digestOf(this.#results), states: digestOf(this.#states) };
  }

  /** Fails unless each pattern matches several results. */
  assertSeen(...patterns: readonly RegExp[]): void {
    for (const pattern of patterns) {
      const { length } = this.#results.filter((result) => pattern.test(result));
      assert.ok(length >= 3, `${length} results match ${pattern}`);
    }
  }
}

/**
 * Draws operations on one queue with lanes, limits and pauses, for lane-judge.ts. The digests of
 * level 13 depend on them.
 */
import type { SeededRandom } from "../../../../../raft/index.ts";
import { withLane } from "../../../2-commands/command/job-lane.ts";
import type { Operation } from "../../../2-commands/command/operation.ts";
import type {
  JobLimits,
  QueueChange,
  Receipt,
} from "../../../2-commands/command/queue-operation.ts";
import type { StreamChange } from "../../../2-commands/command/stream-operation.ts";
import type { KvResult } from "../../../2-commands/results/result.ts";
import { packFields } from "../../formats/stream-records.ts";

/** One name is a prefix of another, and one needs two bytes for its length. */
const LANES = ["", "a", "ab", "\xff", "z".repeat(200)];
const KNOWN_MAX = 8;
const JOB = packFields(["value", "job"]);
const NEW_ENTRY = { does: "add", id: { kind: "now" }, onlyExisting: false } as const;

export class LaneDraws {
  readonly #key: string;
  readonly #deadKey: string;
  readonly #random: SeededRandom;
  /** About the time between two operations. */
  readonly #stepMs: number;
  readonly #ids: string[] = [];
  readonly #receipts: Receipt[] = [];
  readonly #planned: QueueChange<string>[] = [];
  /** For a while after each clean-up, the queue may get neither lanes nor their limits. */
  #plainDraws = 0;

  constructor(key: string, random: SeededRandom, stepMs: number, deadKey = `${key}:dead`) {
    this.#deadKey = deadKey;
    this.#key = key;
    this.#random = random;
    this.#stepMs = stepMs;
  }

  /** With the present date, it also draws jobs that share a date, and cancels or reruns jobs. */
  draw(wallMs?: number): Operation<string> {
    const key = this.#key;
    if (wallMs !== undefined && this.#random.below(8) === 0) {
      const ids = this.#receipts.slice(-1).map(({ id }) => id);
      if (this.#random.below(4) === 0)
        return { kind: "change-queue", key, change: { does: "cancel", ids } };
      const everyMs = 40 * this.#stepMs;
      const atMs = Math.ceil(wallMs / everyMs) * everyMs;
      return { kind: "add-job", key, value: this.#entry(), delayMs: 0, atMs };
    }
    const latest = wallMs === undefined ? undefined : this.#receipts.at(-1);
    if (latest !== undefined && this.#random.below(16) === 0)
      return { kind: "change-queue", key, change: { does: "rerun", receipt: latest } };
    this.#plainDraws -= 1;
    if (this.#random.below(150) === 0) this.#planCleanUp();
    const dice = this.#random.below(100);
    const change = this.#planned.shift() ?? (dice < 65 ? this.#change() : undefined);
    if (change !== undefined) return { kind: "change-queue", key, change };
    const receipt = this.#receipts.at(-1);
    if (dice < 68 && receipt !== undefined) return { kind: "acknowledge-job", key, receipt };
    if (dice < 74) return { kind: "change-stream", key, change: this.#ofRedis() };
    const delayMs = this.#random.below(5) === 0 ? this.#time() : 0;
    return { kind: "add-job", key, value: this.#entry(), delayMs, atMs: 0 };
  }

  learn(operation: Operation<string>, result: KvResult | undefined): void {
    if (result?.kind !== "elements") return;
    const ids = result.items.flatMap((item) => item?.name ?? []);
    this.#ids.push(...ids);
    if (operation.kind === "change-queue" && operation.change.does === "claim")
      this.#receipts.push(...ids.map((id) => ({ id, revision: result.count })));
    for (const known of [this.#ids, this.#receipts]) known.splice(0, known.length - KNOWN_MAX);
  }

  #planCleanUp(): void {
    for (const lane of LANES) {
      this.#planned.push({ does: "set-lane-limits", lane, limits: {} }, { does: "resume", lane });
      this.#planned.push({ does: "cancel-lane", lane, isContinued: false });
    }
    this.#planned.push({ does: "resume", lane: undefined });
    this.#planned.push({ does: "set-limits", limits: {}, eachLane: {} });
    this.#plainDraws = this.#planned.length + this.#pick([0, 40]);
  }

  #change(): QueueChange<string> {
    const dice = this.#random.below(100);
    const deadLetter = this.#pick([undefined, { to: this.#deadKey, maxDeliveries: 2 }]);
    if (dice < 42) {
      const wanted = { limit: this.#pick([1, 1, 2, 6]), visibilityMs: this.#time(), deadLetter };
      return { does: "claim", bytesMax: 1e6, hasReceipts: true, onlyPending: false, ...wanted };
    }
    if (dice >= 84) return this.#setting();
    const receipts = this.#some(this.#receipts);
    const delayMs = this.#pick([0, this.#time()]);
    return this.#pick<QueueChange<string>>([
      { does: "acknowledge", receipts },
      { does: "acknowledge", receipts: [...this.#receipts] },
      { does: "renew", receipts, visibilityMs: this.#time() },
      { does: "renew", receipts: [...this.#receipts], visibilityMs: this.#time() },
      { does: "release", receipts, delayMs, deadLetter },
      { does: "fail", receipts, delayMs, deadLetter, error: "failed" },
      { does: "postpone", receipts, delayMs },
      { does: "promote", ids: this.#some(this.#ids) },
      { does: "cancel", ids: this.#some(this.#ids) },
      { does: "add", value: this.#entry(), delayMs: this.#time() },
    ]);
  }

  #setting(): QueueChange<string> {
    const { ordered: _, ...limits } = this.#limits();
    const isPlain = this.#plainDraws > 0;
    const lane = this.#pick(LANES);
    const ofQueue: readonly QueueChange<string>[] = [
      { does: "set-limits", limits, eachLane: isPlain ? {} : this.#limits() },
      { does: "set-limits", limits: {}, eachLane: isPlain ? {} : this.#limits() },
      { does: "pause", lane: undefined, forMs: this.#time() },
      { does: "resume", lane: undefined },
    ];
    if (isPlain) return this.#pick(ofQueue);
    return this.#pick<QueueChange<string>>([
      ...ofQueue,
      { does: "set-lane-limits", lane, limits: this.#limits() },
      { does: "set-lane-limits", lane, limits: {} },
      { does: "pause", lane, forMs: this.#pick([undefined, this.#time(), this.#time()]) },
      { does: "resume", lane },
      { does: "resume", lane: this.#pick(LANES) },
      { does: "cancel-lane", lane, isContinued: false },
    ]);
  }

  #ofRedis(): StreamChange<string> {
    const trim = { by: "length", length: this.#pick([5, 12]), limit: 0xffff_ffff } as const;
    const claimed = this.#some(this.#receipts).map(({ id }) => id);
    return this.#pick<StreamChange<string>>([
      { ...NEW_ENTRY, value: withLane(this.#pick(LANES), JOB), trim: undefined },
      { ...NEW_ENTRY, value: this.#entry(), trim },
      { does: "delete", ids: this.#some(this.#ids) },
      { does: "acknowledge", group: "workers", ids: claimed },
      { does: "trim", trim },
    ]);
  }

  #limits(): JobLimits {
    const rate = { count: this.#pick([1, 2, 4]), perMs: this.#pick([10, 30]) * this.#stepMs };
    return {
      concurrency: this.#pick([undefined, undefined, 1, 3]),
      rate: this.#pick([undefined, rate]),
      ordered: this.#pick([undefined, undefined, false, true]),
    };
  }

  #entry(): string {
    return this.#plainDraws > 0 ? JOB : withLane(this.#pick(LANES), JOB);
  }

  #time(): number {
    return this.#pick([1, 4, 10, 25]) * this.#stepMs;
  }

  /** May name one twice. */
  #some<Item>(items: readonly Item[]): readonly Item[] {
    const length = items.length === 0 ? 0 : 1 + this.#random.below(2);
    return Array.from({ length }, () => this.#pick(items));
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }
}

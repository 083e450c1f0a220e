/** Production replicas in virtual time, with real sizes and timeouts, and a limited capacity. */
import assert from "node:assert/strict";
import { encodePut } from "../../../server/kv/index.ts";
import { KIB, MIB } from "../../../server/platform/limits.ts";
import type { WriteCaller, WriteOutcome } from "../../../server/replica/outcome.ts";
import {
  GuardedCluster,
  type GuardedNode,
  type OwnSettings,
} from "../divergence/guarded-cluster.ts";

export const TIMEOUT_MS = 5_000;
export const VALUE_BYTES = 32 * KIB;
/** Together 4 MiB. */
export const KEYS = 128;
const VALUE = Buffer.alloc(VALUE_BYTES, "v");
const SHORT = { revisionsMax: 10, bytesMax: 64 * MIB };
const HISTORY = { ...SHORT, ageMsMax: 1_000, endless: SHORT };

export class BusyCluster extends GuardedCluster {
  /** How often each outcome, or reason of a refusal, has occurred. */
  readonly outcomes: Record<string, number> = {};
  valueBytes = VALUE_BYTES;
  #sent = 0;
  #answered = 0;

  constructor(nodes = 3) {
    super(1, nodes, undefined, { history: HISTORY });
    for (const { drive } of this.nodes) drive.isAmple = true;
    this.until("all nodes are ready", () => this.nodes.every(({ replica }) => replica.isReady));
  }

  override get logSizes(): GuardedCluster["logSizes"] {
    return { snapshotEntries: 1e9, segmentBytes: 4 * MIB };
  }

  override get ownSettings(): OwnSettings {
    return { timing: { requestTimeoutMs: TIMEOUT_MS }, snapshots: { memoryBytesMax: 4 * MIB } };
  }

  get follower(): GuardedNode {
    return this.followers[0] ?? assert.fail("no follower");
  }

  get applied(): number {
    return this.outcomes["applied"] ?? 0;
  }

  get snapshotsSent(): number {
    return this.lines.filter((line) => line.endsWith("sending a snapshot")).length;
  }

  /** Lets the node apply so many commands a second at most. */
  limit({ machine, clock }: GuardedNode, perSecond: number): void {
    const { applyShort } = machine;
    machine.applyShort = (entries, answer) =>
      applyShort.call(machine, entries, (...result) => {
        clock.work(1_000 / perSecond);
        answer(...result);
      });
  }

  /** From now on, other input takes so much of each pass of the node's event loop. */
  flood({ clock }: GuardedNode, passMs: number): void {
    const take = (): void => {
      clock.work(passMs);
      clock.deliver(take);
    };
    clock.deliver(take);
  }

  put(node: GuardedNode, caller?: WriteCaller, done?: () => void): void {
    const value = VALUE.subarray(0, this.valueBytes);
    const command = encodePut({ key: `k${this.#sent++ % KEYS}`, value, type: "text" });
    const count = (outcome: WriteOutcome): void => {
      const name = outcome.kind === "applied" ? outcome.kind : outcome.reason;
      this.outcomes[name] = (this.outcomes[name] ?? 0) + 1;
      this.#answered += 1;
      done?.();
    };
    node.clock.deliver(() => node.replica.submit({ command, forward: true, caller }, count));
  }

  /** Sends all writes at once, and waits for their answers. */
  putAll(count: number, node = this.leader, caller?: WriteCaller): void {
    for (let sent = 0; sent < count; sent += 1) this.put(node, caller);
    this.untilAnswered();
  }

  /** Starts clients that each wait for their answer, and write for ever. */
  saturate(clients: number): void {
    const { leader } = this;
    const next = (): void => this.put(leader, undefined, next);
    for (let client = 0; client < clients; client += 1) next();
  }

  /** Calls `send` at a fixed rate, and returns how many writes a second were applied meanwhile. */
  offer(perSecond: number, seconds: number, send: () => void): number {
    const before = this.applied;
    for (let sent = 0; sent < perSecond * seconds; sent += 1) {
      send();
      this.run(1_000 / perSecond);
    }
    return (this.applied - before) / seconds;
  }

  rateFor(seconds: number): number {
    return this.offer(1, seconds, () => {});
  }

  /** Returns how long it took. */
  untilAnswered(): number {
    const fromMs = this.scheduler.nowMs;
    this.until("all writes are answered", () => this.#answered === this.#sent);
    return this.scheduler.nowMs - fromMs;
  }

  untilLevel(node: GuardedNode): void {
    const isLevel = (): boolean =>
      node.replica.raft.lastIndex >= this.leader.replica.raft.commitIndex;
    this.until(`node ${node.id} is level and ready`, () => node.replica.isReady && isLevel());
  }
}

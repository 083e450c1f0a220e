/**
 * Notices that the node's own work holds the event loop, and vouches for the node meanwhile: a
 * second thread tells the peers that it is alive and working (../peer/vouching/).
 *
 * The evidence is the work itself, whose loops report their steps (platform/progress.ts). A stopped
 * process, a blocked host program, a hanging disk and most endless loops report none, so the node
 * falls silent. Work that reports steps for ever is vouched for up to a bound. A node is also
 * vouched for while it waits for a checkpoint that makes progress (checkpoint-wait.ts).
 */
import type { Clock, ClusterTime, MonotonicMs, RaftNode } from "../../../raft/index.ts";
import type { ReplicaTiming } from "../options.ts";
import type { Vouching } from "../peer/index.ts";

/** Work that is known to be long has stretches without steps, such as a collection of garbage. */
const STRETCH_ELECTION_TIMEOUTS = 4;
/** On a busy machine, a hold may take longer than its bound, but not longer than this. */
const BUSY_MACHINE_MS = 60_000;
/** A request is read in one pass of the event loop, and proposed or forwarded in a later one. */
const CATCH_UP_TICKS_MIN = 3;

interface Deps {
  readonly node: Pick<RaftNode, "role" | "term" | "clusterTime" | "worked">;
  readonly clock: Pick<Clock, "now">;
  readonly timing: ReplicaTiming;
  /** The CPU time of this thread. */
  readonly cpuMs: () => number;
  /** How much CPU time of one hold may be vouched for. */
  readonly boundMs: () => number;
  readonly vouch: (vouching: Vouching | undefined) => void;
  /** Called when a hold begins, so that a tick follows its end soon. */
  readonly wake: () => void;
  /** Called with each part of a hold, before the Raft node learns of it. */
  readonly held: (durationMs: number) => void;
}

/** The time from the first step after a tick until the next tick. */
interface Hold {
  readonly fromMs: MonotonicMs;
  readonly fromTime: ClusterTime;
  /** Includes the hold before this one if the node has not caught up in between. */
  readonly behindSince: ClusterTime;
  countedMs: MonotonicMs;
  /** The CPU time at the first vouch. */
  fromCpuMs?: number;
  isLong: boolean;
}

export class OwnWork {
  readonly #deps: Deps;
  #hold: Hold | undefined;
  /** The last hold that outlasted a heartbeat interval, until its requests have been read. */
  #behind: { readonly hold: Hold; ticksLeft: number } | undefined;
  #waitVouchedMs = Number.NEGATIVE_INFINITY;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get isAtRest(): boolean {
    return this.#hold === undefined && this.#behind === undefined;
  }

  /** The time from which requests may have arrived that this node has not read. */
  get behindSince(): ClusterTime {
    return this.#behind?.hold.behindSince ?? Number.POSITIVE_INFINITY;
  }

  /** The time up to which this node has read all requests. */
  get readUpTo(): ClusterTime {
    const { node, clock } = this.#deps;
    return Math.min(this.behindSince, node.clusterTime(clock.now()));
  }

  readonly progressed = (isPausing = false): void => {
    if (isPausing) this.#beginStretch();
    const { clock, timing } = this.#deps;
    const nowMs = clock.now();
    const hold = this.#hold ?? this.#begin(nowMs);
    if (nowMs - hold.countedMs < timing.heartbeatMs) return;
    this.#count(hold, nowMs);
    this.#vouch(hold, nowMs, 0);
  };

  /** Does work that is known to be long. */
  run(work: () => void): void {
    const hold = this.#beginStretch();
    work();
    this.#count(hold, this.#deps.clock.now());
  }

  #beginStretch(): Hold {
    const { clock, timing } = this.#deps;
    const nowMs = clock.now();
    const hold = this.#hold ?? this.#begin(nowMs);
    hold.isLong = true;
    this.#vouch(hold, nowMs, Math.max(0, hold.countedMs + timing.heartbeatMs - nowMs));
    return hold;
  }

  /** The event loop turns. `isWaiting`: requests may still wait because of the last hold. */
  tick(isWaiting: boolean): void {
    if (this.#hold?.isLong === true) this.#deps.vouch(undefined);
    this.#hold = undefined;
    if (this.#behind === undefined || isWaiting) return;
    this.#behind.ticksLeft -= 1;
    if (this.#behind.ticksLeft < 0) this.#behind = undefined;
  }

  /** Vouches once per heartbeat for a node whose wait belongs to its last hold. */
  vouchForWait(nowMs: MonotonicMs): void {
    const { node, timing, vouch } = this.#deps;
    if (nowMs - this.#waitVouchedMs < timing.heartbeatMs) return;
    this.#waitVouchedMs = nowMs;
    const once = { behindSince: this.readUpTo, afterMs: 0, forMs: 0 };
    if (node.role === "leader") vouch({ ...once, leadsIn: node.term });
    else vouch({ ...once, leadsIn: 0, isWaiting: true });
  }

  #begin(nowMs: MonotonicMs): Hold {
    const fromTime = this.#deps.node.clusterTime(nowMs);
    const behindSince = this.#behind?.hold.fromTime ?? fromTime;
    this.#hold = { fromMs: nowMs, fromTime, behindSince, countedMs: nowMs, isLong: false };
    this.#deps.wake();
    return this.#hold;
  }

  #count(hold: Hold, nowMs: MonotonicMs): void {
    const { node, timing, held } = this.#deps;
    const { heartbeatMs, tickMs } = timing;
    const durationMs = nowMs - hold.countedMs;
    hold.countedMs = nowMs;
    if (nowMs - hold.fromMs >= heartbeatMs) {
      this.#behind = { hold, ticksLeft: Math.max(CATCH_UP_TICKS_MIN, heartbeatMs / tickMs) };
    }
    held(durationMs);
    node.worked(durationMs, nowMs);
  }

  #vouch(hold: Hold, nowMs: MonotonicMs, afterMs: number): void {
    const { node, timing, boundMs, vouch } = this.#deps;
    const { fromMs, behindSince, isLong } = hold;
    const cpuMs = this.#deps.cpuMs();
    hold.fromCpuMs ??= cpuMs;
    const untilMs = fromMs + Math.max(boundMs(), BUSY_MACHINE_MS);
    const leftMs = Math.min(hold.fromCpuMs + boundMs() - cpuMs, untilMs - nowMs);
    if (leftMs < 0) return;
    const stretchMs = isLong ? STRETCH_ELECTION_TIMEOUTS * timing.electionTimeoutMs : 0;
    const leadsIn = node.role === "leader" ? node.term : 0;
    vouch({ leadsIn, behindSince, afterMs, forMs: Math.min(stretchMs, leftMs) });
  }
}

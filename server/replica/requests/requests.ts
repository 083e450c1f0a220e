/**
 * Manages the requests of clients: writes and reads. Belongs to the loop, which reports the start
 * and the end of each turn and what was applied.
 */

import type { Clock, Entry, LogIndex, Member, MonotonicMs, RaftNode } from "../../../raft/index.ts";
import type { Storage } from "../../../storage/index.ts";
import type { Trust } from "../health/state-guard.ts";
import type { LongWork } from "../long-work/long-work.ts";
import type { Quota, ReplicatedMachine } from "../options.ts";
import type { Transport } from "../peer/index.ts";
import type { Checkpoints } from "../snapshots/checkpoints.ts";
import type { CallRunner } from "./calls.ts";
import type { Dates } from "./dates.ts";
import type { DryRunner } from "./dry-runs.ts";
import type { EvictionsDeps } from "./evictions.ts";
import type { LongRules } from "./long-commands.ts";
import { Reads } from "./reads.ts";
import { ResultRoom } from "./result-room.ts";
import { Service } from "./service.ts";
import { Throttle } from "./throttle.ts";
import { Writes } from "./writes.ts";

interface Deps<Result> extends Pick<EvictionsDeps, "eviction" | "tell"> {
  readonly node: RaftNode;
  readonly storage: Storage;
  readonly machine: Pick<
    ReplicatedMachine<unknown>,
    "revision" | "isShortOfMemory" | "featureLevel"
  >;
  readonly clock: Clock;
  readonly wallClock: () => number;
  readonly self: { readonly id: number; readonly incarnation: number };
  /** The members according to this node's settings. */
  readonly settings: readonly Member[];
  readonly requestTimeoutMs: number;
  readonly hasLease: () => boolean;
  readonly appliedIndex: LogIndex;
  readonly accepts: (command: Uint8Array, featureLevel: number) => boolean;
  readonly isRenewal: ((command: Uint8Array) => boolean) | undefined;
  readonly dates: Dates;
  readonly keepsWriteOrder: boolean;
  readonly quota: Quota | undefined;
  readonly calls: CallRunner<Result> | undefined;
  readonly dryRuns: DryRunner | undefined;
  readonly longRules: LongRules<Result> | undefined;
  readonly longWork: LongWork;
  readonly checkpoints: Checkpoints | undefined;
  /** Whether there is a connection to the member now. */
  readonly isLinked: (id: number) => boolean;
  /** Whether this leader holds requests after an outage (../wall-clock/). */
  readonly isHolding: () => boolean;
  readonly holdsWrites: () => boolean;
  /** Asks the loop for a turn. */
  readonly askTurn: () => void;
}

/**
 * The sizes of a node's queues. Without load they are empty, except for the remembered processes,
 * which are limited.
 */
export interface Backlog {
  readonly writes: number;
  readonly reads: number;
  /** The number of processes whose forwarded writes are counted. */
  readonly remembered: number;
}

export class Requests<Result> {
  readonly service: Service;
  readonly room: ResultRoom;
  readonly writes: Writes<Result>;
  /** The way of clients to `writes`. */
  readonly throttle: Throttle<Result>;
  readonly reads: Reads;

  constructor(deps: Deps<Result>) {
    this.service = new Service(deps.node, deps.settings, deps.requestTimeoutMs);
    const { requestClock, grace } = deps.longWork;
    const shared = { ...deps, service: this.service, requestClock, grace };
    this.room = new ResultRoom(() => deps.node.configuration.members);
    this.writes = new Writes({ ...shared, room: this.room });
    const isRenewal = (command: Uint8Array): boolean =>
      deps.accepts(command, deps.machine.featureLevel) && deps.isRenewal?.(command) === true;
    this.throttle = new Throttle({ ...shared, writes: this.writes, isRenewal });
    this.reads = new Reads(shared);
  }

  get backlog(): Backlog {
    return {
      writes: this.writes.size + this.throttle.size,
      reads: this.reads.size,
      remembered: this.writes.remembered,
    };
  }

  /** `nowMs` is a reading of the clock for requests, which stands still during long work. */
  tick(nowMs: MonotonicMs): void {
    this.writes.tick(nowMs);
    this.throttle.advance();
    this.reads.tick(nowMs);
  }

  startTurn(transport: Transport<Result>): void {
    this.reads.startTurn();
    this.throttle.advance();
    this.writes.startTurn(transport);
  }

  endTurn(transport: Transport<Result>): void {
    this.writes.endTurn(transport);
  }

  entriesApplied(entries: readonly Entry[], index: LogIndex): void {
    this.writes.entriesApplied(entries);
    this.reads.applied(index);
  }

  snapshotInstalled(index: LogIndex): void {
    this.writes.snapshotInstalled(index);
    this.reads.applied(index);
  }

  /** Refuses every write that is neither proposed nor forwarded. */
  stop(): void {
    this.service.stop();
    this.writes.stop();
    this.throttle.refuseAll("stopping");
  }

  /** Withdraws answers that were computed from a state that the majority does not have. */
  trustChanged(trust: Trust): void {
    this.service.trustChanged(trust);
    if (this.service.distrust === "fenced") this.abandon("fenced");
  }

  /** Answers all waiting requests, because the replica ends. */
  abandon(reason: "stopping" | "fenced"): void {
    this.throttle.refuseAll(reason);
    this.writes.abandon();
    this.reads.abandon(reason);
  }
}

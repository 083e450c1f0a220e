/** The parts of a simulated node, and those that it shares with others. */

import type { Configuration } from "../../../../raft/index.ts";
import type { SessionLimits } from "../../../../server/kv/3-execution/sessions/sessions.ts";
import type { HistoryLimits, KvResult } from "../../../../server/kv/index.ts";
import type {
  FlowLimits,
  ReplicaTiming,
  SnapshotPolicy,
} from "../../../../server/replica/options.ts";
import type { Replica } from "../../../../server/replica/replica.ts";
import type { Storage, StorageOptions } from "../../../../storage/index.ts";
import type { Ledger } from "../checks/ledger.ts";
import type { MembershipLedger } from "../checks/membership-ledger.ts";
import type { WatchedMachine } from "../checks/watched.ts";
import type { LongSteps } from "../environment/long-steps.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { SimulatedClock } from "../environment/simulated-clock.ts";
import type { Port, SimulatedNetwork } from "../environment/simulated-network.ts";
import type { LongShape } from "../shape.ts";
import type { Tally } from "../tally.ts";
import type { Trace } from "../trace.ts";

/** The objects that all nodes of a cluster share. */
export interface NodeSurroundings {
  readonly scheduler: Scheduler;
  readonly network: SimulatedNetwork;
  readonly ledger: Ledger;
  readonly membership: MembershipLedger;
  readonly longSteps: LongSteps;
  readonly trace: Trace;
  readonly tally: Tally;
}

/**
 * The cluster id of all nodes that belong together, even if the same settings create other
 * clusters.
 */
export const CLUSTER_ID = "simulated";

export interface NodeSettings {
  /**
   * Set if this machine lost its disk, and its old command line tells it to found a cluster alone.
   * The number distinguishes such machines.
   */
  readonly founding?: number | undefined;
  readonly initialConfiguration: Configuration;
  readonly timing: ReplicaTiming;
  readonly flow: FlowLimits | undefined;
  readonly snapshots: SnapshotPolicy;
  readonly sessionLimits: SessionLimits;
  readonly history: HistoryLimits;
  readonly stateBytesMax?: number | undefined;
  readonly long?: LongShape | undefined;
  readonly builtPerStep?: number | undefined;
  readonly mixesEngines: boolean;
  readonly hasImages?: boolean;
  readonly promotesLearners: boolean;
  readonly storage: Pick<StorageOptions, "segmentBytes" | "batchBytesMax">;
  readonly diskMsMax: number;
  readonly hasAmpleDisk?: boolean;
}

/** The objects that exist as long as a process. */
export interface Process {
  readonly incarnation: number;
  readonly clock: SimulatedClock;
  readonly machine: WatchedMachine;
  readonly storage: Storage;
  readonly replica: Replica<KvResult>;
  readonly port: Port;
}

/**
 * A process that is not a member yet, because it asks its peers for the data that its disk lost.
 */
export interface Repair {
  readonly clock: SimulatedClock;
  readonly port: Port;
}

/**
 * The interface of a mode. At any time, a node either repairs its log, serves as a member, or only
 * shows what the disk of a survivor contains. Types only.
 */

import type { Clock, Random } from "../../raft/index.ts";
import type { DurableStorage, LockCheck, Recall, StorageOptions } from "../../storage/index.ts";
import type { Insight } from "../api/insight/index.ts";
import type { Channels } from "../api/resp/index.ts";
import type { Logger } from "../platform/logger.ts";
import type { MemoryAccount } from "../platform/memory-account.ts";
import type { CalledBack, Divergence, StartDoubt } from "../replica/index.ts";
import type { Claim, PeerTokens } from "../replica/peer/index.ts";
import type { ChosenStore } from "./kept-state.ts";
import type { Reachability } from "./reachability.ts";
import type { ReplicaGateway } from "./replica-gateway.ts";
import type { ServerConfig } from "./settings/config.ts";

export type Close = (done: () => void) => void;

/** The settings and dependencies that all modes of a process share. */
export interface NodeContext {
  readonly config: ServerConfig;
  /** The setting, or its default for this node's memory. */
  readonly stateBytesMax: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly storage: StorageOptions;
  /** Whether the data directory is still this node's. If it is not, `fail` was called. */
  readonly lock: LockCheck;
  /** Reads their file only once, so that a change of mode cannot fail for that file. */
  readonly peerSecrets: () => readonly string[];
  /** Ends the process, because its answers can no longer be trusted. */
  readonly fail: (error: Error) => void;
  /** Called when the cluster has removed this node. */
  readonly removed: () => void;
  readonly serve: Serve;
  /** See `Surroundings`. */
  readonly closeIfStartFails: (close: Close) => void;
  /**
   * Whether the node can only start again without data in a new process, because its state machine
   * or the program around it cannot start again in this one.
   */
  readonly servesOnce: boolean;
  /**
   * Whether the node runs inside a program, and has no client port. Such a node keeps the order of
   * the program's writes. It also forwards every request to the leader, because nobody knows under
   * which path the leader's program serves clients.
   */
  readonly isEmbedded: boolean;
  /** Set if members of another cluster than that of the settings have called this node back. */
  readonly recalled?: Recall | undefined;
  /** Set if a caller claims this, but cannot prove it. */
  readonly doubted?: Claim | undefined;
  /** Set for a node with `--discover`. */
  readonly discovery?: {
    answer(question: string): string;
    doubt(): StartDoubt | undefined;
  };
  readonly reachability: Reachability;
  readonly insight: Insight;
  readonly memory: MemoryAccount;
}

/** A mode has one state. Whatever depends on that state ends with the mode (protocols.ts). */
export interface Mode {
  readonly gateway: ReplicaGateway;
  /** The channels of Redis clients, connected to the other members of this mode. */
  readonly channels: Channels;
  /** See `StateGate`. */
  readonly peerTokens?: () => PeerTokens | undefined;
  /** Opens the port for other members. */
  listen(done: (error: Error | undefined) => void): void;
  /** Transfers leadership, if this node leads, and continues to serve clients. */
  leave(done: () => void): void;
  /** Finishes the current requests within a time limit, and releases the port and the disk. */
  close(done: () => void, spentMs?: number): void;
}

/**
 * The reasons for which a node stops being a member. At most one is called, after the mode has
 * ended.
 */
export interface MemberEnds {
  /** The majority has another state. */
  readonly diverged: (divergence: Divergence) => void;
  /** Members of another cluster know this node. */
  readonly calledBack: (call: CalledBack) => void;
}

/** Runs the node as a member, with its state machine. */
export type Serve = (
  context: NodeContext,
  storage: DurableStorage,
  store: ChosenStore,
  ends: MemberEnds,
) => Mode;

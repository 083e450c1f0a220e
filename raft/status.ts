/** The state of a node for people and dashboards. Nothing here makes decisions. */
import { leaderIdOf, type NodeState, publicRole } from "./node-state.ts";
import type { ProgressState } from "./progress.ts";
import type { Election } from "./quorum.ts";
import { isActive } from "./replication.ts";
import type { Configuration, LogIndex, MemberRole, NodeId, Role, Term } from "./types.ts";

export interface ProgressStatus {
  readonly id: NodeId;
  readonly role: MemberRole;
  readonly state: ProgressState;
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  /** The node was heard within the election timeout, which adapts (election-timing.ts). */
  readonly active: boolean;
  /** The newest round of heartbeats that the node has answered in this term. */
  readonly ackedRound: number;
  /** Appends that are not acknowledged. */
  readonly inflight: number;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly term: Term;
  readonly vote: NodeId;
  readonly role: Role;
  readonly leaderId: NodeId;
  readonly commitIndex: LogIndex;
  readonly stableIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly firstIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly configuration: Configuration;
  /** The disk lost durable entries, so the node counts in no quorum until it has recovered. */
  readonly isRecovering: boolean;
  /**
   * How this leadership was won; undefined unless this node leads. `all-voters` means that too many
   * nodes were recovering for a majority, and the best remaining copy has become the log of the
   * group.
   */
  readonly election: Election | undefined;
  /** The next leader during a transfer; otherwise 0. */
  readonly transferTarget: NodeId;
  /** Sorted by id; empty unless this node leads. */
  readonly progress: readonly ProgressStatus[];
  /**
   * The peers whose acknowledgements do not count yet, because they are recovering or have an empty
   * disk.
   */
  readonly uncounted: readonly NodeId[];
}

export function statusOf(state: NodeState): RaftStatus {
  const { id, term, vote, log, configurations, role } = state;
  return {
    id,
    term,
    vote,
    role: publicRole(state),
    leaderId: leaderIdOf(state),
    commitIndex: log.commitIndex,
    stableIndex: log.stableIndex,
    lastIndex: log.lastIndex,
    firstIndex: log.firstIndex,
    appliedIndex: log.appliedIndex,
    configuration: configurations.current,
    isRecovering: state.isRecovering,
    election: role.kind === "leader" ? role.election : undefined,
    transferTarget: role.kind === "leader" ? (role.transfer?.target ?? 0) : 0,
    progress: progressOf(state),
    uncounted: uncountedBy(state),
  };
}

function uncountedBy({ role }: NodeState): readonly NodeId[] {
  if (role.kind !== "leader") return [];
  return role.peers.filter(({ countedIndex }) => countedIndex === 0).map(({ id }) => id);
}

function progressOf(state: NodeState): readonly ProgressStatus[] {
  if (state.role.kind !== "leader") return [];
  return state.role.peers.map((peer) => ({
    id: peer.id,
    role: peer.isVoter ? "voter" : "learner",
    state: peer.state,
    matchIndex: peer.matchIndex,
    nextIndex: peer.nextIndex,
    active: isActive(state, peer),
    ackedRound: peer.ackedRound,
    inflight: peer.inflight,
  }));
}

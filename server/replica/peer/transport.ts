/**
 * The interface between the main loop and the network. Types only. `send` never blocks and never
 * throws. It may drop, duplicate or reorder Raft envelopes, but it never sends a Forward twice.
 */
import type { Envelope, Member } from "../../../raft/index.ts";
import type { ReceivedSnapshot, SnapshotSource } from "../../../storage/index.ts";
import type { KvResult } from "../../kv/index.ts";
import type { Forward, ForwardResults, PeerMessage, ReplicaMessage } from "./peer-message.ts";
import type { Vouch, Vouching } from "./vouching/vouch.ts";

/** The facts about another member from its handshake. */
export interface PeerInfo {
  readonly id: number;
  readonly incarnation: number;
  /** Whether its log is empty and never lost anything. */
  readonly fresh: boolean;
  /** The highest feature level of the log that its version supports. */
  readonly featureLevel: number;
  /** The lowest level at which its version serves. */
  readonly lowestLevel: number;
  /** The largest result that its memory allows. */
  readonly resultBytesMax?: number | undefined;
  /** Its engine does not pack the elements of collections. */
  readonly isUnpacked?: boolean | undefined;
  /** Its state says that clients need tokens. */
  readonly needsTokens?: boolean | undefined;
  /** The fingerprints of the revoked tokens that have been in an `--admin-token-file`. */
  readonly revokedTokens?: readonly string[] | undefined;
}

/** What the members have said about tokens, also in the handshakes that they have refused. */
export interface PeerTokens {
  readonly areNeeded: boolean;
  /** See `PeerInfo`. */
  readonly revoked: ReadonlySet<string>;
}

/** The facts that a caller names about itself in its handshake. */
export interface Caller {
  readonly id: number;
  readonly incarnation: number;
  readonly peerAddress: string;
  /**
   * The log index of the newest configuration that it knows, or 0 if it only knows the first one.
   */
  readonly configurationIndex: number;
}

/**
 * The claim of a refused caller that it knows a member with this node's id, which is in another
 * cluster or had another disk.
 */
export interface Claim {
  readonly clusterId: string;
  readonly caller: Caller;
  /** The incarnation of that member, as the caller knows it; 0 if they have not met yet. */
  readonly incarnation: number;
  /** Whether the caller has proven the secret. Otherwise, anybody may have invented the claim. */
  readonly isProven: boolean;
}

/** How much of another member's snapshot has arrived. */
export interface SnapshotProgress {
  readonly from: number;
  readonly receivedBytes: number;
  readonly fileBytes: number;
}

/** The events that the transport reports to the main loop. Each call is one event for the inbox. */
export interface TransportEvents<Result = KvResult> {
  message(message: PeerMessage<Result>): void;
  /** A whole, verified snapshot arrived together with its install-snapshot envelope. */
  snapshotReceived(envelope: Envelope, received: ReceivedSnapshot): void;
  /** The outcome of `sendSnapshot`. */
  snapshotSent(to: number, ok: boolean): void;
  peerUp(info: PeerInfo): void;
  vouched?(vouch: Vouch): void;
  /** Whether the member is in long work, so that its silence closes no connection. */
  isBusy?(id: number): boolean;
  /**
   * The member refuses this node, and has proven that it is a member: it has recorded the
   * incarnation of another disk, or knows no member with this id.
   */
  refusedBy(id: number, code: "WRONG_INCARNATION" | "UNKNOWN_MEMBER"): void;
  /** The member's release does not support the lowest served level, so it is not connected. */
  peerTooOld?(id: number): void;
  /** A caller expected another cluster or another disk under this node's id. */
  claimed(claim: Claim): void;
  /** The connection is lost. Writes and answers that were sent on it may not have arrived. */
  peerDown(id: number): void;
}

export interface Transport<Result = KvResult> {
  /** Whether a message that is sent to the member now will probably arrive. */
  reaches(id: number): boolean;
  /** Sets the members to connect to. Called again whenever the configuration changes. */
  setMembers(members: readonly Member[]): void;
  send(envelopes: readonly Envelope[]): void;
  /** Messages leave at the end of the current callback. This lets them leave now. */
  flush?(): void;
  /**
   * Returns false if nothing was sent and nothing will be, so that the outcome is "not applied".
   */
  forward(message: Forward): boolean;
  forwardResults(message: ForwardResults<Result>): void;
  /** Whether large results wait for a peer that answers. More of them would fill the memory. */
  isBehindWithResults?(): boolean;
  /** Sends the message, which may get lost like an envelope. */
  tell(message: ReplicaMessage): void;
  /** Vouches for this node even while its event loop is held. Undefined ends the last order. */
  vouch?(vouching: Vouching | undefined): void;
  /** Sends the snapshot separately from all other messages, and reports `snapshotSent`. */
  sendSnapshot(envelope: Envelope, source: SnapshotSource): void;
  /** Set while this node receives a snapshot. */
  readonly snapshotProgress?: SnapshotProgress | undefined;
  close(done: () => void): void;
}

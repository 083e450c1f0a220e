/**
 * The interfaces at the peer port: `PeerDoor` handles the requests of other members, and
 * `PeerNetwork` connects to them and listens for them. Types only.
 */
import type { IncomingMessage } from "node:http";
import type { PeerMessage } from "../peer-message.ts";
import type { BareClaim } from "../security/bare-claim.ts";
import type { HandshakeGate } from "../security/gate.ts";
import type { ChannelName, Handshake, OpenCall } from "../security/handshake.ts";
import type { SessionKeys } from "../security/seal.ts";
import type { SnapshotAnswer } from "../snapshots/snapshot-receiver.ts";
import type { Vouch } from "../vouching/vouch.ts";
import type { RepeatedCalls } from "../vouching/vouch-thread.ts";
import type { ByteStream, WireConnection } from "../wire.ts";

/** A call that passed the gate. */
export interface AcceptedCall {
  readonly handshake: Handshake;
  readonly keys: SessionKeys;
}

export interface AcceptedStream extends AcceptedCall {
  readonly channel: ChannelName;
}

/** The answer to a refused request. */
export interface PeerRefusal {
  readonly status: 400 | 401 | 403 | 404 | 411 | 413 | 415 | 426 | 500 | 503;
  readonly code: string;
}

export interface PeerDoor {
  readonly gate: HandshakeGate;
  /**
   * Returns the addresses by which members may call this node: the one with which it was started,
   * and the one in its newest configuration.
   */
  addresses(): readonly string[];
  /** Returns this node's current term. */
  term(): number;
  /** Returns this node's status as ASCII text of a few kilobytes. */
  report(): string;
  /** Returns what the clients of this node do, as JSON. */
  clients?(): string;
  /** Answers a question of a node with `--discover`, or of `raft-kv found`. */
  discovery?(question: string): string;
  stream(accepted: AcceptedStream, stream: ByteStream): void;
  message(message: PeerMessage): void;
  vouched?(vouch: Vouch): void;
  /** Reads the whole body, which is one piece of a snapshot. */
  snapshot(incoming: IncomingMessage, call: AcceptedCall): Promise<SnapshotAnswer>;
}

/** Sets the calls that the thread of `repeater` repeats, in place of the earlier ones. */
export type Repeat = (order: RepeatedCalls<OpenCall & { readonly address: string }>) => void;

export interface PeerNetwork {
  /**
   * Returns undefined if the text is not an address. `claim` is sent to an end that knows no key of
   * this node.
   */
  connect(address: string, claim: BareClaim): WireConnection | undefined;
  /** Listens at `address`, and passes all requests to `door`. */
  listen(address: string, door: PeerDoor, done: (error: Error | undefined) => void): void;
  /** Starts a thread that makes calls even while the event loop is held. */
  repeater?(failed: (error: Error) => void): Repeat;
  /** Calls `run` as soon as the current callback of the event loop has returned. */
  afterCallback(run: () => void): void;
  close(done: () => void): void;
}

/**
 * Transports on the loopback address for tests. They use real sockets on ports that the system
 * chooses, and record events for which a test can wait. The test controls the one-second tick.
 */

import type { Clock, Entry, Envelope, Member, Message, Timer } from "../../../../raft/index.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import { encodeEntry, type ReceivedSnapshot } from "../../../../storage/index.ts";
import { SystemClock } from "../../../platform/clock.ts";
import { LOWEST_SERVED_LEVEL } from "../../../platform/features.ts";
import { HttpNetwork } from "../http-network.ts";
import type { Forward, PeerMessage } from "../peer-message.ts";
import { PeerTransport, type TransportNotice } from "../peer-transport.ts";
import type { PeerEncryption } from "../security/encryption.ts";
import type { Membership } from "../security/handshake.ts";
import type { Caller, Claim, PeerInfo } from "../transport.ts";
import type { Vouch } from "../vouching/vouch.ts";
import { MemorySnapshotStore } from "./memory-snapshots.ts";

export type LoopbackEvent =
  | { readonly kind: "message"; readonly message: PeerMessage }
  | {
      readonly kind: "snapshot-received";
      readonly envelope: Envelope;
      readonly received: ReceivedSnapshot;
    }
  | { readonly kind: "snapshot-sent"; readonly to: number; readonly ok: boolean }
  | { readonly kind: "up"; readonly info: PeerInfo }
  | { readonly kind: "vouch"; readonly vouch: Vouch }
  | { readonly kind: "down"; readonly id: number }
  | { readonly kind: "refused"; readonly by: number; readonly code: string }
  | { readonly kind: "notice"; readonly notice: TransportNotice };

/** A real clock whose intervals only fire when a test says so. */
export class HandTickedClock implements Clock {
  readonly #real = new SystemClock();
  readonly #intervals = new Set<() => void>();

  now(): number {
    return this.#real.now();
  }

  every(_intervalMs: number, run: () => void): Timer {
    this.#intervals.add(run);
    return { cancel: () => this.#intervals.delete(run) };
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#real.after(delayMs, run);
  }

  soon(run: () => void): void {
    this.#real.soon(run);
  }

  tick(): void {
    for (const run of this.#intervals) run();
  }
}

export const SECRET = "the secret of all loopback nodes";

interface Waiter {
  readonly matches: (event: LoopbackEvent) => boolean;
  readonly resolve: () => void;
}

export class LoopbackNode {
  readonly id: number;
  readonly clock = new HandTickedClock();
  readonly snapshots = new MemorySnapshotStore();
  readonly events: LoopbackEvent[] = [];
  readonly network: HttpNetwork;
  readonly transport: PeerTransport;
  membership: (caller: Caller) => Membership = () => "member";
  claimed: (claim: Claim) => void = () => {};
  isFresh = false;
  needsTokens = false;
  revokedTokens: readonly string[] = [];
  configurationIndex = 0;
  /** The node's report about itself. */
  report = "";
  #waiters: Waiter[] = [];

  constructor(
    id: number,
    incarnation = 100 + id,
    listenAddress = "127.0.0.1:0",
    secrets: readonly string[] = [SECRET],
    encryption: PeerEncryption = "off",
    clusterId = "loopback",
    featureLevel = LOWEST_SERVED_LEVEL,
  ) {
    this.id = id;
    this.network = new HttpNetwork(this.clock, { encryption, secrets });
    this.transport = new PeerTransport({
      self: {
        id,
        incarnation,
        clusterId,
        peerAddress: listenAddress,
        featureLevel,
        needsTokens: () => this.needsTokens,
        revokedTokens: () => this.revokedTokens,
        secrets,
      },
      network: this.network,
      clock: this.clock,
      random: new SeededRandom(id),
      snapshots: this.snapshots,
      membership: (caller) => this.membership(caller),
      isFresh: () => this.isFresh,
      configurationIndex: () => this.configurationIndex,
      term: () => 7,
      report: () => this.report,
      clients: () => this.report,
      notice: (notice) => this.#record({ kind: "notice", notice }),
      events: {
        message: (message) => this.#record({ kind: "message", message }),
        snapshotReceived: (announcement, received) =>
          this.#record({ kind: "snapshot-received", envelope: announcement, received }),
        snapshotSent: (to, ok) => this.#record({ kind: "snapshot-sent", to, ok }),
        vouched: (vouch) => this.#record({ kind: "vouch", vouch }),
        peerUp: (info) => this.#record({ kind: "up", info }),
        refusedBy: (by, code) => this.#record({ kind: "refused", by, code }),
        claimed: (claim) => this.claimed(claim),
        peerDown: (downId) => this.#record({ kind: "down", id: downId }),
      },
      heartbeatMs: 50,
      outboxBytesMax: 4 * 1024 * 1024,
    });
  }

  get port(): number {
    return this.network.address?.port ?? 0;
  }

  get member(): Member {
    return memberAt(this.id, this.port);
  }

  get messages(): PeerMessage[] {
    return this.events.flatMap((event) => (event.kind === "message" ? [event.message] : []));
  }

  listen(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.transport.listen((error) => (error === undefined ? resolve() : reject(error)));
    });
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.transport.close(resolve);
    });
  }

  /** Resolves when an event matches, which may already have happened. */
  until(matches: (event: LoopbackEvent) => boolean): Promise<void> {
    if (this.events.some(matches)) return Promise.resolve();
    return new Promise((resolve) => {
      this.#waiters.push({ matches, resolve });
    });
  }

  /** Resolves when `count` messages have arrived. */
  untilMessages(count: number): Promise<void> {
    return this.until(() => this.messages.length >= count);
  }

  untilUp(id: number): Promise<void> {
    return this.until((event) => event.kind === "up" && event.info.id === id);
  }

  /** Removes all recorded events, so that `until` waits for new ones. */
  forget(): void {
    this.events.length = 0;
  }

  #record(event: LoopbackEvent): void {
    this.events.push(event);
    const due = this.#waiters.filter((waiter) => waiter.matches(event));
    this.#waiters = this.#waiters.filter((waiter) => !due.includes(waiter));
    for (const waiter of due) waiter.resolve();
  }
}

/** Returns the nodes 1 to `count`, which are all listening and connected. */
export async function connectedNodes(count: number): Promise<LoopbackNode[]> {
  const nodes = Array.from({ length: count }, (_, at) => new LoopbackNode(at + 1));
  await Promise.all(nodes.map((node) => node.listen()));
  const members = nodes.map((node) => node.member);
  for (const node of nodes) node.transport.setMembers(members);
  for (const node of nodes) {
    for (const other of nodes) if (other !== node) await node.untilUp(other.id);
  }
  return nodes;
}

export function memberAt(id: number, port: number): Member {
  const peerAddress = `127.0.0.1:${port}`;
  return { id, incarnation: 0, role: "voter", peerAddress, clientAddress: "127.0.0.1:1" };
}

export function envelope(from: number, to: number, message: Message, term = 7): Envelope {
  return { group: 0, from, to, term, isRecovering: false, message };
}

/** Forwards of short commands, with two long ones among them. */
export function mixedForwards(): readonly Forward[] {
  return [9, 1_500_000, 9, 1_100_000, 9].map((length, at) => ({
    kind: "forward",
    from: 1,
    to: 2,
    leaderTerm: 7,
    originIncarnation: 101,
    sequence: at + 1,
    fence: at,
    requests: [{ id: at + 1, command: Buffer.alloc(length, `command ${at}`) }],
  }));
}

/** Returns a command entry with `byteLength` bytes of data, encoded as before it is sent. */
export function commandEntry(index: number, byteLength: number): Entry {
  const data = new Uint8Array(byteLength).fill(index % 256);
  const entry: Entry = { type: "command", group: 0, term: 7, index, time: 1_000 + index, data };
  encodeEntry(entry, { term: 7, checksum: index });
  return entry;
}

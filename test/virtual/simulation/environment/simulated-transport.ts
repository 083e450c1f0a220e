/** A node's transport over the simulated network, including transfers of snapshots. */
import type { Envelope, Member } from "../../../../raft/index.ts";
import type {
  Forward,
  ForwardResults,
  ReplicaMessage,
  Transport,
  Vouching,
} from "../../../../server/replica/peer/index.ts";
import type { SnapshotSink, SnapshotSource } from "../../../../storage/index.ts";
import type { Port, SimulatedNetwork } from "./simulated-network.ts";

export class SimulatedTransport implements Transport {
  readonly #network: SimulatedNetwork;
  readonly #port: Port;
  readonly #heartbeatMs: number;
  /** The order that the thread for vouches has at present. */
  #vouching: Vouching | undefined;

  constructor(network: SimulatedNetwork, port: Port, heartbeatMs = 50) {
    this.#heartbeatMs = heartbeatMs;
    this.#network = network;
    this.#port = port;
  }

  reaches(id: number): boolean {
    return this.#port.links.has(id);
  }

  setMembers(members: readonly Member[]): void {
    const places = members.map(({ id, peerAddress }) => [id, peerAddress] as const);
    this.#network.setMembers(this.#port, new Map(places));
  }

  send(envelopes: readonly Envelope[]): void {
    for (const envelope of envelopes) {
      this.#port.onSend(envelope);
      this.#network.post(this.#port, envelope.to, { kind: "raft", envelope });
    }
  }

  forward(message: Forward): boolean {
    return this.#network.post(this.#port, message.to, message);
  }

  forwardResults(message: ForwardResults): void {
    this.#network.post(this.#port, message.to, message);
  }

  tell(message: ReplicaMessage): void {
    this.#network.post(this.#port, message.to, message);
  }

  /** The thread gets the order in the middle of a step, and runs beside the event loop. */
  vouch(vouching: Vouching | undefined): void {
    const { scheduler } = this.#network;
    const { clock } = this.#port;
    const untilMs = clock.virtualMs + (vouching?.forMs ?? 0);
    const round = (): void => {
      if (vouching === undefined || vouching !== this.#vouching) return;
      if (clock.isScheduled) this.#network.vouch(this.#port, vouching);
      if (scheduler.nowMs + this.#heartbeatMs < untilMs) scheduler.after(this.#heartbeatMs, round);
    };
    scheduler.at(clock.virtualMs, () => {
      this.#vouching = vouching;
      if (vouching !== undefined) scheduler.after(vouching.afterMs, round);
    });
  }

  sendSnapshot(envelope: Envelope, source: SnapshotSource): void {
    this.#port.onSend(envelope);
    const report = (isReceived: boolean): void => {
      this.#port.clock.deliver(() => {
        source.close();
        if (this.#port.isOpen) this.#port.events.snapshotSent(envelope.to, isReceived);
      });
    };
    const target = this.#network.port(envelope.to);
    if (target === undefined || !this.#port.links.has(envelope.to)) {
      this.#network.scheduler.after(0, () => report(false));
      return;
    }
    new SnapshotTransfer(this.#network, this.#port, target, { envelope, source, report }).start();
  }

  close(done: () => void): void {
    this.#network.closePort(this.#port);
    done();
  }
}

interface Shipment {
  readonly envelope: Envelope;
  readonly source: SnapshotSource;
  readonly report: (isReceived: boolean) => void;
}

/**
 * Transfers a snapshot in pieces. Each is read by the sender, carried over the link, written by the
 * receiver and acknowledged. If a piece is lost or either process ends, the transfer fails for the
 * remaining side.
 */
class SnapshotTransfer {
  readonly #network: SimulatedNetwork;
  readonly #from: Port;
  readonly #to: Port;
  readonly #shipment: Shipment;
  #sink: SnapshotSink | undefined;
  #isOver = false;
  #piece = 0;
  #at = 0;

  constructor(network: SimulatedNetwork, from: Port, to: Port, shipment: Shipment) {
    this.#network = network;
    this.#from = from;
    this.#to = to;
    this.#shipment = shipment;
  }

  start(): void {
    this.#next();
  }

  #next(): void {
    if (this.#isOver) return;
    this.#piece += 1;
    const piece = this.#piece;
    this.#network.scheduler.after(this.#network.pieceTimeoutMs, () => {
      if (piece === this.#piece) this.#fail();
    });
    this.#from.clock.deliver(() => {
      this.#shipment.source.read(this.#at, (error, bytes) => {
        this.#at += bytes?.length ?? 0;
        if (error !== undefined) this.#fail();
        else this.#network.scheduler.after(this.#network.pieceMs, () => this.#carry(bytes));
      });
    });
  }

  #carry(bytes: Uint8Array | undefined): void {
    if (this.#piece === 1 && this.#network.losesSnapshot()) return;
    this.#network.carry(this.#from, this.#to.id, false, (port) => this.#take(port, bytes));
  }

  #take(port: Port, bytes: Uint8Array | undefined): void {
    if (this.#isOver) return;
    if (port !== this.#to) {
      this.#fail();
      return;
    }
    this.#sink ??= port.receiveSnapshot();
    const sink = this.#sink;
    if (bytes !== undefined) {
      sink.write(bytes, (error) => this.#acknowledge(error === undefined));
      return;
    }
    this.#sink = undefined;
    sink.finish((error, received) => {
      const isReceived = error === undefined && received !== undefined;
      if (isReceived && port.isOpen) {
        port.events.snapshotReceived(this.#shipment.envelope, received);
      }
      this.#end(isReceived);
    });
  }

  /** The acknowledgement may be lost, too. Then the sender's timeout ends the transfer. */
  #acknowledge(isWritten: boolean): void {
    if (!isWritten) this.#fail();
    else this.#network.carry(this.#to, this.#from.id, false, () => this.#next());
  }

  #fail(): void {
    const sink = this.#sink;
    this.#sink = undefined;
    if (sink !== undefined) this.#to.clock.deliver(() => sink.abort());
    this.#end(false);
  }

  #end(isReceived: boolean): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#piece += 1;
    this.#shipment.report(isReceived);
  }
}

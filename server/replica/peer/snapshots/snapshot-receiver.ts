/**
 * Receives a snapshot from another member, piece by piece, and stores it. It is passed on only when
 * it is complete, all checksums are right, and it is the snapshot that its envelope announced.
 * Otherwise it is deleted.
 *
 * Invariant: only one snapshot is received at a time. The receiver waits for the next piece for a
 * minute at most.
 */
import type { IncomingMessage } from "node:http";
import { type Envelope, InvariantError, type SnapshotMetadata } from "../../../../raft/index.ts";
import type { ReceivedSnapshot, SnapshotSink } from "../../../../storage/index.ts";
import { PeerProtocolError } from "../errors.ts";
import type { AcceptedCall, PeerRefusal } from "../inbound/peer-door.ts";
import type { SnapshotProgress } from "../transport.ts";
import { PIECE_BYTES_MAX, receivePiece, type SnapshotPiece, TAKEN } from "./snapshot-piece.ts";

/** The space for a piece, its envelope with all members, and the seal. */
const BODY_BYTES_MAX = PIECE_BYTES_MAX + 1024 * 1024;
/** After so many seconds without a piece, another member's snapshot may replace this one. */
const QUIET_TICKS = 5;
/** After so many seconds without a piece, the received part is deleted. */
const IDLE_TICKS_MAX = 60;

export interface SnapshotDestination {
  receiveSnapshot(): SnapshotSink;
  discardSnapshot(received: ReceivedSnapshot): void;
}

export type SnapshotAnswer =
  | ({ readonly kind: "refused" } & PeerRefusal)
  /** The next offset, `taken`, or the reason why the snapshot is refused. */
  | { readonly kind: "answered"; readonly text: string };

export class SnapshotReceiver {
  readonly #store: SnapshotDestination;
  readonly #received: (envelope: Envelope, received: ReceivedSnapshot) => void;
  #intake: Intake | undefined;

  constructor(
    store: SnapshotDestination,
    received: (envelope: Envelope, received: ReceivedSnapshot) => void,
  ) {
    this.#store = store;
    this.#received = received;
  }

  get progress(): SnapshotProgress | undefined {
    return this.#intake?.progress;
  }

  async receive(incoming: IncomingMessage, call: AcceptedCall): Promise<SnapshotAnswer> {
    const bodyBytes = incoming.headers["content-length"];
    if (bodyBytes === undefined) return refused(411, "LENGTH_REQUIRED");
    if (Number(bodyBytes) > BODY_BYTES_MAX) return refused(413, "BODY_TOO_LARGE");
    let piece: SnapshotPiece;
    try {
      piece = await receivePiece(incoming, call);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      return refused(400, error instanceof PeerProtocolError ? error.code : "ABORTED");
    }
    // Checking and flushing a large file may take longer than the timeout of a silent socket.
    const { socket } = incoming;
    const silentMs = socket.timeout ?? 0;
    socket.setTimeout(0);
    const text = await this.#take(piece);
    socket.setTimeout(silentMs);
    return { kind: "answered", text };
  }

  /** Called once a second. */
  tick(): void {
    const intake = this.#intake;
    if (intake === undefined) return;
    intake.idleTicks += 1;
    if (intake.idleTicks > IDLE_TICKS_MAX) this.#drop(intake);
  }

  close(): void {
    if (this.#intake !== undefined) this.#drop(this.#intake);
  }

  async #take(piece: SnapshotPiece): Promise<string> {
    const present = this.#intake;
    if (present?.isOf(piece) !== true) return await this.#begin(piece);
    present.heard(piece);
    if (present.isBusy) return "BUSY";
    // If its answer was lost, a piece is sent again.
    if (piece.offset !== present.offset || piece.bytes.length === 0) return `${present.offset}`;
    if (!(await present.accept(piece.bytes))) {
      this.#drop(present);
      return "NOT_STORED";
    }
    return present.isWhole ? await this.#finish(present) : `${present.offset}`;
  }

  async #begin(piece: SnapshotPiece): Promise<string> {
    const present = this.#intake;
    if (present !== undefined) {
      if (!present.mayBeReplacedBy(piece)) return "BUSY";
      this.#drop(present);
    }
    const intake = new Intake(piece, this.#store.receiveSnapshot());
    this.#intake = intake;
    if (await intake.reserve()) return "0";
    this.#drop(intake);
    return "NO_ROOM";
  }

  async #finish(intake: Intake): Promise<string> {
    this.#intake = undefined;
    const received = await intake.finish();
    if (received === undefined) return "DAMAGED";
    if (!isSame(metadataOf(intake.envelope), received.description.metadata)) {
      this.#store.discardSnapshot(received);
      return "ANOTHER_SNAPSHOT";
    }
    this.#received(intake.envelope, received);
    return TAKEN;
  }

  #drop(intake: Intake): void {
    if (this.#intake === intake) this.#intake = undefined;
    intake.abort();
  }
}

/** A snapshot that is being received, over one connection or several. */
class Intake {
  /**
   * The envelope of the latest term in which this snapshot was announced. A leader that is elected
   * again continues the transfer, and an envelope of an earlier term would be refused at the end.
   */
  envelope: Envelope;
  /** Seconds since the last piece. */
  idleTicks = 0;
  readonly #fileBytes: number;
  readonly #sink: SnapshotSink;
  #offset = 0;
  #isBusy = false;
  /** Resolves with whether it has succeeded. The next piece arrives meanwhile. */
  #lastWrite = Promise.resolve(true);

  constructor({ envelope, fileBytes }: SnapshotPiece, sink: SnapshotSink) {
    this.envelope = envelope;
    this.#fileBytes = fileBytes;
    this.#sink = sink;
  }

  /** The number of bytes accepted so far. */
  get offset(): number {
    return this.#offset;
  }

  get progress(): SnapshotProgress {
    return { from: this.envelope.from, receivedBytes: this.#offset, fileBytes: this.#fileBytes };
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  get isWhole(): boolean {
    return this.#offset === this.#fileBytes;
  }

  isOf({ envelope, fileBytes }: SnapshotPiece): boolean {
    if (envelope.from !== this.envelope.from || fileBytes !== this.#fileBytes) return false;
    return isSame(metadataOf(this.envelope), metadataOf(envelope));
  }

  /** Called when another piece of this snapshot has arrived. */
  heard({ envelope }: SnapshotPiece): void {
    if (envelope.term > this.envelope.term) this.envelope = envelope;
  }

  /**
   * Whether the new snapshot may replace this one: it is from the same sender or from a newer
   * leader, or this one has stalled.
   */
  mayBeReplacedBy({ envelope }: SnapshotPiece): boolean {
    const { from, term } = this.envelope;
    return envelope.from === from || envelope.term > term || this.idleTicks > QUIET_TICKS;
  }

  reserve(): Promise<boolean> {
    return this.#wait(succeeds((done) => this.#sink.reserve(this.#fileBytes, done)));
  }

  /**
   * Waits for the previous write, and begins this one. Only the file's last write is awaited, too.
   * Returns false if the disk has refused any bytes, or if there are more than announced.
   */
  async accept(bytes: Buffer): Promise<boolean> {
    if (this.#offset + bytes.length > this.#fileBytes) return false;
    if (!(await this.#wait(this.#lastWrite))) return false;
    this.#offset += bytes.length;
    this.#lastWrite = succeeds((done) => this.#sink.write(bytes, done));
    return !this.isWhole || (await this.#wait(this.#lastWrite));
  }

  /** Returns undefined if the file was refused. */
  finish(): Promise<ReceivedSnapshot | undefined> {
    return new Promise((resolve) => {
      this.#sink.finish((_error, received) => resolve(received));
    });
  }

  abort(): void {
    this.#sink.abort();
  }

  async #wait(outcome: Promise<boolean>): Promise<boolean> {
    this.#isBusy = true;
    this.idleTicks = 0;
    const isDone = await outcome;
    this.#isBusy = false;
    return isDone;
  }
}

function succeeds(run: (done: (error: Error | undefined) => void) => void): Promise<boolean> {
  return new Promise((resolve) => run((error) => resolve(error === undefined)));
}

function metadataOf({ message }: Envelope): SnapshotMetadata | undefined {
  return message.kind === "install-snapshot" ? message.metadata : undefined;
}

function isSame(wanted: SnapshotMetadata | undefined, found: SnapshotMetadata | undefined) {
  if (wanted === undefined || found === undefined) return false;
  return wanted.index === found.index && wanted.term === found.term && wanted.group === found.group;
}

function refused(status: PeerRefusal["status"], code: string): SnapshotAnswer {
  return { kind: "refused", status, code };
}

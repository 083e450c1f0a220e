/**
 * Sends one snapshot to one member, piece by piece. Each answer says at which offset to continue.
 * If the connection is lost, another one is opened. If the member refuses the snapshot, the
 * transfer ends, and the core decides when to try again.
 */
import type { Clock, Envelope, Member, Timer } from "../../../../raft/index.ts";
import type { SnapshotSource } from "../../../../storage/index.ts";
import type { CallOutcome, Conversation, PeerCaller } from "../outbound/member-calls.ts";
import { BODY_TAG_BYTES } from "../security/seal.ts";
import type { OutgoingBody, ReceivedHeaders } from "../wire.ts";
import { ReadAhead } from "./read-ahead.ts";
import {
  encodePieceHead,
  PIECE_BYTES_MAX,
  PIECE_HEADER,
  SMALL_PIECE_BYTES,
  SNAPSHOT_HEADER,
  SNAPSHOT_PATH,
  TAKEN,
} from "./snapshot-piece.ts";

/**
 * The maximum number of seconds without an answer. The last answer takes longest, because the
 * receiver first checks the whole file.
 */
const IDLE_TICKS_MAX = 60;
/** The transfer ends after so many failed connections in a row. */
const FAILURES_MAX = 10;
const TICK_MS = 1_000;
/** A large piece must take no longer, at the rate of the last piece. */
const LARGE_PIECE_MS_MAX = 500;

export class SnapshotSender {
  readonly #caller: PeerCaller;
  readonly #clock: Clock;
  readonly #member: Member;
  readonly #envelope: Envelope;
  readonly #source: SnapshotSource;
  readonly #reader: ReadAhead;
  readonly #done: (ok: boolean) => void;
  readonly #timer: Timer;
  /** Undefined after a failed connection, until the next tick. */
  #conversation: Conversation | undefined;
  #isReading = false;
  #idleTicks = 0;
  #failures = 0;
  /** A proxy may refuse large bodies, so the pieces stay small after any failure. */
  #hasFailed = false;
  #isOver = false;

  constructor(
    context: { readonly caller: PeerCaller; readonly clock: Clock },
    member: Member,
    envelope: Envelope,
    source: SnapshotSource,
    done: (ok: boolean) => void,
  ) {
    this.#caller = context.caller;
    this.#clock = context.clock;
    this.#member = member;
    this.#envelope = envelope;
    this.#source = source;
    this.#reader = new ReadAhead(source);
    this.#done = done;
    this.#timer = context.clock.every(TICK_MS, () => this.#tick());
    this.#connect();
  }

  /** Ends the transfer without reporting anything. */
  abort(): void {
    if (this.#isOver) return;
    this.#end();
  }

  /** Connects, and asks for the offset at which to begin. */
  #connect(): void {
    this.#conversation = this.#caller.open(this.#member);
    if (this.#conversation !== undefined) this.#send(this.#conversation, 0, 0);
  }

  #send(conversation: Conversation, offset: number, pieceBytes: number): void {
    const head = encodePieceHead(this.#envelope, offset, this.#source.byteLength);
    const headers = {
      "content-length": String(head.length + pieceBytes + BODY_TAG_BYTES),
      "content-type": "application/octet-stream",
    };
    const call = { method: "POST", path: SNAPSHOT_PATH, headers } as const;
    const opened = (body: OutgoingBody): void => {
      body.write(head, () => this.#fill(conversation, body, offset, offset + pieceBytes));
    };
    const sentMs = this.#clock.now();
    conversation.call(call, opened, (outcome) => {
      const bytesPerMs = pieceBytes / Math.max(1, this.#clock.now() - sentMs);
      this.#answered(conversation, outcome, bytesPerMs);
    });
  }

  /** Reads the next bytes when the previous ones have been sent. */
  #fill(conversation: Conversation, body: OutgoingBody, at: number, end: number): void {
    if (conversation !== this.#conversation) return;
    if (at >= end) {
      body.end();
      return;
    }
    this.#isReading = true;
    this.#reader.read(at, (error, bytes) => {
      this.#isReading = false;
      if (conversation !== this.#conversation) return;
      if (error !== undefined || bytes === undefined) {
        this.#finish(false);
        return;
      }
      const fitting = bytes.subarray(0, end - at);
      body.write(fitting, () => this.#fill(conversation, body, at + fitting.length, end));
    });
  }

  #answered(conversation: Conversation, outcome: CallOutcome, bytesPerMs: number): void {
    if (outcome.kind !== "answered") {
      this.#failed(conversation);
      return;
    }
    this.#idleTicks = 0;
    this.#failures = 0;
    const answer = outcome.headers[SNAPSHOT_HEADER];
    const offset = Number(answer);
    const left = this.#source.byteLength - offset;
    if (answer === TAKEN) this.#finish(true);
    else if (Number.isSafeInteger(offset) && offset >= 0 && left > 0) {
      const most = this.#hasFailed ? SMALL_PIECE_BYTES : pieceBytesFor(outcome.headers, bytesPerMs);
      this.#send(conversation, offset, Math.min(left, most));
    } else this.#finish(false);
  }

  /** Closes the failed connection. The next tick opens another one. */
  #failed(conversation: Conversation): void {
    conversation.close();
    this.#conversation = undefined;
    this.#failures += 1;
    this.#hasFailed = true;
    if (this.#failures > FAILURES_MAX) this.#finish(false);
  }

  #tick(): void {
    this.#idleTicks += 1;
    if (this.#idleTicks > IDLE_TICKS_MAX) this.#finish(false);
    else if (this.#conversation === undefined && !this.#isReading) {
      this.#connect();
      // The member's address is invalid.
      if (this.#conversation === undefined) this.#finish(false);
    }
  }

  #finish(ok: boolean): void {
    if (this.#isOver) return;
    this.#end();
    this.#done(ok);
  }

  #end(): void {
    this.#isOver = true;
    this.#timer.cancel();
    this.#source.close();
    this.#conversation?.close();
    this.#conversation = undefined;
  }
}

/**
 * Each piece costs a round trip and several passes of two busy event loops, so large ones are
 * faster. But heartbeats may wait behind a piece on a thin link, and so does the answer that keeps
 * the transfer alive.
 */
function pieceBytesFor(answer: ReceivedHeaders, bytesPerMs: number): number {
  const isAllowed = Number(answer[PIECE_HEADER]) >= PIECE_BYTES_MAX;
  const isQuick = bytesPerMs * LARGE_PIECE_MS_MAX >= PIECE_BYTES_MAX;
  return isAllowed && isQuick ? PIECE_BYTES_MAX : SMALL_PIECE_BYTES;
}

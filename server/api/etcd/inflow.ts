/**
 * Decides when the input of a gRPC connection is read. Unlike the clients of the other protocols,
 * its client can send thousands of calls without waiting for an answer (docs/design/load.md).
 *
 * - Busy connections take turns within a budget of time (input-turns.ts).
 * - While too many writes wait in the replica, further ones stay in their client.
 * - The time that a call has waited to be read counts against its deadline (input-delay.ts).
 * - A client whose calls miss their deadlines does not slow down. Each further call would wait just
 *   as long, so the calls that find a backlog are refused at once.
 */
import type { Clock, MonotonicMs } from "../../../raft/index.ts";
import type { SharedConnection } from "../../replica/outcome.ts";
import type { NodeGateway } from "../gateway.ts";
import type { Port } from "./http2/connection.ts";
import { InputDelay } from "./input-delay.ts";
import type { InputTurns } from "./input-turns.ts";

/** A turn ends after so many bytes, or after so much time for small calls. */
const TURN_BYTES = 64 * 1024;
const TURN_MS = 1;
/** Unread input is a backlog once it has used this part of a call's timeout. */
const BACKLOG_PART = 1 / 4;
/** Shedding ends when no call has found a backlog for this long. */
const CALM_MS = 2_000;
/** Retries can keep shedding alive after its cause, so it needs another miss after this time. */
const SHEDDING_MS_MAX = 60_000;

interface Shedding {
  /** Calls with a longer timeout may still succeed. */
  readonly timeoutMsMax: number;
  readonly sinceMs: MonotonicMs;
  lastMs: MonotonicMs;
}

/** The client does not read its answers, has had its turn, or is held back. */
type Pause = "output" | "turn" | "writes";

/** All connections of a port share these. */
export interface InflowParts {
  readonly gateway: Pick<NodeGateway, "shedWrite">;
  readonly clock: Pick<Clock, "every" | "now" | "soon">;
  readonly turns: InputTurns;
}

export interface InflowSocket extends Pick<Port, "pause" | "resume"> {
  /** The input that the socket has ready for the end of a pause. */
  bufferedBytes(): number;
  /** Sends a ping, whose acknowledgement goes to `delay`. */
  ping(id: number): void;
}

export class Inflow implements SharedConnection {
  readonly delay: InputDelay;
  readonly #socket: InflowSocket;
  readonly #gateway: InflowParts["gateway"];
  readonly #clock: InflowParts["clock"];
  readonly #turns: InputTurns;
  readonly #pauses: Record<Pause, boolean> = { output: false, turn: false, writes: false };
  #pauseCount = 0;
  #chunkCount = 0;
  #turnBytes = 0;
  #turnMs = 0;
  #shedding: Shedding | undefined;

  constructor(socket: InflowSocket, { gateway, clock, turns }: InflowParts) {
    this.delay = new InputDelay(clock, (id) => socket.ping(id));
    this.#socket = socket;
    this.#gateway = gateway;
    this.#clock = clock;
    this.#turns = turns;
  }

  /** So many bytes were read, and handled in this time. */
  handled(bytes: number, tookMs: number): void {
    this.#chunkCount += 1;
    this.#turnBytes += bytes;
    this.#turnMs += tookMs;
    if (this.#turnBytes < TURN_BYTES && tookMs < TURN_MS) return;
    const lastMs = this.#turnMs;
    const msPerByte = lastMs / this.#turnBytes;
    this.#turnBytes = 0;
    this.#turnMs = 0;
    if (this.#turns.spend(lastMs)) return;
    this.pause("turn");
    this.#turns.wait(() => {
      this.resume("turn");
      // The next turn takes as long as the last one, or longer if more input has arrived.
      return Math.max(lastMs, msPerByte * this.#socket.bufferedBytes());
    });
  }

  holdBack(): void {
    this.pause("writes");
  }

  release(): void {
    if (this.#pauses.writes) this.resume("writes");
  }

  missed(timeoutMs: number): void {
    const nowMs = this.#clock.now();
    // A client names what is left of its timeout, which differs a little from call to call.
    const timeoutMsMax = Math.max(1.25 * timeoutMs, this.#currentShedding()?.timeoutMsMax ?? 0);
    this.#shedding = { timeoutMsMax, sinceMs: nowMs, lastMs: nowMs };
  }

  /** Whether a write with this timeout is to be refused at once. Counts the refusal. */
  sheds(timeoutMs: number): boolean {
    const shedding = this.#currentShedding();
    if (shedding === undefined || timeoutMs >= shedding.timeoutMsMax) return false;
    const isLate = this.delay.ms > BACKLOG_PART * timeoutMs;
    if (this.#gateway.shedWrite?.(this, isLate) !== true) return false;
    shedding.lastMs = this.#clock.now();
    return true;
  }

  #currentShedding(): Shedding | undefined {
    if (this.#shedding === undefined) return undefined;
    const { lastMs, sinceMs } = this.#shedding;
    const endsMs = Math.min(lastMs + CALM_MS, sinceMs + SHEDDING_MS_MAX);
    return this.#clock.now() > endsMs ? undefined : this.#shedding;
  }

  pause(reason: Pause): void {
    this.#pauses[reason] = true;
    this.#pauseCount += 1;
    this.#socket.pause();
    // A client that does not read its answers does not see pings either.
    if (this.#pauses.output) this.delay.caughtUp();
    else this.delay.fellBehind();
  }

  resume(reason: Pause): void {
    this.#pauses[reason] = false;
    const { output, turn, writes } = this.#pauses;
    if (output || turn || writes) return;
    this.#socket.resume();
    // The socket may have been resumed after this pass had polled it.
    const pauseCount = this.#pauseCount;
    this.#clock.soon(() => this.#awaitQuietPass(pauseCount));
  }

  /** A pass of the event loop without input shows that all input was read. */
  #awaitQuietPass(pauseCount: number): void {
    const chunkCount = this.#chunkCount;
    this.#clock.soon(() => {
      if (this.#pauseCount !== pauseCount) return;
      if (this.#chunkCount === chunkCount) this.delay.caughtUp();
      else this.#awaitQuietPass(pauseCount);
    });
  }
}

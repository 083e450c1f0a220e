/**
 * Decides when the input of a gRPC connection is read. Unlike the clients of the other protocols,
 * its client can send thousands of calls without waiting for an answer (docs/design/load.md).
 *
 * - Busy connections take turns within a budget of time, so that a pass of the event loop stays
 *   short however many there are.
 * - While too many writes wait in the replica, further ones stay in their client.
 * - A client whose calls miss their deadlines does not slow down. Each further call would wait just
 *   as long, so the calls that find a backlog are refused at once.
 */
import type { Clock, MonotonicMs } from "../../../raft/index.ts";
import type { SlicedWork } from "../../platform/sliced-work.ts";
import type { SharedConnection } from "../../replica/outcome.ts";
import type { NodeGateway } from "../gateway.ts";
import type { Port } from "./http2/connection.ts";

/** The time for the input of all busy connections in one pass of the event loop. */
export const INPUT_BUDGET_MS = 20;
/** The bytes that are read from one client before the others have their turn. */
const TURN_BYTES = 64 * 1024;
/** A client that is released for less than this is still held back. */
const RELEASED_MS = 1_000;
/** So many cancellations, without a second's pause, are no longer a matter of single calls. */
const CANCELLATIONS = 16;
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
  readonly clock: Pick<Clock, "now">;
  readonly turns: SlicedWork;
}

export class Inflow implements SharedConnection {
  readonly #socket: Pick<Port, "pause" | "resume">;
  readonly #gateway: InflowParts["gateway"];
  readonly #clock: Pick<Clock, "now">;
  readonly #turns: SlicedWork;
  readonly #pauses: Record<Pause, boolean> = { output: false, turn: false, writes: false };
  #turnBytes = 0;
  #turnMs = 0;
  #releasedMs: MonotonicMs = Number.NEGATIVE_INFINITY;
  #heldSinceMs: MonotonicMs = 0;
  #cancelledMs: MonotonicMs = Number.NEGATIVE_INFINITY;
  #cancellations = 0;
  #shedding: Shedding | undefined;

  constructor(socket: Pick<Port, "pause" | "resume">, { gateway, clock, turns }: InflowParts) {
    this.#socket = socket;
    this.#gateway = gateway;
    this.#clock = clock;
    this.#turns = turns;
  }

  /** So many bytes were read, and handled in this time. */
  handled(bytes: number, tookMs: number): void {
    this.#turnBytes += bytes;
    this.#turnMs += tookMs;
    if (this.#turnBytes < TURN_BYTES) return;
    // The next turn is expected to take as long as this one.
    const expectedMs = this.#turnMs;
    this.#turnBytes = 0;
    this.#turnMs = 0;
    this.pause("turn");
    this.#turns.add(() => {
      this.#turns.charge(expectedMs);
      this.resume("turn");
      return true;
    });
  }

  get #isHeld(): boolean {
    return this.#pauses.writes || this.#clock.now() - this.#releasedMs < RELEASED_MS;
  }

  holdBack(): void {
    if (!this.#isHeld) this.#heldSinceMs = this.#clock.now();
    this.pause("writes");
  }

  release(): void {
    if (!this.#pauses.writes) return;
    this.#releasedMs = this.#clock.now();
    this.resume("writes");
  }

  missed(timeoutMs: number): void {
    const nowMs = this.#clock.now();
    // A client names what is left of its timeout, which differs a little from call to call.
    const timeoutMsMax = Math.max(1.25 * timeoutMs, this.#currentShedding()?.timeoutMsMax ?? 0);
    this.#shedding = { timeoutMsMax, sinceMs: nowMs, lastMs: nowMs };
  }

  /** Whether a write with this timeout is to be refused unread. */
  sheds(timeoutMs: number): boolean {
    const shedding = this.#currentShedding();
    if (shedding === undefined || timeoutMs >= shedding.timeoutMsMax) return false;
    if (this.#gateway.shedWrite?.(this) !== true) return false;
    shedding.lastMs = this.#clock.now();
    return true;
  }

  #currentShedding(): Shedding | undefined {
    if (this.#shedding === undefined) return undefined;
    const { lastMs, sinceMs } = this.#shedding;
    const endsMs = Math.min(lastMs + CALM_MS, sinceMs + SHEDDING_MS_MAX);
    return this.#clock.now() > endsMs ? undefined : this.#shedding;
  }

  /** Only cancellations show that calls grow too old while their client is held back. */
  cancelled(): void {
    if (!this.#isHeld) return;
    const nowMs = this.#clock.now();
    this.#cancellations = nowMs - this.#cancelledMs < RELEASED_MS ? this.#cancellations + 1 : 1;
    this.#cancelledMs = nowMs;
    if (this.#cancellations >= CANCELLATIONS) this.missed(nowMs - this.#heldSinceMs);
  }

  pause(reason: Pause): void {
    this.#pauses[reason] = true;
    this.#socket.pause();
  }

  resume(reason: Pause): void {
    this.#pauses[reason] = false;
    const { output, turn, writes } = this.#pauses;
    if (!output && !turn && !writes) this.#socket.resume();
  }
}

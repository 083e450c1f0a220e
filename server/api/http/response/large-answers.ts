/**
 * Answers that are too large for one step. Each piece is created when the client has read the
 * previous one. So every client reads at its own pace, the event loop never waits for one, and only
 * one piece of each answer is in memory besides the values themselves.
 *
 * - The memory of all answers in progress is limited, since overwritten values must stay in memory
 *   until they are sent.
 * - If there is no room, the answer with the longest waiting time for its client is ended, if that
 *   time was not short. Otherwise the new answer is refused.
 * - A stream meets large values when it cannot be refused any more. Such values have as much room
 *   again. Streams take turns in it, and only displace those whose clients have stopped reading.
 * - A client that reads nothing at all is closed by the server's timeout (http-server.ts).
 */

import type { Clock } from "../../../../raft/index.ts";
import { MEMORY_BYTES } from "../../../platform/memory.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import { BACKUPS_MAX } from "../../backup.ts";
import type { RequestView } from "../request/request-view.ts";
import type { PlainResponse } from "./answer.ts";
import { RequestRefusal } from "./refusal.ts";

/** Larger values and pages are sent in pieces. Escapes can make them six times as long. */
export const LARGE_BYTES = 32 * 1024;

export interface LargeAnswerLimits {
  /**
   * The number of lists in progress. While the records of a list are collected, writes are more
   * expensive.
   */
  readonly lists: number;
  /** The memory of all answers in progress. */
  readonly bytes: number;
  /** How long an answer may have waited for its client before it can be ended. */
  readonly patienceMs: number;
}

const LARGE_ANSWER_LIMITS: LargeAnswerLimits = {
  lists: 16,
  bytes: Math.min(256 * 1024 * 1024, MEMORY_BYTES / 16),
  patienceMs: 2_000,
};

type Kind = "list" | "value" | "backup";

/** The result of the pieces of an incomplete answer. */
export type Cut = "cut";
/** `no-room`: the next piece waits for memory, and is requested again after a pause. */
export type Piece = Uint8Array | "no-room";
type Pieces = Iterator<Piece, Cut | undefined>;

const NO_ROOM_PAUSE_MS = 20;

/** The options of one answer. */
interface Habits {
  /** Called when the answer was sent or abandoned. */
  readonly ended?: (() => void) | undefined;
  /** Returns the pause after a piece that took this long, in which other work is done. */
  readonly pauseMs?: ((tookMs: number) => number) | undefined;
}

export class LargeAnswers {
  readonly #clock: Clock;
  readonly #work: SlicedWork;
  readonly #limits: LargeAnswerLimits;
  readonly #underWay = new Set<LargeAnswer>();
  /** The bytes that streams hold or wait for, in the order of their turns. */
  readonly #valuesOfStreams = new Map<LargeAnswer, number>();

  constructor(clock: Clock, work: SlicedWork, limits = LARGE_ANSWER_LIMITS) {
    this.#clock = clock;
    this.#work = work;
    this.#limits = limits;
  }

  get size(): number {
    return this.#underWay.size;
  }

  /** Reserves room for an answer of `bytes`, which must be sent or ended. */
  begin(
    request: RequestView,
    kind: Kind,
    bytes: number,
    habits: Habits = {},
  ): LargeAnswer | RequestRefusal {
    while (!this.#hasRoom(kind, bytes)) {
      const slowest = this.#slowest(kind);
      if (slowest === undefined) return noRoom(kind);
      slowest.giveUp();
    }
    const { ended, pauseMs } = habits;
    const over = (): void => {
      this.#underWay.delete(answer);
      this.#valuesOfStreams.delete(answer);
      ended?.();
    };
    const kept = { ended: over, pauseMs };
    const answer = new LargeAnswer(request, kind, bytes, this.#clock, this.#work, kept);
    this.#underWay.add(answer);
    return answer;
  }

  /**
   * Puts a stream in line for `bytes` of large values, and returns whether its turn has come. A
   * repeated call keeps the place in the line, and 0 bytes give it up.
   */
  reserveValues(stream: LargeAnswer, bytes: number): boolean {
    const line = this.#valuesOfStreams;
    if (line.get(stream) !== bytes) line.delete(stream);
    if (bytes === 0) return true;
    line.set(stream, bytes);
    let held = 0;
    let stalled: LargeAnswer | undefined;
    for (const [answer, wanted] of line) {
      if (held > 0 && held + wanted > this.#limits.bytes) break;
      if (answer === stream) return true;
      if (answer.stalledMs >= this.#limits.patienceMs) stalled ??= answer;
      held += wanted;
    }
    stalled?.giveUp();
    return stalled !== undefined && this.reserveValues(stream, bytes);
  }

  #hasRoom(kind: Kind, bytes: number): boolean {
    if (kind === "backup") return this.#count(kind) < BACKUPS_MAX;
    let held = 0;
    for (const answer of this.#underWay) held += answer.bytes;
    // The largest value must fit, however small the memory is.
    const hasBytes = held === 0 || held + bytes <= this.#limits.bytes;
    return hasBytes && (kind === "value" || this.#count(kind) < this.#limits.lists);
  }

  #count(kind: Kind): number {
    return [...this.#underWay].filter((answer) => answer.kind === kind).length;
  }

  /**
   * Returns the answer that has waited longest for its client, among those whose end would free
   * room.
   */
  #slowest(kind: Kind): LargeAnswer | undefined {
    if (kind === "backup") return undefined;
    let slowest: LargeAnswer | undefined;
    let longestMs = this.#limits.patienceMs;
    for (const answer of this.#underWay) {
      const { waitedMs } = answer;
      if (waitedMs < longestMs || answer.kind === "backup") continue;
      if (kind === "list" && answer.kind !== "list") continue;
      slowest = answer;
      longestMs = waitedMs;
    }
    return slowest;
  }
}

function noRoom(kind: Kind): RequestRefusal {
  switch (kind) {
    case "list":
      return new RequestRefusal(
        "TOO_MANY_LISTS",
        "This node is working on many long lists. Try again shortly.",
      );
    case "value":
      return new RequestRefusal(
        "OVERLOADED",
        "This node is sending many large values. Try again shortly.",
      );
    case "backup":
      return new RequestRefusal(
        "OVERLOADED",
        "This node is making the maximum number of backups. Ask another node.",
      );
  }
}

export class LargeAnswer {
  readonly kind: Kind;
  readonly bytes: number;
  readonly #request: RequestView;
  readonly #clock: Clock;
  readonly #work: SlicedWork;
  readonly #habits: Habits;
  #isOver = false;
  #pauseMs = 0;
  /** When the answer began to wait for its client to read the next piece. */
  #readySinceMs: number | undefined;
  #waitedMs = 0;

  constructor(
    request: RequestView,
    kind: Kind,
    bytes: number,
    clock: Clock,
    work: SlicedWork,
    habits: Habits,
  ) {
    this.#request = request;
    this.kind = kind;
    this.bytes = bytes;
    this.#clock = clock;
    this.#work = work;
    this.#habits = habits;
  }

  /** How long this answer has waited for its client in total. */
  get waitedMs(): number {
    return this.#waitedMs + this.stalledMs;
  }

  /** How long the client has not asked for the next piece. */
  get stalledMs(): number {
    const sinceMs = this.#readySinceMs;
    return sinceMs === undefined ? 0 : this.#clock.now() - sinceMs;
  }

  send(headers: Record<string, string>, pieces: Pieces, status = 200): PlainResponse {
    if (this.#request.method === "HEAD") {
      this.end();
      return { status, headers, body: null };
    }
    const source = {
      pull: (controller: Controller) => this.#nextPiece(controller, pieces),
      cancel: () => this.end(),
    };
    this.#readySinceMs = this.#clock.now();
    // Pieces are only created on request.
    const body = new ReadableStream(source, { highWaterMark: 0 });
    return { status, headers, body };
  }

  /** Releases the reserved room. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#habits.ended?.();
  }

  /** Closes the connection, so that the client notices that the answer is incomplete. */
  giveUp(): void {
    this.end();
    this.#request.hangUp?.();
  }

  #nextPiece(controller: Controller, pieces: Pieces): Promise<void> {
    this.#waitedMs = this.waitedMs;
    this.#readySinceMs = undefined;
    return new Promise((resolve) => {
      const step = (): boolean => {
        if (this.#isOver) this.#break(controller);
        else if (!this.#give(controller, pieces)) {
          this.#clock.after(NO_ROOM_PAUSE_MS, () => this.#work.add(step));
          return true;
        }
        resolve();
        return true;
      };
      if (this.#pauseMs === 0) this.#work.add(step);
      else this.#clock.after(this.#pauseMs, () => this.#work.add(step));
    });
  }

  /** Returns false if the next piece has to wait for room. */
  #give(controller: Controller, pieces: Pieces): boolean {
    const { pauseMs } = this.#habits;
    const startMs = pauseMs === undefined ? 0 : this.#clock.now();
    const { done, value } = pieces.next();
    if (pauseMs !== undefined) this.#pauseMs = pauseMs(this.#clock.now() - startMs);
    if (done !== true) {
      if (value === "no-room") return false;
      this.#readySinceMs = this.#clock.now();
      controller.enqueue(value);
    } else if (value === "cut") {
      this.giveUp();
      this.#break(controller);
    } else {
      controller.close();
      this.end();
    }
    return true;
  }

  /** A lost connection cancels this stream. */
  #break(controller: Controller): void {
    if (this.#request.hangUp === undefined) controller.error(new Error("given up"));
  }
}

type Controller = ReadableStreamDefaultController<Uint8Array>;

/**
 * Answers that are too large for one step. Each piece is created when the client has read the
 * previous one. So every client reads at its own pace, the event loop never waits for one, and only
 * one piece of each answer is in memory besides the values themselves.
 *
 * - An answer reserves its values in the account of memory, since overwritten values must stay in
 *   memory until they are sent. Without room, the answer is refused.
 * - A stream meets large values when it cannot be refused any more, so it waits for a turn.
 * - If too many lists are in progress, the one with the longest waiting time for its client is
 *   ended, if that time was not short. Otherwise the new list is refused.
 * - A client that reads nothing at all is closed by the server's timeout (http-server.ts).
 */

import { LIMITS, VALUE_BYTES_HEADER } from "../../../../clients/contract.ts";
import type { Clock } from "../../../../raft/index.ts";
import type { Holding, MemoryAccount } from "../../../platform/memory-account.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import { BACKUPS_MAX } from "../../backup.ts";
import type { RequestView } from "../request/request-view.ts";
import type { PlainResponse } from "./answer.ts";
import { RequestRefusal } from "./refusal.ts";

/** Larger values and pages are sent in pieces. Escapes can make them six times as long. */
export const LARGE_BYTES = 32 * 1024;

/** Whether an answer with so many bytes of values needs room of its own. Ask once per answer. */
export function isLarge({ batch }: RequestView, bytes: number): boolean {
  return bytes > LARGE_BYTES || batch?.take(bytes) === false;
}

export interface LargeAnswerLimits {
  /**
   * The number of lists in progress. While the records of a list are collected, writes are more
   * expensive.
   */
  readonly lists: number;
  /** How long a list may have waited for its client before it can be ended. */
  readonly patienceMs: number;
}

const LARGE_ANSWER_LIMITS: LargeAnswerLimits = { lists: 16, patienceMs: 2_000 };

type Kind = "list" | "value" | "backup";

/** The result of the pieces of an incomplete answer. */
export type Cut = "cut";
/** `no-room`: the next piece waits for memory, and is requested again after a pause. */
export type Piece = Uint8Array | "no-room";
type Pieces = Iterator<Piece, Cut | undefined>;

const NO_ROOM_PAUSE_MS = 20;

/** The options of one answer. */
export interface Habits {
  /** Called when the answer was sent or abandoned. */
  readonly ended?: (() => void) | undefined;
  /** Decides when the next piece is created. By default, that is the next step of `work`. */
  readonly schedule?: ((work: SlicedWork, create: () => void) => void) | undefined;
}

interface AnswerParts {
  readonly clock: Clock;
  readonly work: SlicedWork;
  readonly memory: MemoryAccount;
}

export class LargeAnswers {
  readonly #parts: AnswerParts;
  readonly #limits: LargeAnswerLimits;
  readonly #underWay = new Set<LargeAnswer>();

  constructor(clock: Clock, work: SlicedWork, memory: MemoryAccount, limits = LARGE_ANSWER_LIMITS) {
    this.#parts = { clock, work, memory };
    this.#limits = limits;
  }

  /** The limit for an answer that has no limit of its own. It exceeds the largest value. */
  get bytesMax(): number {
    const { bytes, reserveBytes } = this.#parts.memory.limits;
    return bytes + reserveBytes;
  }

  /** Reserves room for an answer of `bytes`, which must be sent or ended. */
  begin(
    request: RequestView,
    kind: Kind,
    bytes: number,
    habits: Habits = {},
  ): LargeAnswer | RequestRefusal {
    const hasRoom = bytes === 0 || this.#parts.memory.hasRoom("http-answers", bytes);
    if (!hasRoom || !this.#makePlace(kind)) return noRoom(kind);
    return this.beginUnasked(request, kind, bytes, habits);
  }

  /** For an answer that cannot be refused, which may use the reserve. */
  beginUnasked(request: RequestView, kind: Kind, bytes: number, habits: Habits = {}): LargeAnswer {
    const { ended, schedule } = habits;
    const over = (): void => {
      this.#underWay.delete(answer);
      ended?.();
    };
    const answer = new LargeAnswer(request, kind, bytes, this.#parts, { ended: over, schedule });
    this.#underWay.add(answer);
    return answer;
  }

  /** Returns false if there are too many answers of this kind, and none can be ended. */
  #makePlace(kind: Kind): boolean {
    if (kind === "value") return true;
    const others = [...this.#underWay].filter((answer) => answer.kind === kind);
    if (kind === "backup") return others.length < BACKUPS_MAX;
    if (others.length < this.#limits.lists) return true;
    const [slowest] = others.sort((one, other) => other.waitedMs - one.waitedMs);
    if (slowest === undefined || slowest.waitedMs < this.#limits.patienceMs) return false;
    slowest.giveUp();
    return true;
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
  readonly #bytes: number;
  readonly #request: RequestView;
  readonly #parts: AnswerParts;
  readonly #holding: Holding;
  readonly #habits: Habits;
  #isOver = false;
  /** When the answer began to wait for its client to read the next piece. */
  #readySinceMs: number | undefined;
  #waitedMs = 0;
  #isWaitingForTurn = false;
  /** The size of the large values of a stream that have room. */
  #valueBytes = 0;

  constructor(request: RequestView, kind: Kind, bytes: number, parts: AnswerParts, habits: Habits) {
    this.#request = request;
    this.kind = kind;
    this.#bytes = bytes;
    this.#parts = parts;
    this.#habits = habits;
    this.#holding = parts.memory.open("http-answers");
    this.#holding.add(bytes);
  }

  /** How long this answer has waited for its client in total. */
  get waitedMs(): number {
    const sinceMs = this.#readySinceMs;
    return this.#waitedMs + (sinceMs === undefined ? 0 : this.#parts.clock.now() - sinceMs);
  }

  /**
   * Returns whether a stream may hold `bytes` of large values instead of its earlier ones. If not,
   * the stream waits for a turn, must hold nothing meanwhile, and asks again.
   */
  reserveValues(bytes: number): boolean {
    if (this.#isWaitingForTurn) return false;
    const moreBytes = bytes - this.#valueBytes;
    if (moreBytes <= 0 || this.#holding.hasRoomFor(moreBytes)) {
      this.holdValues(bytes);
      return true;
    }
    const { turns } = this.#parts.memory;
    const start = (): void => {
      this.#isWaitingForTurn = false;
      this.holdValues(bytes);
      turns.ended();
    };
    this.#isWaitingForTurn = true;
    this.#valueBytes = 0;
    this.#holding.resize(0);
    turns.take("http-answers", start, () => {
      this.#isWaitingForTurn = false;
    });
    return false;
  }

  /** Counts large values beyond the reserved room, without asking. */
  holdValues(bytes: number): void {
    this.#valueBytes = bytes;
    this.#holding.resize(this.#bytes + this.#valueBytes);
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
    this.#readySinceMs = this.#parts.clock.now();
    this.#holding.waitsForClient(() => this.giveUp());
    // Pieces are only created on request.
    const body = new ReadableStream(source, { highWaterMark: 0 });
    // The length of the body is not known yet, but a client must know how long to wait for it.
    const bytes = this.#bytes + this.#valueBytes;
    const isLong = this.kind === "value" ? bytes > LIMITS.listBytesMax : this.#valueBytes > 0;
    const size = isLong ? { [VALUE_BYTES_HEADER]: String(bytes) } : {};
    return { status, headers: { ...headers, ...size }, body };
  }

  /** Releases the reserved room. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#holding.close();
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
    this.#holding.pausePatience();
    const { clock, work } = this.#parts;
    return new Promise((resolve) => {
      const step = (): boolean => {
        if (this.#isOver) this.#break(controller);
        else if (!this.#give(controller, pieces)) {
          clock.after(NO_ROOM_PAUSE_MS, () => work.add(step));
          return true;
        }
        resolve();
        return true;
      };
      if (this.#habits.schedule === undefined) work.add(step);
      else this.#habits.schedule(work, step);
    });
  }

  /** Returns false if the next piece has to wait for room. */
  #give(controller: Controller, pieces: Pieces): boolean {
    const { clock } = this.#parts;
    const { done, value } = pieces.next();
    if (done !== true) {
      if (value === "no-room") return false;
      this.#readySinceMs = clock.now();
      this.#holding.resumePatience();
      this.#holding.progressed(value.length);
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

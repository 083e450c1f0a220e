/**
 * Asks the voters for their wall clocks, until those of a majority agree. If none do, the majority
 * whose clocks are closest counts.
 *
 * A voter reads its clock at some moment between question and answer, so each reading is an
 * interval. The result covers the intervals of a whole majority. If only a minority of the clocks
 * is wrong, the result therefore contains the true time, however long the messages took.
 */
import type { Clock, MonotonicMs, NodeId, RaftNode } from "../../../raft/index.ts";
import { majorityOf } from "../../../raft/index.ts";
import type { ClockAnswer, ClockQuestion } from "../peer/index.ts";

/** Clocks agree if they are at most this far apart. */
export const SKEW_MS_MAX = 1_000;
const ASK_AGAIN_MS = 100;

export interface Interval {
  readonly earliestMs: number;
  readonly latestMs: number;
}

export interface Polled extends Interval {
  /** False if the clocks of every majority are further apart than `SKEW_MS_MAX`. */
  readonly isAgreed: boolean;
}

export interface PollDeps {
  readonly node: Pick<RaftNode, "configuration">;
  readonly self: NodeId;
  readonly clock: Pick<Clock, "now">;
  readonly wallClock: () => number;
  /** How long the other voters may take, after a majority has answered and disagrees. */
  readonly patienceMs: number;
  readonly tell: (question: ClockQuestion) => void;
}

export class ClockPoll {
  readonly #deps: PollDeps;
  readonly #id: number;
  /** How far each wall clock is ahead of this node's monotonic clock. */
  readonly #readings = new Map<NodeId, Interval>();
  #askAtMs: MonotonicMs = 0;
  #endsAtMs: MonotonicMs | undefined;

  /** `id` differs from that of every other poll of this node, also in earlier processes. */
  constructor(deps: PollDeps, id: number) {
    this.#deps = deps;
    this.#id = id;
  }

  answered({ from, id, askedAtMs, wallMs }: ClockAnswer): void {
    if (id === this.#id) this.#note(from, askedAtMs, wallMs);
  }

  /** Returns the wall-clock time at `nowMs`, or undefined while the poll goes on. */
  advance(nowMs: MonotonicMs): Polled | undefined {
    const { node, patienceMs } = this.#deps;
    const voters = node.configuration.members.filter(({ role }) => role === "voter");
    if (nowMs >= this.#askAtMs) {
      this.#askAtMs = nowMs + ASK_AGAIN_MS;
      for (const { id } of voters) this.#ask(id, Math.floor(nowMs));
    }
    const readings = voters.flatMap(({ id }) => this.#readings.get(id) ?? []);
    const majority = majorityOf(voters.length);
    if (readings.length < majority) return undefined;
    const agreed = agreementOf(readings, majority);
    this.#endsAtMs ??= nowMs + patienceMs;
    const isOver = readings.length === voters.length || nowMs >= this.#endsAtMs;
    if (agreed === undefined && !isOver) return undefined;
    const { earliestMs, latestMs } = agreed ?? closestOf(readings, majority);
    const isAgreed = agreed !== undefined;
    return { earliestMs: nowMs + earliestMs, latestMs: nowMs + latestMs, isAgreed };
  }

  #ask(to: NodeId, askedAtMs: MonotonicMs): void {
    const { self, wallClock, tell } = this.#deps;
    if (to === self) this.#note(self, askedAtMs, wallClock());
    else tell({ kind: "clock-question", from: self, to, id: this.#id, askedAtMs });
  }

  #note(from: NodeId, askedAtMs: MonotonicMs, wallMs: number): void {
    const earliestMs = wallMs - this.#deps.clock.now();
    this.#readings.set(from, { earliestMs, latestMs: wallMs - askedAtMs });
  }
}

/** Returns an interval that covers at least `majority` readings which agree, if there are such. */
function agreementOf(readings: readonly Interval[], majority: number): Interval | undefined {
  for (const { earliestMs: atMs } of readings) {
    const near = readings.filter(
      ({ earliestMs, latestMs }) => earliestMs <= atMs && atMs <= latestMs + SKEW_MS_MAX,
    );
    if (near.length >= majority) return coverOf(near);
  }
  return undefined;
}

/** Returns the shortest interval that covers `majority` neighbours among the readings. */
function closestOf(readings: readonly Interval[], majority: number): Interval {
  const sorted = readings.toSorted((one, other) => one.earliestMs - other.earliestMs);
  const covers = sorted
    .slice(majority - 1)
    .map((_, at) => coverOf(sorted.slice(at, at + majority)));
  const widthOf = ({ earliestMs, latestMs }: Interval): number => latestMs - earliestMs;
  return covers.reduce((best, cover) => (widthOf(cover) < widthOf(best) ? cover : best));
}

function coverOf(readings: readonly Interval[]): Interval {
  return {
    earliestMs: Math.min(...readings.map(({ earliestMs }) => earliestMs)),
    latestMs: Math.max(...readings.map(({ latestMs }) => latestMs)),
  };
}

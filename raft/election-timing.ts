/**
 * How long a node waits for a leader, a quorum or a vote. One rule decides: a timeout grows only
 * while no majority is quick.
 *
 * A node cannot tell a slow peer from a sick one. So it waits for others at most four times as long
 * as it has needed itself: a follower for its own pauses, and a leader for its own election. Quick
 * nodes therefore give up a slow leader or candidate soon, and elect another if they are a
 * majority. Slow nodes stay loyal. Four election timeouts are always allowed for a silence that
 * repeats, because the load of a busy leader would pass to its successor.
 *
 * All times are in `Timekeeping.awakeMs`, except for pauses.
 *
 * Invariant: no timeout is shorter than the election timeout, on which a lease depends (thesis
 * 6.4.1).
 */
import { CEILING_TIMEOUTS, FIRST_STEP_TIMEOUTS, Patience } from "./patience.ts";
import type { Random } from "./random.ts";

/** Split votes may cause this many failed elections, even among quick nodes. */
const SPLIT_VOTES_MAX = 2;

export class ElectionTiming {
  readonly #baseMs: number;
  /** Follows the silences of the leader, or those of the followers while this node leads. */
  #silence: Patience;
  /** Follows the pauses of this process. */
  readonly #pause: Patience;
  /** Follows the duration of the last election in which this node has stood or voted. */
  #vote: Patience;

  constructor(electionTimeoutMs: number) {
    this.#baseMs = electionTimeoutMs;
    this.#silence = new Patience(electionTimeoutMs);
    this.#pause = new Patience(electionTimeoutMs);
    this.#vote = new Patience(electionTimeoutMs);
  }

  /** How long a follower's leader may be silent. */
  get leaderSilenceMs(): number {
    return Math.min(this.#silence.ms, this.#limitBy(this.#pause));
  }

  /** How long a leader's followers may be silent. */
  get followerSilenceMs(): number {
    return Math.min(this.#silence.ms, this.roundTripMsMax);
  }

  /** How long a leader's quorum may take to answer a heartbeat. */
  get roundTripMsMax(): number {
    return this.#limitBy(this.#vote);
  }

  /** Twice the duration of the last election. A leader's first answers may take as long. */
  get voteTimeoutMs(): number {
    return this.#vote.ms;
  }

  /** The part of one vote's time that a random timeout does not cover; 0 among quick nodes. */
  get slowVoteMs(): number {
    return (this.#vote.ms - this.#baseMs) / 2;
  }

  /** How long a candidate keeps an election that nobody has refused: two flushes at the ceiling. */
  get unrefusedMs(): number {
    return 2 * CEILING_TIMEOUTS * this.#baseMs;
  }

  /**
   * Returns a random timeout, so that split votes are rare (section 5.2). Elections that fail again
   * and again show that no majority is quick, although no node may have measured that.
   */
  drawTimeoutMs(random: Random, electionsFailed: number): number {
    const doublings = Math.max(0, electionsFailed - SPLIT_VOTES_MAX);
    const shortestMs = this.#baseMs * Math.min(2 ** doublings, FIRST_STEP_TIMEOUTS);
    return shortestMs + random.below(shortestMs);
  }

  /** `pauseMs` is the time since the previous tick. */
  tick(pauseMs: number, awakeMs: number): void {
    this.#pause.silenceEnded(pauseMs, awakeMs);
    this.#silence.forget(awakeMs);
  }

  /** The leader, or one of this leader's followers, was heard again. */
  silenceEnded(silenceMs: number, awakeMs: number): void {
    this.#silence.silenceEnded(silenceMs, awakeMs);
  }

  /** This node's election, or the flush of its vote, has taken so long. */
  voteTook(tookMs: number, awakeMs: number): void {
    this.#vote = new Patience(this.#baseMs);
    this.#vote.expect(tookMs, awakeMs);
  }

  /** Voters whose votes took long will take as long to answer heartbeats. */
  elected(tookMs: number, awakeMs: number): void {
    this.voteTook(tookMs, awakeMs);
    this.#silence.waited(tookMs, awakeMs);
  }

  /**
   * A slow election is remembered while followers stay slow. Slower answers raise nothing, because
   * the leader's own links may have caused them.
   */
  followerAnswered(roundTripMs: number, awakeMs: number): void {
    this.#vote.waited(Math.min(roundTripMs, this.#vote.ms / 2), awakeMs);
  }

  /** The silences of followers say nothing about the next leader. */
  steppedDown(): void {
    this.#silence = new Patience(this.#baseMs);
    this.forgetElection();
  }

  /** Called when this node follows another leader, or votes for another candidate. */
  forgetElection(): void {
    this.#vote = new Patience(this.#baseMs);
  }

  /** `own.ms` is twice what this node has needed. */
  #limitBy(own: Patience): number {
    return Math.max(FIRST_STEP_TIMEOUTS * this.#baseMs, 2 * own.ms);
  }
}

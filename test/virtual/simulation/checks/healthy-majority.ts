/**
 * Checks that a sick minority never holds up a healthy majority. During the faults, the clients of
 * the healthy nodes write, and their writes pause for a few election timeouts at most.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { FIRST_STEP_TIMEOUTS } from "../../../../raft/patience.ts";
import type { Cluster } from "../cluster.ts";
import { chance, fork, pick, pickAny } from "../environment/chance.ts";
import {
  handOver,
  SICKNESS_MS,
  SICKNESSES,
  SickNode,
  type Sickness,
  STEP_MS_MAX,
} from "../faults/sickness.ts";
import type { SimulatedNode } from "../node/node.ts";
import { ELECTION_TIMEOUT_MS, ELECTION_TIMEOUT_MS_MAX } from "../shape.ts";
import { writeOnce } from "../workload/steady-writer.ts";
import { promised } from "./violation.ts";

/** A leader may be busy for four timeouts, and a write needs some time after the election. */
const PAUSE_MS_MAX = 8 * ELECTION_TIMEOUT_MS;
/** Slow links cause no pause. A write through a follower takes two of their round trips. */
const LATENCY_MS_MAX = 2 * PAUSE_MS_MAX;
/** Votes may be split by chance, or a sick node may win, so each election has its own time. */
const ELECTION_MS = ELECTION_TIMEOUT_MS_MAX;
/**
 * A node that falls ill as it wins looks like any other new leader, so its followers wait for it as
 * for a busy one (raft/election-timing.ts). `PAUSE_MS_MAX` covers only one such leader.
 */
const SICK_LEADER_MS = FIRST_STEP_TIMEOUTS * ELECTION_TIMEOUT_MS;
const WRITE_EVERY_MS = 200;
const TRANSFER_MS = 200;
/** After this time, the timeouts have forgotten earlier faults. */
const FORGETTING_MS = 20_000;

interface Moment {
  readonly atMs: number;
  readonly term: number;
}

/** Draws two sicknesses, so that the second meets the timeouts that the first has left. */
export async function commitBesideSickNodes(cluster: Cluster): Promise<void> {
  const random = fork(cluster.seed, "sicknesses");
  await cluster.scheduler.playFor(FORGETTING_MS);
  await commitBeside(cluster, [pick(random, SICKNESSES), pick(random, SICKNESSES)]);
  await cluster.scheduler.playFor(STEP_MS_MAX);
}

/** The largest minority falls ill, including the leader. Returns the longest pause of writes. */
export async function commitBeside(
  cluster: Cluster,
  sicknesses: readonly Sickness[],
): Promise<number> {
  const { seed, members, leader, tally } = cluster;
  const random = fork(seed, "sick minority");
  const listed = leader?.process?.replica.members ?? [];
  const voters = members.filter(({ id }) => listed.some((m) => m.id === id && m.role === "voter"));
  const sickCount = Math.floor((voters.length - 1) / 2);
  if (sickCount < 1) return 0;
  const healthy = voters.filter((node) => node !== leader).slice(sickCount - 1);
  const sick = voters.filter((node) => !healthy.includes(node));
  tally.count("sick-minority");
  const writer = new Writer(cluster, healthy, random);
  for (const sickness of sicknesses) {
    const target = pickAny(random, sick);
    if (target !== undefined && chance(random, 0.75)) handOver(cluster, target.id);
    await writer.write(TRANSFER_MS, sickness);
    for (const node of sick) new SickNode(cluster, node, random).fallIll(sickness);
    await writer.write(SICKNESS_MS, sickness);
  }
  return writer.longestPauseMs;
}

class Writer {
  longestPauseMs = 0;
  readonly #cluster: Cluster;
  readonly #nodes: readonly SimulatedNode[];
  readonly #random: SeededRandom;
  /** When a healthy node last applied a new entry. */
  #applied: Moment;
  #appliedIndex = 0;
  /** When the newest acknowledged write was sent. */
  #sent: Moment;

  constructor(cluster: Cluster, nodes: readonly SimulatedNode[], random: SeededRandom) {
    this.#cluster = cluster;
    this.#nodes = nodes;
    this.#random = random;
    this.#applied = this.#now;
    this.#sent = this.#now;
  }

  async write(durationMs: number, sickness: Sickness): Promise<void> {
    for (let ms = 0; ms < durationMs; ms += WRITE_EVERY_MS) {
      const sent = this.#now;
      writeOnce(this.#cluster, pickAny(this.#random, this.#nodes), this.#random, () => {
        if (sent.atMs > this.#sent.atMs) this.#sent = sent;
      });
      await this.#cluster.scheduler.playFor(WRITE_EVERY_MS);
      const indexes = this.#nodes.map(({ process }) => process?.machine.appliedIndex ?? 0);
      const what = `beside ${sickness}, writes pause for`;
      if (Math.max(...indexes) > this.#appliedIndex) {
        // The pause has lasted at least until the previous look.
        this.#require(this.#applied, PAUSE_MS_MAX, what, sent.atMs);
        this.#applied = this.#now;
      }
      this.#appliedIndex = Math.max(...indexes);
      this.longestPauseMs = Math.max(this.longestPauseMs, this.#now.atMs - this.#applied.atMs);
      // The election that ends this pause may still be to come.
      this.#require(this.#applied, PAUSE_MS_MAX + ELECTION_MS, what);
      // A shorter timeout would end the writes before their acknowledgement.
      if (this.#cluster.shape.timing.requestTimeoutMs < LATENCY_MS_MAX) continue;
      this.#require(this.#sent, LATENCY_MS_MAX, `beside ${sickness}, writes take`);
    }
  }

  #require(since: Moment, limitMs: number, what: string, untilMs = this.#now.atMs): void {
    const tookMs = untilMs - since.atMs;
    const terms = this.#now.term - since.term;
    const furtherSick = Math.max(0, this.#sickWinnersAfter(since.term) - 1);
    const isInTime = tookMs <= limitMs + ELECTION_MS * terms + SICK_LEADER_MS * furtherSick;
    promised("not-live", isInTime, () => `${what} ${Math.round(tookMs)} ms`);
  }

  /** Each node counts once: a sick node that wins again and again must not hold up the others. */
  #sickWinnersAfter(term: number): number {
    const { ledger } = this.#cluster;
    const winners = new Set<number>();
    for (let later = this.#now.term; later > term; later -= 1) {
      const id = ledger.leaderOf(later);
      if (id !== undefined && !this.#nodes.some((node) => node.id === id)) winners.add(id);
    }
    return winners.size;
  }

  get #now(): Moment {
    const terms = this.#nodes.map(({ process }) => process?.replica.term ?? 0);
    return { atMs: this.#cluster.scheduler.nowMs, term: Math.max(...terms) };
  }
}

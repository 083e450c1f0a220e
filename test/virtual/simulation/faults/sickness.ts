/**
 * What a sick node does. It never lies, but it gets worse in steps, which teaches the others to
 * wait for it, or it fails at the worst moment of an election.
 */
import type { Envelope, SeededRandom } from "../../../../raft/index.ts";
import type { Cluster } from "../cluster.ts";
import { between, pick } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";

export const SICKNESSES = [
  "stalls",
  "stalling links",
  "slow links",
  "slow disk",
  "flapping links",
  "deafness in elections",
  "muteness in elections",
] as const;

export type Sickness = (typeof SICKNESSES)[number];

/** How long a node has one sickness. */
export const SICKNESS_MS = 24_000;
const STEP_MS_MIN = 100;
/** A flush or a message may be delayed by this time even when the sickness has ended. */
export const STEP_MS_MAX = 7_000;
const BETWEEN_STEPS_MS = 250;
/** The time in which a transfer or a silent leader leads to an election. */
const ELECTION_MS = 500;
const LAG_ENTRIES_MAX = 2;

type Link = readonly [from: number, to: number];

/** The steps of an election, each named after the message with which a node takes it. */
const ELECTION_STEPS = [
  "request-vote pre-vote",
  "request-vote vote",
  "request-vote-response pre-vote",
  "request-vote-response vote",
  "append-entries",
] as const;

type ElectionStep = (typeof ELECTION_STEPS)[number];

const ELECTION_STEP_MS = SICKNESS_MS / ELECTION_STEPS.length;

/** Returns durations that grow slowly enough for a timeout to follow them. */
export function growingSteps(random: SeededRandom, totalMs: number): readonly number[] {
  const factor = between(random, 1.3, 1.8);
  const steps: number[] = [];
  for (let ms = STEP_MS_MIN, leftMs = totalMs; leftMs > BETWEEN_STEPS_MS; ms *= factor) {
    const stepMs = Math.min(ms, STEP_MS_MAX, leftMs - BETWEEN_STEPS_MS);
    steps.push(stepMs);
    leftMs -= stepMs + BETWEEN_STEPS_MS;
  }
  return steps;
}

export class SickNode {
  readonly #cluster: Cluster;
  readonly #node: SimulatedNode;
  readonly #random: SeededRandom;

  constructor(cluster: Cluster, node: SimulatedNode, random: SeededRandom) {
    this.#cluster = cluster;
    this.#node = node;
    this.#random = random;
  }

  /** The sickness ends by itself after `SICKNESS_MS`. */
  fallIll(sickness: Sickness): void {
    const { scheduler, trace } = this.#cluster;
    const node = this.#node;
    const links = this.#drawLinks();
    trace.note(`node ${node.id} suffers from ${sickness}; links: ${links.join(" ")}`);
    switch (sickness) {
      case "stalls":
        this.#inSteps((ms) => node.stall(ms));
        return;
      case "stalling links":
        this.#inSteps((ms) => this.#stall(links, ms));
        return;
      case "slow links":
        this.#slowDownLinks(links);
        return;
      case "slow disk":
        this.#inSteps((ms) => {
          node.drive.slowFlushes = { flushMsMin: ms / 2, flushMsMax: ms };
        });
        scheduler.after(SICKNESS_MS, () => {
          node.drive.slowFlushes = undefined;
        });
        return;
      case "flapping links":
        this.#inSteps((ms) => this.#cut(links, ms));
        return;
      case "deafness in elections":
      case "muteness in elections": {
        const end = sickness === "deafness in elections" ? "to" : "from";
        for (const [at, step] of ELECTION_STEPS.entries()) {
          scheduler.after(at * ELECTION_STEP_MS, () => this.#failAfter(step, end));
        }
      }
    }
  }

  /** Returns the links on which the node receives, those on which it sends, or all. */
  #drawLinks(): readonly Link[] {
    const { id } = this.#node;
    const others = this.#cluster.nodes.filter((other) => other.id !== id);
    const inbound = others.map((other): Link => [other.id, id]);
    const outbound = others.map((other): Link => [id, other.id]);
    return pick(this.#random, [inbound, inbound, outbound, [...inbound, ...outbound]]);
  }

  #inSteps(strike: (durationMs: number) => void): void {
    let atMs = 0;
    for (const stepMs of growingSteps(this.#random, SICKNESS_MS)) {
      this.#cluster.scheduler.after(atMs, () => strike(stepMs));
      atMs += stepMs + BETWEEN_STEPS_MS;
    }
  }

  /** The delay grows so evenly that no silence shows it. */
  #slowDownLinks(links: readonly Link[]): void {
    const { network, scheduler } = this.#cluster;
    const startMs = scheduler.nowMs;
    const lagMs = (): number => {
      const part = (scheduler.nowMs - startMs) / SICKNESS_MS;
      return part < 1 ? part * STEP_MS_MAX : 0;
    };
    for (const link of links) network.lag(...link, lagMs);
  }

  #stall(links: readonly Link[], durationMs: number): void {
    const { network, scheduler } = this.#cluster;
    const untilMs = scheduler.nowMs + durationMs;
    for (const link of links) network.lag(...link, () => untilMs - scheduler.nowMs);
  }

  /**
   * The leader may belong to the healthy majority, so its process must not pause: for up to 20 s, a
   * node waits four times its own pauses for a silent leader.
   */
  #silenceLeader(): void {
    const { leader, nodes } = this.#cluster;
    if (leader === undefined) return;
    const links = nodes.map(({ id }): Link => [leader.id, id]);
    this.#stall(links, ELECTION_MS);
  }

  #cut(links: readonly Link[], durationMs: number): void {
    const { network, scheduler } = this.#cluster;
    for (const link of links) network.cut(...link);
    scheduler.after(durationMs, () => {
      for (const link of links) network.mend(...link);
    });
  }

  /** Causes an election. After the step, all messages to or from the node are lost unnoticed. */
  #failAfter(step: ElectionStep, end: "to" | "from"): void {
    const { network, scheduler, nodes } = this.#cluster;
    const { id } = this.#node;
    const { conduct } = network;
    const untilMs = scheduler.nowMs + ELECTION_STEP_MS - ELECTION_MS;
    let hasFailed = false;
    network.conduct = (sent) => {
      if (sent.kind !== "raft" || scheduler.nowMs >= untilMs) return conduct(sent);
      const { envelope } = sent;
      if (hasFailed && envelope[end] === id) return { isLost: true, delayMs: 0 };
      hasFailed ||= envelope.from === id && stepOf(envelope) === step;
      return conduct(sent);
    };
    const other = nodes.find((node) => node.id !== id && !node.isLeader);
    handOver(this.#cluster, other?.id ?? id);
    scheduler.after(ELECTION_MS, () => {
      if (hasFailed) return;
      // A transfer needs no pre-votes.
      if (step.endsWith("pre-vote")) this.#silenceLeader();
      else handOver(this.#cluster, id);
    });
  }
}

/** Does nothing if the target lags, since the leader would hold all writes while it tries. */
export function handOver({ leader, nodes }: Cluster, to: number): void {
  const process = leader?.process;
  const target = nodes.find(({ id }) => id === to)?.process;
  if (process === undefined || target === undefined) return;
  if (target.replica.raft.stableIndex < process.replica.raft.commitIndex - LAG_ENTRIES_MAX) return;
  const question = { wish: { kind: "transfer", to }, isDryRun: false } as const;
  process.clock.deliver(() => process.replica.askMembers(question, () => {}));
}

function stepOf({ message }: Envelope): string {
  return "phase" in message ? `${message.kind} ${message.phase}` : message.kind;
}

/**
 * How long work goes in a cluster: a long entry or a long script holds its node for longer than an
 * election timeout. Faults can aim at the moment at which a part is staged, or long work begins.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Tally } from "../tally.ts";
import { between } from "./chance.ts";
import type { SimulatedClock } from "./simulated-clock.ts";

/** How long nodes vouch for one step: more than any long step takes, also on a fast clock. */
export const BUSY_MS = 3_000;
/** Nodes are not equally fast. */
const SLOWER_MAX = 1.5;

type Aim = (nodeId: number, withinMs: number) => void;

export class LongSteps {
  /** The least duration of a long step. */
  workMs: number;
  readonly #random: SeededRandom;
  readonly #tally: Tally;
  /** The faults that wait for the next part, and for the next long step. */
  readonly #aims: Record<"part" | "work", Aim[]> = { part: [], work: [] };

  constructor(workMs: number, random: SeededRandom, tally: Tally) {
    this.workMs = workMs;
    this.#random = random;
    this.#tally = tally;
  }

  /** Calls `aim` once, with the node that is next in this situation, and how long that lasts. */
  aimAt(what: "part" | "work", aim: Aim): void {
    this.#aims[what].push(aim);
  }

  staged(nodeId: number): void {
    this.#tally.count("part staged");
    this.#aims.part.shift()?.(nodeId, 0);
  }

  work(what: "entry" | "script", nodeId: number, clock: SimulatedClock): void {
    const durationMs = this.workMs * between(this.#random, 1, SLOWER_MAX);
    this.#tally.count(`long ${what}`);
    clock.workLong(durationMs);
    this.#aims.work.shift()?.(nodeId, durationMs);
  }
}

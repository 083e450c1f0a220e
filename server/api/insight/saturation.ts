/** Tells the operator that clients write more than the cluster can take. */
import type { Advice } from "./advice.ts";

const SAMPLES = 60;
/** A snapshot or a burst of writes takes less of a minute. */
const ADVISED_FROM_MS = 5_000;

export class SaturationWatch {
  /** The node's total at each second of the last minute. */
  readonly #totalsMs: number[] = [];

  /** Called once a second. */
  look(totalMs: number): void {
    this.#totalsMs.push(totalMs);
    if (this.#totalsMs.length > SAMPLES) this.#totalsMs.shift();
  }

  advice(nodeId: number): readonly Advice[] {
    const saturatedMs = (this.#totalsMs.at(-1) ?? 0) - (this.#totalsMs[0] ?? 0);
    if (saturatedMs < ADVISED_FROM_MS) return [];
    const text = `The cluster is saturated: the writes at node ${nodeId} waited for each other during ${Math.round(saturatedMs / 1_000)} s of the last minute.`;
    const advice =
      "Send fewer or smaller writes, or give the nodes faster CPUs and disks; more members do not help. `raft-kv clients` shows who writes.";
    return [{ code: "saturated", text, advice }];
  }
}

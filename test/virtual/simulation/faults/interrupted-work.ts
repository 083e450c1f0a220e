/** Aims other faults at the middle of a long command, which they would rarely hit by chance. */
import { between, chance, pick, pickAny } from "../environment/chance.ts";
import type { FaultKind, Strike, Striking } from "./faults.ts";

const AIMED: readonly [FaultKind, ...FaultKind[]] = [
  "kill",
  "power-loss",
  "kill-all",
  "stop",
  "stall",
  "partition",
  "one-way",
  "disk-full",
  "slow-disk",
  "remove-leader",
  "replace-node",
];

export function interruptedWork(
  { cluster, later }: Striking,
  strikeOf: (kind: FaultKind) => Strike | undefined,
): Strike {
  return (random) => {
    const what = pick(random, ["part", "work"] as const);
    cluster.longSteps.aimAt(what, (nodeId, withinMs) => {
      later(between(random, 0, withinMs), () => {
        const { nodes, tally, trace } = cluster;
        const busy = nodes.find(({ id }) => id === nodeId);
        const victim = chance(random, 0.7) ? busy : pickAny(random, nodes);
        if (victim === undefined) return;
        const kind = pick(random, AIMED);
        trace.note(`fault: ${kind} while node ${nodeId} is at a long command`);
        tally.count(what === "part" ? "staging interrupted" : "long work interrupted");
        strikeOf(kind)?.(random, victim);
      });
    });
  };
}

/** Lets the wall clocks of a minority jump around, which must end no key early. */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Cluster } from "../cluster.ts";
import { between, pick } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";

/** The smallest errors let a wrong clock agree with a right one. */
const ERRORS_MS = [900, 5_000, 3_600_000, 300_000_000_000] as const;

export function countedOutages(
  cluster: Cluster,
  random: SeededRandom,
): (node: SimulatedNode) => void {
  return (node) => {
    // A change of the membership could make two wrong clocks a majority, so they never agree.
    const [first, second] = [1, 2].map((id) => cluster.nodes.find((each) => each.id === id));
    // One of two voters may be polled as the sole voter before it has heard of that change.
    for (const each of cluster.nodes) each.wrongClockVotersMin = 3;
    const errorMs = pick(random, ERRORS_MS);
    if (first !== undefined) first.wallClockErrorMs = between(random, -errorMs, errorMs);
    if (second !== undefined && cluster.shape.nodes >= 5) second.wallClockErrorMs = 400_000_000_000;
    const offsetMs = node.process?.machine.watched.wallClock.offsetMs;
    if (Number.isFinite(offsetMs)) cluster.tally.count("counted-outages");
  };
}

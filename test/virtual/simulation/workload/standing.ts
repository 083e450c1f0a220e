/**
 * The state of a client without the client library: the latest revision that it has seen, and the
 * node for its next request.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { require } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, pickAny } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";

export class Standing {
  /** The number of operations without an answer. */
  underWay = 0;
  /** The latest revision that the client has seen. */
  seenRevision = 0;
  /** The node that executed the client's last write. */
  lastNode: SimulatedNode | undefined;
  readonly client: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;

  constructor(cluster: Cluster, client: number, random: SeededRandom) {
    this.client = client;
    this.#cluster = cluster;
    this.#random = random;
  }

  saw(revision: number): void {
    this.seenRevision = Math.max(this.seenRevision, revision);
  }

  /** Often chooses the last successful node for the first attempt, and any node for a retry. */
  chooseNode(tries: number): SimulatedNode {
    const { endpoints } = this.#cluster;
    const last = this.lastNode;
    if (last !== undefined && tries === 1 && chance(this.#random, 0.5)) return last;
    const node = pickAny(this.#random, endpoints);
    require(node !== undefined, () => "a cluster has nodes");
    return node;
  }
}

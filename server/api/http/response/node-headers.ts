/**
 * The headers that identify the node of every answer: cluster, node and revision. With them a
 * client distinguishes an answer of a node from that of another server, and one cluster from
 * another.
 *
 * They are added when an answer's head is written (client-response.ts), so that all answers have
 * them. Handlers that read or write the store set the revision themselves.
 */
import type { OutgoingHttpHeaders } from "node:http";
import { CLUSTER_HEADER, NODE_HEADER, REVISION_HEADER } from "../../../../clients/contract.ts";

/** The name may change if the node must join another cluster (`server/node/called-back.ts`). */
export interface NodeName {
  readonly clusterId: string;
  readonly nodeId: number;
}

export class NodeHeaders {
  readonly #name: NodeName;
  readonly #node: string;
  readonly #revision: () => number;

  /** `revision` returns that of the node's current state. */
  constructor(name: NodeName, revision: () => number) {
    this.#name = name;
    this.#node = String(name.nodeId);
    this.#revision = revision;
  }

  addTo(headers: OutgoingHttpHeaders): void {
    headers[CLUSTER_HEADER] = this.#name.clusterId;
    headers[NODE_HEADER] = this.#node;
    headers[REVISION_HEADER] ??= String(this.#revision());
  }
}

/**
 * What every answer says of its node. Numbers of members are those of this cluster, and the number
 * of the cluster is derived from its id.
 */
import { createHash } from "node:crypto";
import type { Clock } from "../../../raft/index.ts";
import type { Gateway } from "../gateway.ts";
import type { Header } from "./wire/kv-messages.ts";

/** The term only changes with elections, and asking for it costs more than an answer. */
const FRESH_MS = 50;
/** So many hexadecimal digits fit into a safe integer. */
const DIGITS = 13;

export class Identity {
  readonly #gateway: Pick<Gateway, "status" | "reader">;
  readonly #clock: Pick<Clock, "now">;
  readonly #clusterNumber: number;
  readonly #nodeId: number;
  #told = 0;
  #term = 0;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(gateway: Pick<Gateway, "status" | "reader">, clock: Pick<Clock, "now">) {
    this.#gateway = gateway;
    this.#clock = clock;
    const { clusterId, nodeId } = gateway.status();
    this.#clusterNumber = numberOf(clusterId);
    this.#nodeId = nodeId;
  }

  /**
   * The newest revision that a client of this node can know. A write may be answered before this
   * node has applied it, and what the client asks next must not seem older.
   */
  get revision(): number {
    return Math.max(this.#told, this.#gateway.reader.revision);
  }

  header(revision = this.revision): Header {
    this.#refresh();
    this.#told = Math.max(this.#told, revision);
    const raft_term = this.#term;
    return { cluster_id: this.#clusterNumber, member_id: this.#nodeId, revision, raft_term };
  }

  #refresh(): void {
    if (this.#clock.now() - this.#askedMs <= FRESH_MS) return;
    this.#askedMs = this.#clock.now();
    this.#term = this.#gateway.status().term;
  }
}

function numberOf(clusterId: string): number {
  const digits = createHash("sha256").update(clusterId).digest("hex").slice(0, DIGITS);
  return Number.parseInt(digits, 16);
}

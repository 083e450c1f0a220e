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
  #clusterId = "";
  #told = 0;
  #known = { cluster_id: 0, member_id: 0, raft_term: 0 };
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(gateway: Pick<Gateway, "status" | "reader">, clock: Pick<Clock, "now">) {
    this.#gateway = gateway;
    this.#clock = clock;
  }

  /**
   * The newest revision that a client of this node can know. A write may be answered before this
   * node has applied it, and what the client asks next must not seem older.
   */
  get revision(): number {
    // Only a revision above the state's can stem from a cluster that this node has left.
    if (this.#told > this.#gateway.reader.revision) this.#refresh();
    return Math.max(this.#told, this.#gateway.reader.revision);
  }

  header(revision = this.revision): Header {
    this.#refresh();
    this.#told = Math.max(this.#told, revision);
    const { cluster_id, member_id, raft_term } = this.#known;
    return { cluster_id, member_id, revision, raft_term };
  }

  #refresh(): void {
    if (this.#clock.now() - this.#askedMs <= FRESH_MS) return;
    this.#askedMs = this.#clock.now();
    const { clusterId, nodeId, term } = this.#gateway.status();
    const isSame = clusterId === this.#clusterId;
    const cluster_id = isSame ? this.#known.cluster_id : numberOf(clusterId);
    if (!isSame) this.#told = 0;
    this.#clusterId = clusterId;
    this.#known = { cluster_id, member_id: nodeId, raft_term: term };
  }
}

function numberOf(clusterId: string): number {
  const digits = createHash("sha256").update(clusterId).digest("hex").slice(0, DIGITS);
  return Number.parseInt(digits, 16);
}

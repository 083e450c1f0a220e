/**
 * Ends a cluster that was founded by mistake. A first member that lost its disk, and whose settings
 * tell it to found a cluster, cannot know that this was done before. So it founds a second cluster
 * with the same name, and clients write data there that no other member has. But the members of the
 * first cluster still call this node. From these calls it learns of the first cluster, and stops.
 *
 * **When a call is proof.** A caller that has the secret of the members is believed if it calls
 * this node, but expects another cluster or another disk. It can only mean an earlier life of this
 * node:
 *
 * - Another cluster that was founded with the same settings. With a single founder, each founding
 *   gets its own id (`isFoundedAlike`). A cluster that was restored from another backup does not
 *   count: it replaces a lost one on purpose, and old members may return.
 * - The same cluster with another disk of this node, although this process founded the cluster with
 *   the current disk. Several founders begin only if none of them has data, so at most one disk of
 *   a node ever takes part. The node only knows this while the process runs; members that are up
 *   call within a second. A node that gets such a call before it has founded anything waits for a
 *   leader, like every wiped one.
 *
 * Once members have joined or left, this cluster is in deliberate use, and nothing stops it any
 * more. A program cannot decide then which of the two clusters is the right one.
 *
 * **Without the secret**, anybody can send such a call, and a healthy node must not stop for it.
 * But if the secret was stored beside the lost data, it was lost, too, and the members can prove
 * nothing to this node. So an unproven claim counts while there is no data to lose: before a
 * founder begins, and then until the first write. It only keeps the node from serving, and no data
 * is set aside for it. Members that use encryption do not get past the TLS handshake in this case,
 * and send the claim in it (peer/security/bare-claim.ts).
 */
import type { Configuration, NodeId, RaftNode } from "../../../raft/index.ts";
import type { Identity, Recall } from "../../../storage/index.ts";
import type { ReplicaLog } from "../options.ts";
import type { Claim } from "../peer/index.ts";
import type { Bootstrap } from "./bootstrap.ts";
import { isFoundedAlike } from "./cluster-id.ts";

/** The reason why this replica must end. */
export type CalledBack =
  /** The node belongs to another cluster, and the current cluster on its disk must be given up. */
  | { readonly kind: "recalled"; readonly recall: Recall; readonly by: NodeId }
  /** The node may belong to another cluster, and has no data to lose. */
  | { readonly kind: "doubted"; readonly claim: Claim };

interface Deps {
  readonly node: Pick<RaftNode, "configuration">;
  readonly identity: Identity;
  readonly bootstrap: Pick<Bootstrap, "hasFounded" | "companions" | "doubt" | "refusedIncarnation">;
  /** The founders according to the settings; empty for a node that joins. */
  readonly founders: Configuration;
  /** Whether something was stored here since the process started. */
  readonly hasNews: () => boolean;
  readonly log: ReplicaLog;
  /** Called once. */
  readonly calledBack: (call: CalledBack) => void;
}

/** The maximum length of a mark on the disk. */
const CLUSTER_ID = /^[!-~]{1,64}$/u;
/** Each unproven caller is logged once, so that strangers cannot fill the log. */
const NAMED_MAX = 16;

export class RecallWatch {
  readonly #deps: Deps;
  readonly #named = new Set<string>();
  #isOver = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  claimed(claim: Claim): void {
    if (this.#isOver || !this.#isFormerLife(claim)) return;
    const { identity, bootstrap } = this.#deps;
    const { clusterId, caller, isProven } = claim;
    if (!isProven) this.#doubt(claim);
    else if (clusterId !== identity.clusterId || bootstrap.hasFounded) {
      this.#recall(clusterId, caller.id);
    } else bootstrap.refusedIncarnation(caller.id);
  }

  /** Called when a member has proven that it knows another disk under this id. */
  refusedIncarnation(by: NodeId): void {
    const { identity, bootstrap } = this.#deps;
    if (this.#isOver || !bootstrap.hasFounded || !this.#isAsStarted) return;
    this.#recall(identity.clusterId, by);
  }

  #isFormerLife({ clusterId, incarnation, isProven }: Claim): boolean {
    const { identity, founders } = this.#deps;
    if (!this.#isAsStarted || !CLUSTER_ID.test(clusterId)) return false;
    if (clusterId === identity.clusterId) {
      return isProven && incarnation !== 0 && incarnation !== identity.incarnation;
    }
    return founders.members.length === 1 && isFoundedAlike(clusterId, identity.clusterId);
  }

  /** Whether the members are still the founders. A joining node does not know anybody yet. */
  get #isAsStarted(): boolean {
    const { node, founders } = this.#deps;
    const now = node.configuration.members;
    return (
      now.length === founders.members.length &&
      now.every(({ id }) => founders.members.some((founder) => founder.id === id))
    );
  }

  #recall(clusterId: string, by: NodeId): void {
    const { identity, bootstrap, calledBack } = this.#deps;
    this.#isOver = true;
    const { companions: foundedWith } = bootstrap;
    const recall = { clusterId, disk: identity.incarnation, foundedWith };
    calledBack({ kind: "recalled", recall, by });
  }

  #doubt(claim: Claim): void {
    const { bootstrap, hasNews, calledBack, log } = this.#deps;
    if (!bootstrap.hasFounded) {
      // After a restart, a founder has its own data.
      if (bootstrap.doubt(claim)) return;
    } else if (!hasNews()) {
      this.#isOver = true;
      calledBack({ kind: "doubted", claim });
      return;
    }
    const { caller, clusterId: cluster } = claim;
    const name = `${caller.id} ${cluster}`;
    if (this.#named.size >= NAMED_MAX || this.#named.has(name)) return;
    this.#named.add(name);
    log.warn(
      { event: "unproven-claim", peer: caller.id, address: caller.peerAddress, cluster },
      "a caller with another peer secret says that this node is a member of another cluster",
    );
  }
}

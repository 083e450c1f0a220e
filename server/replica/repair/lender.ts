/** Sends entries and snapshots of this running node to members that repair a damaged disk. */
import { NO_NODE, type NodeId, type RaftNode } from "../../../raft/index.ts";
import type { Storage } from "../../../storage/index.ts";
import type { ReplicaLog } from "../index.ts";
import type { RepairAnswer, RepairRequest, Transport } from "../peer/index.ts";
import { lendEntries } from "./lend-entries.ts";

/**
 * The term in the envelope of a lent snapshot. The lender does not lead any term, and a late
 * message may arrive when the member works again: its core must not mistake it for a leader's.
 */
export const LENT_TERM = 0;

interface Deps {
  readonly node: Pick<RaftNode, "entry" | "isRecovering" | "leaderId">;
  readonly storage: Pick<Storage, "snapshot" | "openSnapshot">;
  readonly self: NodeId;
  readonly log: ReplicaLog;
  /** False while the state may be wrong, and with it the snapshot, which is not sent then. */
  readonly trustsState: () => boolean;
}

type Wire<Result> = Pick<Transport<Result>, "tell" | "sendSnapshot">;

export class Lender<Result> {
  readonly #deps: Deps;
  readonly #sendingTo = new Set<NodeId>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  asked(request: RepairRequest, transport: Wire<Result>): void {
    transport.tell(this.#answer(request));
    if (request.wantsSnapshot) this.#sendSnapshot(request.from, transport);
  }

  /** Returns true if the transfer that has ended was for a repair. */
  snapshotSent(to: NodeId): boolean {
    return this.#sendingTo.delete(to);
  }

  #answer(request: RepairRequest): RepairAnswer {
    const { node, storage, self, trustsState } = this.#deps;
    const snapshot = trustsState() ? storage.snapshot : undefined;
    return {
      kind: "repair-answer",
      from: self,
      to: request.from,
      last: request.last,
      entries: lendEntries(request, (index) => node.entry(index)),
      state: node.isRecovering ? "recovering" : "running",
      // The node that asks may have been the leader, and this node may not have noticed its absence
      // yet.
      hasLeader: node.leaderId !== NO_NODE && node.leaderId !== request.from,
      snapshotIndex: snapshot?.metadata.index ?? 0,
    };
  }

  #sendSnapshot(to: NodeId, transport: Wire<Result>): void {
    const { node, storage, self, log, trustsState } = this.#deps;
    if (this.#sendingTo.has(to) || !trustsState()) return;
    const source = storage.openSnapshot();
    if (source === undefined) return;
    const { metadata } = source.description;
    this.#sendingTo.add(to);
    log.info(
      { event: "snapshot-sent", to, index: metadata.index },
      "sending a snapshot to a member that lost its own",
    );
    const message = { kind: "install-snapshot", metadata } as const;
    const { isRecovering } = node;
    const { group } = metadata;
    const term = LENT_TERM;
    transport.sendSnapshot({ group, from: self, to, term, isRecovering, message }, source);
  }
}

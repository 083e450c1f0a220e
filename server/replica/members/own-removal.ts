/**
 * Detects that this node was removed from the cluster. The others do not send it the entry that
 * removed it, and it may have been down. But they refuse its calls, and prove who they are.
 *
 * A node counts as removed if more than half of the other voters that it knows refuse it at the
 * same time. If they no longer exist, it never detects its removal; it disturbs nobody, and its log
 * names the members that refuse it. Raft's safety does not depend on this.
 */
import { type LogIndex, majorityOf, type NodeId, type RaftNode } from "../../../raft/index.ts";

interface Deps {
  readonly node: Pick<RaftNode, "committedConfiguration" | "lastIndex">;
  readonly self: NodeId;
  /**
   * The last log index of a founder's initial data; 0 unless the cluster was restored from a
   * backup.
   */
  readonly foundingIndex: LogIndex;
  /** Called once. */
  readonly removed: () => void;
}

export class OwnRemoval {
  readonly #deps: Deps;
  readonly #refusing = new Set<NodeId>();
  #isKnown = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  refusedBy(id: NodeId): void {
    const { node, self, foundingIndex, removed } = this.#deps;
    // A node with an empty disk has no reason to end. Its log says how it becomes a member again
    // (bootstrap.ts).
    if (node.lastIndex === foundingIndex) return;
    this.#refusing.add(id);
    const { members } = node.committedConfiguration.configuration;
    // The member may have received a change that was never committed.
    if (this.#isKnown || !members.some((member) => member.id === self)) return;
    const others = members.filter((member) => member.id !== self && member.role === "voter");
    const refusing = others.filter((member) => this.#refusing.has(member.id));
    if (refusing.length < majorityOf(others.length)) return;
    this.#isKnown = true;
    removed();
  }

  peerUp(id: NodeId): void {
    this.#refusing.delete(id);
  }
}

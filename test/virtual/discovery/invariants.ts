/**
 * What must hold for nodes with `--discover` at every moment, whatever happens to pods and DNS:
 *
 * - One cluster: only one cluster id ever has a leader, and each term has one disk as its leader.
 * - No empty voter: a disk that is not a founder's becomes a voter only with the log that was
 *   committed before it was added.
 * - A disk that was removed with data is never a member again.
 */
import type { Member } from "../../../raft/index.ts";
import { require } from "../simulation/checks/violation.ts";
import type { Pod } from "./pod.ts";

export class Invariants {
  clusterId: string | undefined;
  /** The newest committed configuration. */
  members: readonly Member[] = [];
  /** The incarnations of disks that were members with data, and are members no longer. */
  readonly removed = new Set<number>();
  #commitIndex = 0;
  readonly #leaders = new Map<number, number>();
  /** By incarnation, the end of the longest log that the disk has had. */
  readonly #lastIndexes = new Map<number, number>();
  /** By incarnation, the commit index when the disk was last seen outside the configuration. */
  readonly #addedAt = new Map<number, number>();

  observe(pods: readonly Pod[]): void {
    const nodes = pods.flatMap(({ serving }) =>
      serving === undefined ? [] : { ...serving.storage.identity, raft: serving.replica.raft },
    );
    for (const { incarnation, raft } of nodes) {
      this.#lastIndexes.set(incarnation, Math.max(raft.lastIndex, this.#lastIndexOf(incarnation)));
      const isOutside = !this.members.some((member) => member.incarnation === incarnation);
      if (isOutside) this.#addedAt.set(incarnation, this.#commitIndex);
    }
    for (const { clusterId, nodeId, incarnation, raft } of nodes) {
      if (raft.role !== "leader") continue;
      this.clusterId ??= clusterId;
      require(clusterId === this.clusterId, () => `node ${nodeId} leads a second cluster`);
      const first = this.#leaders.get(raft.term) ?? incarnation;
      require(first === incarnation, () => `term ${raft.term} has two leaders`);
      this.#leaders.set(raft.term, incarnation);
      if (raft.commitIndex > this.#commitIndex && raft.commitIndex === raft.lastIndex) {
        this.#committed(raft.configuration.members);
        this.#commitIndex = raft.commitIndex;
      }
    }
  }

  #committed(members: readonly Member[]): void {
    for (const { id, incarnation, role } of members) {
      require(!this.removed.has(incarnation), () => `the removed disk of node ${id} is back`);
      const isCaughtUp = this.#lastIndexOf(incarnation) >= (this.#addedAt.get(incarnation) ?? 0);
      const mayVote = incarnation !== 0 && this.#lastIndexOf(incarnation) > 0 && isCaughtUp;
      require(role !== "voter" || mayVote, () => `node ${id} is a voter with an empty disk`);
    }
    for (const { incarnation } of this.members) {
      const isGone = !members.some((member) => member.incarnation === incarnation);
      if (isGone && this.#wasVoter(incarnation)) this.removed.add(incarnation);
    }
    this.members = members;
  }

  #wasVoter(incarnation: number): boolean {
    return this.members.some((each) => each.incarnation === incarnation && each.role === "voter");
  }

  #lastIndexOf(incarnation: number): number {
    return this.#lastIndexes.get(incarnation) ?? 0;
  }
}

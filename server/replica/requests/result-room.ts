/**
 * How large a result the member with the least memory allows. Any member may have to pass a result
 * on, and each one applies what a script has done.
 */
import type { Member } from "../../../raft/index.ts";
import { RESULT_BYTES_MAX } from "../../platform/memory.ts";
import type { PeerInfo } from "../peer/index.ts";

export class ResultRoom {
  readonly #members: () => readonly Pick<Member, "id">[];
  readonly #ofPeers = new Map<number, number | undefined>();

  constructor(members: () => readonly Pick<Member, "id">[]) {
    this.#members = members;
  }

  peerUp({ id, resultBytesMax }: Pick<PeerInfo, "id" | "resultBytesMax">): void {
    this.#ofPeers.set(id, resultBytesMax);
  }

  /** A peer that has not named its limit is taken to have the memory of this node. */
  get bytes(): number {
    const limits = this.#members().map(({ id }) => this.#ofPeers.get(id) ?? RESULT_BYTES_MAX);
    return Math.min(RESULT_BYTES_MAX, ...limits);
  }
}

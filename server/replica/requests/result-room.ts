/**
 * How large a result the member with the least memory allows. Any member may have to pass a result
 * on, and each one applies what a script has done. Each one must also hold the state.
 */
import type { Member } from "../../../raft/index.ts";
import { RESULT_BYTES_MAX } from "../../platform/memory.ts";
import type { PeerInfo } from "../peer/index.ts";

export class ResultRoom {
  readonly #members: () => readonly Pick<Member, "id">[];
  readonly #ofPeers = new Map<number, number | undefined>();
  readonly #unpacked = new Set<number>();

  constructor(members: () => readonly Pick<Member, "id">[]) {
    this.#members = members;
  }

  peerUp({ id, resultBytesMax, isUnpacked }: PeerInfo): void {
    this.#ofPeers.set(id, resultBytesMax);
    if (isUnpacked === true) this.#unpacked.add(id);
    else this.#unpacked.delete(id);
  }

  /** A peer that this process has never reached is taken to pack its elements. */
  get hasUnpackedPeer(): boolean {
    return this.#unpacked.size > 0 && this.#members().some(({ id }) => this.#unpacked.has(id));
  }

  /** A peer that has not named its limit is taken to have the memory of this node. */
  get bytes(): number {
    const limits = this.#members().map(({ id }) => this.#ofPeers.get(id) ?? RESULT_BYTES_MAX);
    return Math.min(RESULT_BYTES_MAX, ...limits);
  }
}

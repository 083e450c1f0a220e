/**
 * Counts the memory of a packed store, and says which parts of the tree a held view shares.
 *
 * Each hold ends an epoch, and sees the nodes and pages that the tree has at that moment. The
 * garbage collector frees them, so a wrong count can never cause a read of reused memory.
 */
import { assert } from "../../../../raft/index.ts";

/** The overhead of a buffer and of the object that owns it, on the heap and in the allocator. */
const OBJECT_BYTES = 384;

interface Hold {
  readonly epoch: number;
  /** `Pages.#retiredBytes` when the hold began. */
  readonly retiredBefore: number;
  retainedBytes: number;
}

export class Pages {
  epoch = 1;
  /** The pages and long values of the present tree. */
  byteCount = 0;
  /** Sorted from the oldest. */
  readonly #holds: Hold[] = [];
  #heldEpoch = 0;
  /** The total size of everything that ever left the tree while a hold saw it. */
  #retiredBytes = 0;

  /** An upper bound of the memory that only holds need. */
  get retainedBytes(): number {
    const [oldest] = this.#holds;
    if (oldest === undefined) return 0;
    const sum = this.#holds.reduce((bytes, hold) => bytes + hold.retainedBytes, 0);
    return Math.min(sum, this.#retiredBytes - oldest.retiredBefore);
  }

  /** Whether a hold sees a part of the present tree that was created in this epoch. */
  isShared(epoch: number): boolean {
    return epoch <= this.#heldEpoch;
  }

  allocate(byteCount: number): Buffer {
    return this.adopt(Buffer.allocUnsafeSlow(byteCount));
  }

  /** Counts a buffer that enters the present tree. */
  adopt(bytes: Buffer): Buffer {
    this.byteCount += bytes.length + OBJECT_BYTES;
    return bytes;
  }

  /** Called when a buffer that was created in `epoch` leaves the present tree. */
  free(bytes: Buffer, epoch: number): void {
    this.byteCount -= bytes.length + OBJECT_BYTES;
    this.retain(bytes.length, epoch);
  }

  /** Charges an object of this epoch to the holds that see it. */
  retain(byteCount: number, epoch: number): void {
    if (!this.isShared(epoch)) return;
    this.#retiredBytes += byteCount + OBJECT_BYTES;
    for (const hold of this.#holds) {
      if (epoch <= hold.epoch) hold.retainedBytes += byteCount + OBJECT_BYTES;
    }
  }

  /** Returns the function that releases the hold. */
  hold(): () => void {
    const hold = { epoch: this.epoch, retiredBefore: this.#retiredBytes, retainedBytes: 0 };
    this.#holds.push(hold);
    this.#heldEpoch = this.epoch;
    this.epoch += 1;
    return () => {
      const index = this.#holds.indexOf(hold);
      assert(index !== -1, "what is released was held");
      this.#holds.splice(index, 1);
      this.#heldEpoch = this.#holds.at(-1)?.epoch ?? 0;
    };
  }
}

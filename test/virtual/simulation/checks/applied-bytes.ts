/**
 * Checks that the bytes of an entry never change once a node applies it. The store in memory keeps
 * a large value in its entry (pieced-value.ts), so a buffer that is used again would change data.
 */
import { crc32 } from "node:zlib";
import type { Entry } from "../../../../raft/index.ts";
import { require } from "./violation.ts";

/** Beyond this size, the oldest entries are checked and forgotten. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

interface Applied {
  readonly nodeId: number;
  readonly index: number;
  readonly checksum: number;
}

export class AppliedBytes {
  readonly #kept = new Map<Uint8Array, Applied>();
  #bytes = 0;

  /** Must be called before the entry is applied, which might change it, too. */
  note(nodeId: number, entry: Entry): void {
    if (entry.type !== "command" || this.#kept.has(entry.data)) return;
    this.#kept.set(entry.data, { nodeId, index: entry.index, checksum: crc32(entry.data) });
    this.#bytes += entry.data.length;
    if (this.#bytes > KEPT_BYTES_MAX) this.#checkDownTo(KEPT_BYTES_MAX / 2);
  }

  checkAll(): void {
    this.#checkDownTo(0);
  }

  #checkDownTo(bytes: number): void {
    for (const [data, { nodeId, index, checksum }] of this.#kept) {
      if (this.#bytes <= bytes) return;
      require(crc32(data) === checksum, () =>
        `the bytes of entry ${index} changed after node ${nodeId} began to apply it`);
      this.#kept.delete(data);
      this.#bytes -= data.length;
    }
  }
}

/**
 * HashKV: a number that is the same on all nodes if they have the same records at a revision. It is
 * computed in steps, because it reads every record.
 */
import { crc32 } from "node:zlib";
import { type ByteString, hasDroppedValue, type PinnedReader } from "../../../kv/index.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";

const PAGE = { end: undefined, limit: 250, bytesMax: 256 * 1024 } as const;

export function hashOf(
  pinned: PinnedReader,
  work: Pick<SlicedWork, "add">,
  done: (hash: number | "compacted") => void,
): void {
  let hash = 0;
  let start: ByteString = "";
  work.add(() => {
    const { items, next } = pinned.list({ ...PAGE, start });
    for (const { key, record } of items) {
      const { createRevision, revision, version, value } = record;
      const head = `${key.length} ${createRevision} ${revision} ${version} ${value.length} `;
      hash = crc32(Buffer.from(head + key + value.toString(), "latin1"), hash);
    }
    const isWhole = !hasDroppedValue({ items });
    if (next !== undefined && isWhole) {
      start = next;
      return false;
    }
    pinned.release();
    done(isWhole ? hash : "compacted");
    return true;
  });
}

/** The keys that a leader proposes to evict (docs/design/kv.md). From feature level 8 on. */
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import { type Format, list, struct, UINT } from "../../1-store/bytes/format.ts";
import { KEY, U16 } from "./field-formats.ts";

export interface Victim<Text = ByteRange> {
  readonly key: Text;
  /** The revision of the key when the leader chose it. */
  readonly revision: number;
}

export const VICTIMS: Format<readonly Victim[]> = list(
  U16,
  struct<Victim>({ key: KEY, revision: UINT }),
);

/** What a transaction may still do while it is checked, before its first change (feasible.ts). */

import type { Int64 } from "../../../../storage/index.ts";
import type { KeysLeft } from "../../1-store/records/record-store.ts";
import type { CommandLimits } from "./limits.ts";

export interface Left extends KeysLeft {
  readonly limits: CommandLimits;
  writtenBytes: number;
  /** How many elements of collections can still be written or removed. */
  elements: number;
  /** How many items of lists can still be compared with a value. */
  compared: number;
  /** The remaining size of the elements that the transaction may remove and return. */
  takenBytes: number;
  /** The number of keys that the transaction attaches to each lease. */
  readonly attached: Map<Int64, number>;
}

export function allLeft(limits: CommandLimits): Left {
  return {
    limits,
    keys: limits.keysMax,
    writtenBytes: limits.writtenBytesMax,
    elements: limits.elementsMax,
    compared: limits.comparedMax,
    takenBytes: limits.takenBytesMax,
    attached: new Map(),
  };
}

/** The results of nested transactions, and their format. */
import {
  FLAG,
  list,
  optional,
  type PortableFormat,
  recursive,
  UINT,
  union,
} from "../../1-store/bytes/format.ts";
import type { KvRecord } from "../../1-store/records/record.ts";
import type { KeyedRecord } from "../../1-store/records/record-store.ts";
import { ITEMS, RECORD } from "./result-items.ts";

/** `revision` is that of the store after the operation. */
export type NestedResult =
  | {
      readonly kind: "put";
      readonly revision: number;
      /** Undefined if the key did not exist, or if the command did not ask for its record. */
      readonly previous: KvRecord | undefined;
    }
  | {
      readonly kind: "deleted";
      readonly revision: number;
      readonly deleted: number;
      /** The deleted records, if the command asked for them. */
      readonly previous: readonly KeyedRecord[];
    }
  | {
      readonly kind: "read";
      readonly revision: number;
      /** The number of records in the range. `items` may hold only the first of them. */
      readonly count: number;
      readonly items: readonly KeyedRecord[];
    }
  | NestedDone;

export interface NestedDone {
  readonly kind: "nested";
  /** Whether all conditions held. */
  readonly succeeded: boolean;
  readonly revision: number;
  /** In the order of the operations. */
  readonly results: readonly NestedResult[];
}

export const NESTED_DONE = {
  succeeded: FLAG,
  revision: UINT,
  results: recursive((): PortableFormat<readonly NestedResult[]> => NESTED_RESULTS),
};

const NESTED_RESULT: PortableFormat<NestedResult> = union("kind", {
  put: [0, { revision: UINT, previous: optional(RECORD) }],
  deleted: [1, { revision: UINT, deleted: UINT, previous: ITEMS }],
  read: [2, { revision: UINT, count: UINT, items: ITEMS }],
  nested: [3, NESTED_DONE],
});

const NESTED_RESULTS = list(UINT, NESTED_RESULT);

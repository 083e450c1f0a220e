/** The write of FLUSHDB and FLUSHALL. */
import type { ByteString, Operation } from "../../../kv/index.ts";
import { BUDGET_CEILING } from "../../../platform/limits.ts";
import type { Bytes, Write } from "../action.ts";
import { inParts } from "./in-parts.ts";

export interface FlushedKeys {
  readonly start: ByteString;
  readonly end: ByteString | undefined;
}

/** The log deletes all keys at once. If the budget refuses that, they are deleted in parts. */
export function flushWhole(keys: FlushedKeys, partKeysMax: number): Write {
  const part = {
    kind: "delete-range",
    ...keys,
    limit: partKeysMax,
    withCollections: true,
  } as const;
  const whole = { ...part, limit: BUDGET_CEILING.elementsMax + 1 };
  return inParts(flushWrite(whole), { rest: () => part });
}

export function flushWrite(operation: Operation<Bytes>): Write {
  return {
    kind: "write",
    step: { kind: "operation", operation },
    answer: (_result, reply) => reply.ok(),
  };
}

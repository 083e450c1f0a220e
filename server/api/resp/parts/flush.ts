/** The write of FLUSHDB and FLUSHALL. */
import type { ByteString } from "../../../kv/index.ts";
import { BUDGET_CEILING } from "../../../platform/limits.ts";
import type { Write } from "../action.ts";
import { inParts } from "./in-parts.ts";

export interface FlushedKeys {
  readonly start: ByteString;
  readonly end: ByteString | undefined;
}

/** The log deletes all keys at once. If the budget refuses that, they are deleted in parts. */
export function flushWrite(keys: FlushedKeys, partKeysMax: number): Write {
  const part = {
    kind: "delete-range",
    ...keys,
    limit: partKeysMax,
    withCollections: true,
  } as const;
  const whole = { ...part, limit: BUDGET_CEILING.elementsMax + 1 };
  const step = { kind: "operation", operation: whole } as const;
  return inParts({ kind: "write", step, answer: (_result, reply) => reply.ok() }, () => part);
}

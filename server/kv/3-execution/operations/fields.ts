/** The rows of the operations that give deadlines to the fields of a hash. */

import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type {
  ExpiringField,
  FieldExpiry,
  FieldOperation,
} from "../../2-commands/command/field-operation.ts";
import type { KeyStores } from "../collections/collections.ts";
import { grownByElement } from "../collections/element-sizes.ts";
import { OpenHash } from "../collections/field-operations.ts";
import { deadlineOfField } from "../formats/element.ts";
import { keyByName, keyByScore } from "../formats/element-key.ts";
import {
  HEAD_BYTES,
  HEAD_BYTES_WITH_DEADLINES,
  type Head,
  isOtherThan,
  newHead,
  RECORDS_PER_DEADLINE,
} from "../formats/head.ts";
import type { Grown } from "../system/usage.ts";
import { boundOfElements } from "./bound.ts";
import { isTooLarge } from "./collections.ts";
import { grownByRemoval } from "./grown.ts";
import { EDITING, NO_COST, OVERDRAWN, type Rows, zero } from "./row.ts";
import { touchesFields, touchesWritten } from "./touched.ts";

/** The field itself, and the records of its old and its new deadline. */
const CHANGES_PER_FIELD = 1 + 2 * RECORDS_PER_DEADLINE;

export const FIELD_ROWS: Rows<FieldOperation<unknown>["kind"]> = {
  "set-fields": {
    ...EDITING,
    named: ({ fields }) => fields.length,
    touched: (operation) => touchesWritten(operation, operation.fields),
    refusal(keys, { key, replaces, fields }, head, limits) {
      if (isOtherThan("hash", keys, key, head) && !replaces) return "wrong-type";
      if (fields.length > limits.elementsMax) return "too-many-keys";
      return fields.some((field) => isTooLarge(field, limits)) ? "too-large" : undefined;
    },
    bound: ({ fields }) => boundOfElements(CHANGES_PER_FIELD * fields.length),
    createdBytes: zero,
    cost: { ...NO_COST, changed: (_, { fields }) => fields.length },
    growth(keys, { key, replaces, fields }) {
      const head = replaces ? undefined : keys.collections.headOf(key);
      const names = fields.filter(({ expiry }) => isDeadline(expiry)).map(({ name }) => name);
      const grown = withDeadlines(grownByFields(keys, key, head, fields), keys, head, names);
      return replaces ? [grown, grownByRemoval(keys, key)] : [grown];
    },
    execute(execution, operation) {
      const { keys, elements, allowance, head, revision, moment } = execution;
      const { key, replaces, fields } = operation;
      if (allowance.isOverdrawn) return OVERDRAWN;
      allowance.elements -= fields.length;
      if (replaces) elements.clear(key, revision, moment);
      const kept = replaces ? undefined : head;
      return new OpenHash(keys, key, kept ?? newHead("hash", revision), execution).set(operation);
    },
  },
  "expire-fields": {
    ...EDITING,
    named: ({ names }) => names.length,
    touched: ({ key, names }) => touchesFields(key, names),
    refusal(keys, { key, names }, head, limits) {
      if (isOtherThan("hash", keys, key, head)) return "wrong-type";
      return names.length > limits.elementsMax ? "too-many-keys" : undefined;
    },
    bound: ({ names }) => boundOfElements(CHANGES_PER_FIELD * names.length),
    createdBytes: zero,
    cost: { ...NO_COST, changed: (_, { names }) => names.length },
    growth(keys, { key, expiry, names }) {
      const { collections } = keys;
      const head = collections.headOf(key);
      if (head?.kind !== "hash" || !isDeadline(expiry)) return [];
      const present = names.filter((name) => collections.elements.find(keyByName(head.id, name)));
      return [withDeadlines({ key, bytes: 0, keys: 0 }, keys, head, present)];
    },
    execute(execution, operation) {
      const { keys, allowance, revision, head = newHead("hash", revision) } = execution;
      if (allowance.isOverdrawn) return OVERDRAWN;
      allowance.elements -= operation.names.length;
      const hash = new OpenHash(keys, operation.key, head, execution);
      return hash.expire(operation, keys.features.hasRemovalOnUse);
    },
  },
};

function isDeadline(expiry: FieldExpiry): boolean {
  return expiry.kind === "ttl" && expiry.ttlMs > 0;
}

/** Shorter values count as no change: the condition may fail, or a field may be named twice. */
function grownByFields(
  { collections }: KeyStores,
  key: ByteRange,
  head: Head | undefined,
  fields: readonly ExpiringField<ByteRange>[],
): Grown {
  const keys = head === undefined && fields.length > 0 ? 1 : 0;
  let bytes = keys * recordBytes(lengthOf(key), HEAD_BYTES);
  let elements = 0;
  for (const { name, value } of fields) {
    const grown = grownByElement(collections, "hash", head, { name, value, score: 0 });
    bytes += Math.max(0, grown.bytes);
    elements += grown.records;
  }
  return { key, bytes, keys, elements };
}

/** Adds the deadlines of those fields that have none yet. */
function withDeadlines(
  grown: Grown,
  { collections }: KeyStores,
  head: Head = newHead("hash", 0),
  names: readonly ByteRange[],
): Grown {
  let { bytes, elements = 0 } = grown;
  if (names.length > 0 && head.deadlines === undefined) {
    bytes += HEAD_BYTES_WITH_DEADLINES - HEAD_BYTES;
  }
  for (const name of names) {
    if (deadlineOfField(collections.elements, head, { key: keyByName(head.id, name) })) continue;
    // One record has the time in its key, and the other in its value.
    bytes += RECORDS_PER_DEADLINE * recordBytes(lengthOf(keyByScore(head.id, 0, name)), 0);
    elements += RECORDS_PER_DEADLINE;
  }
  return { ...grown, bytes, elements };
}

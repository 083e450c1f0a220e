/**
 * The operations that give deadlines to the fields of a hash. Their codes and formats are in
 * operation-encodings.ts, and their rows in 3-execution/operations/fields.ts. A read of elements
 * shows the deadlines, so no operation is needed for that.
 */
import { type Format, optional, UINT, union } from "../../1-store/bytes/format.ts";
import type { Permission } from "./collection-operation.ts";
import type { Expiry, SetExpiryOperation } from "./operation.ts";

/** A ttl of 0 removes the field. */
export type FieldExpiry = Exclude<Expiry, { readonly kind: "lease" }>;

export interface ExpiringField<Text> {
  readonly name: Text;
  readonly value: Text;
  readonly expiry: FieldExpiry;
}

/** Writes all fields, or none. The result counts each field as created or as changed. */
export interface SetFieldsOperation<Text> {
  readonly kind: "set-fields";
  readonly key: Text;
  /** The condition must hold for every field. */
  readonly when: Permission["when"];
  /** The fields replace the key's contents, whatever their type and the condition. */
  readonly replaces: boolean;
  readonly fields: readonly ExpiringField<Text>[];
}

/** The result has an item for each existing field. `isFieldChanged` says whether `when` held. */
export interface ExpireFieldsOperation<Text> {
  readonly kind: "expire-fields";
  readonly key: Text;
  readonly expiry: FieldExpiry;
  readonly when: SetExpiryOperation<Text>["when"];
  readonly names: readonly Text[];
}

export type FieldOperation<Text> = SetFieldsOperation<Text> | ExpireFieldsOperation<Text>;

export const FIELD_EXPIRY: Format<FieldExpiry> = union("kind", {
  none: [0, {}],
  keep: [1, {}],
  ttl: [2, { ttlMs: UINT, deadline: optional(UINT) }],
});

/** What a transaction can do in a cluster whose upgrade to feature level 13 is not finished. */
import {
  type Expiry,
  type KvReader,
  type Operation,
  type Transaction,
  textOf,
} from "../../../kv/index.ts";

function some({ whenMet, otherwise }: Transaction, test: (one: Operation) => boolean): boolean {
  return whenMet.some(test) || otherwise.some(test);
}

/** At level 12, such a deletion could leave some collections without saying so. */
export function deletesCollections(transaction: Transaction): boolean {
  return some(transaction, (one) => one.kind === "delete-range" && one.withCollections === true);
}

export function hasExpiryForNewKey(transaction: Transaction): boolean {
  return some(transaction, (one) => one.kind === "put" && one.keepsExpiry === true);
}

/**
 * Level 12 has no put whose expiry applies only to a new key. So the node chooses the expiry by the
 * state that it has just read. It repeats a ttl, or a key that expires meanwhile would stay for
 * ever.
 */
export function withChosenExpiries(
  transaction: Transaction,
  reader: KvReader,
  nowMs: number,
): Transaction {
  const choose = (operation: Operation): Operation => {
    if (operation.kind !== "put" || operation.keepsExpiry !== true) return operation;
    const record = reader.get(textOf(operation.key));
    let expiry: Expiry = { kind: "keep" };
    if (record === undefined) ({ expiry } = operation);
    else if (record.expiresAt !== 0)
      expiry = { kind: "ttl", ttlMs: Math.max(1, Math.floor(record.expiresAt - nowMs)) };
    else if (typeof record.lease === "number" && record.lease > 0)
      expiry = { kind: "lease", lease: record.lease };
    return { ...operation, expiry, keepsExpiry: false };
  };
  const { compares, whenMet, otherwise } = transaction;
  return { compares, whenMet: whenMet.map(choose), otherwise: otherwise.map(choose) };
}

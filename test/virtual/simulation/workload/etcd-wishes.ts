/**
 * Chooses what clients of etcd send: nested transactions on keys that others write, too, and
 * requests for leases whose ids they choose.
 */

import type { SeededRandom } from "../../../../raft/index.ts";
import type { LeaseRequest } from "../../../../server/kv/2-commands/command/lease-request.ts";
import type {
  Keys,
  NestedCompare,
  NestedOperation,
  NestedTransaction,
} from "../../../../server/kv/2-commands/command/nested-transaction.ts";
import type { Int64 } from "../../../../storage/index.ts";
import { chance, pick } from "../environment/chance.ts";
import type { KeyOf } from "./wishes.ts";

/** What the client has seen. */
interface Known {
  /** The keys have this prefix, and a number below `keys` after it. */
  readonly prefix: string;
  readonly keys: number;
  readonly keyOf: KeyOf;
  readonly lease: Int64;
  readonly revision: number;
}

const DEPTH_MAX = 2;
const TTL_MS_MAX = 3_000;
/** All clients use the same ids, up to the highest one. */
const LEASES: readonly [Int64, ...Int64[]] = [7, 2n ** 53n, 2n ** 60n + 1n, 2n ** 63n - 1n];

export type EtcdWish =
  | { readonly kind: "compact-before"; readonly revision: number }
  | { readonly kind: "lease"; readonly request: LeaseRequest }
  | { readonly kind: "nested"; readonly transaction: NestedTransaction<string> };

export function drawEtcdWish(random: SeededRandom, known: Known): EtcdWish {
  const dice = random.below(20);
  if (dice === 0) return { kind: "compact-before", revision: known.revision };
  if (dice < 7) return { kind: "lease", request: drawLeaseRequest(random) };
  return { kind: "nested", transaction: drawNested(random, known) };
}

function drawLeaseRequest(random: SeededRandom): LeaseRequest {
  const lease = pick(random, LEASES);
  return pick<LeaseRequest>(random, [
    { kind: "grant", lease, ttlMs: 1 + random.below(TTL_MS_MAX) },
    { kind: "grant", lease, ttlMs: 1 + random.below(TTL_MS_MAX) },
    { kind: "renew", lease },
    { kind: "revoke", lease },
  ]);
}

function drawNested(random: SeededRandom, known: Known, depth = 0): NestedTransaction<string> {
  const operations = (): NestedOperation<string>[] =>
    Array.from({ length: random.below(4) }, () => {
      if (depth === DEPTH_MAX || chance(random, 0.8)) return drawOperation(random, known);
      return { kind: "transaction", transaction: drawNested(random, known, depth + 1) };
    });
  const compares = Array.from({ length: random.below(3) }, () => drawCompare(random, known));
  return { compares, whenMet: operations(), otherwise: operations() };
}

function drawCompare(random: SeededRandom, known: Known): NestedCompare<string> {
  const keys = drawKeys(random, known);
  const operator = pick(random, ["=", "!=", "<", ">"] as const);
  const { revision, lease } = known;
  return pick<NestedCompare<string>>(random, [
    { target: "revision", keys, operator, operand: revision },
    { target: "create-revision", keys, operator, operand: pick(random, [0, revision]) },
    { target: "version", keys, operator, operand: random.below(4) },
    { target: "lease", keys, operator, operand: pick(random, [0, lease, pick(random, LEASES)]) },
    { target: "value", keys, operator, operand: pick(random, ["", "1", "text"]) },
  ]);
}

function drawOperation(random: SeededRandom, known: Known): NestedOperation<string> {
  const keys = drawKeys(random, known);
  const wantPrevious = chance(random, 0.3);
  const isPast = chance(random, 0.3);
  return pick<NestedOperation<string>>(random, [
    drawPut(random, known, wantPrevious),
    drawPut(random, known, wantPrevious),
    { kind: "delete", keys: drawKeys(random, known, false), wantPrevious },
    {
      kind: "read",
      keys,
      revision: isPast ? known.revision - random.below(3) + 1 : 0,
      limit: random.below(3),
      wants: pick(random, ["records", "keys", "count"]),
    },
  ]);
}

function drawPut(
  random: SeededRandom,
  known: Known,
  wantPrevious: boolean,
): NestedOperation<string> {
  const value = chance(random, 0.2) ? undefined : `${random.below(9)}`;
  const lease = pick<Int64 | "keep">(random, [0, 0, 0, known.lease, pick(random, LEASES), "keep"]);
  const type = value === undefined ? "binary" : "text";
  return { kind: "put", key: drawKey(random, known), value, type, lease, wantPrevious };
}

/** Nobody deletes keys without this prefix, which other checks rely on. */
function drawKeys(random: SeededRandom, known: Known, mayBeOpen = true): Keys<string> {
  const key = drawKey(random, known);
  const end = mayBeOpen && chance(random, 0.5) ? undefined : `${known.prefix}~`;
  return pick<Keys<string>>(random, [{ key }, { start: key, end }]);
}

function drawKey(random: SeededRandom, { prefix, keys, keyOf }: Known): string {
  return keyOf(prefix, random.below(keys));
}

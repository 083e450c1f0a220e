/**
 * Tracks the usage of quotas, and decides whether a write would exceed one, and whether a key may
 * be evicted. The usage is updated with each record, so that `apply` knows it at once; a new quota
 * counts the existing records.
 *
 * Only growth is refused: deletes, expiry, and writes of shorter values always succeed, so that
 * clients can free space. A quota that evicts refuses only the growth for which no eviction could
 * make room (docs/design/kv.md#eviction).
 */

import type { EvictionPolicy } from "../../../../clients/contract.ts";
import type { Features } from "../../../platform/features.ts";
import { TextSet } from "../../../platform/text-map.ts";
import {
  type ByteRange,
  keyRangeOf,
  lengthOf,
  rangeOf,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import { nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { RecordStore, StoredRecord } from "../../1-store/records/record-store.ts";
import { bytesOfRecord } from "../../1-store/records/version.ts";
import { prefixEnd } from "../../1-store/text/key.ts";
import type { KeyStores } from "../collections/collections.ts";
import { bytesOfCollection, headIn, recordsOf } from "../formats/head.ts";
import { isQueueKey } from "./queue-keys.ts";
import { isWithin, type Quota, quotasIn } from "./quota-record.ts";
import type { SystemReader } from "./system-space.ts";

export interface Size {
  /** Keys, values, and 256 bytes for each of them. */
  readonly bytes: number;
  readonly keys: number;
}

export interface Used extends Quota, Size {
  /** The part that the quota must not evict; 0 for a quota that does not evict. */
  readonly protectedBytes: number;
  readonly protectedKeys: number;
}

/** The effect of an operation on the size of a key. */
export interface Grown {
  readonly key: ByteRange;
  readonly bytes: number;
  /** 1 if the key is created, -1 if it is deleted. */
  readonly keys: number;
  /** The change in the number of records for elements. */
  readonly elements?: number | undefined;
  /** The bytes are for consumers and pending entries of a stream, which have a higher limit. */
  readonly isWork?: boolean;
}

/** Whether a record is a value, or the head of a collection. */
export type RecordRole = "value" | "head";

interface Rule {
  readonly prefix: ByteString;
  readonly start: ByteRange;
  readonly evict: EvictionPolicy | undefined;
  readonly protectsQueueKeys: boolean;
}

/** A quota with its current usage. It is replaced whenever any quota changes. */
export interface LiveQuota extends Used, Rule {
  /** The policies that must all allow an eviction: its own, and those of the narrower quotas. */
  readonly rules: readonly Rule[];
  /** The records of elements, of which the limit on the state counts less than a quota does. */
  readonly elements: number;
  readonly protectedElements: number;
}

type Counted = { -readonly [Field in keyof LiveQuota]: LiveQuota[Field] };
type Records = Pick<RecordStore, "count" | "scan" | "size" | "recordBytes">;

const NONE: readonly never[] = [];

export class Usage {
  #counted: readonly Counted[] = NONE;
  /** The quotas that evict. Reads look here, so this is no getter. */
  evicting: readonly LiveQuota[] = NONE;
  /** Whether a write was allowed that a fuller quota would have refused. */
  hasAllowedGrowth = false;

  get isLimited(): boolean {
    return this.#counted.length > 0;
  }

  /** Whether some quota counts this key. */
  covers(key: ByteRange): boolean {
    return this.#counted.some(({ start }) => beginsWith(key, start));
  }

  get used(): readonly Used[] {
    return this.#counted.map(
      ({ start, rules, protectsQueueKeys, elements, protectedElements, ...used }) => used,
    );
  }

  /** Reads the quotas again. Only the keys of a new quota, or of a changed policy, are counted. */
  restart(system: SystemReader, records: Records, heads: Records, features: Features): void {
    const quotas = quotasIn(system);
    const before = this.#counted;
    this.#counted = quotas.map((quota) => {
      const counted = uncounted(quota, quotas, features);
      const known = before.find(({ prefix }) => prefix === quota.prefix);
      if (known === undefined) return countedIn(counted, records, heads);
      const { rules, protectsQueueKeys } = counted;
      return recounted(known, { ...known, ...quota, rules, protectsQueueKeys }, records, heads);
    });
    this.evicting = this.#counted.filter(({ evict }) => evict !== undefined);
  }

  /** Copies the quotas and their usage from `other`, for an overlay, which evicts nothing. */
  copyFrom(other: Usage): this {
    this.#counted = other.#counted.map((quota) => ({ ...quota }));
    return this;
  }

  /** Returns the prefixes of the quotas that use more than in `before`, a copy of this. */
  grownSince(before: Usage): readonly ByteString[] {
    return this.#counted.flatMap(({ prefix, bytes, keys }, at) => {
      const old = before.#counted[at];
      return old !== undefined && (bytes > old.bytes || keys > old.keys) ? [prefix] : [];
    });
  }

  /** A record was added or removed. `key` has the database, which the record's may lack. */
  count(key: ByteRange, record: StoredRecord, role: RecordRole, sign: 1 | -1): void {
    for (const quota of this.#counted) {
      if (beginsWith(key, quota.start)) add(quota, key, record, role, sign);
    }
  }

  refusesGrowth(stores: KeyStores, grown: readonly Grown[]): boolean {
    for (const quota of this.#counted) {
      if (isBeyond(quota, leastOf(quota, stores, grown), grown)) return true;
    }
    this.hasAllowedGrowth ||= this.#counted.some((quota) => isBeyond(quota, USED_UP, grown));
    return false;
  }

  /** Whether some quota is exceeded, and may evict this record. */
  mayEvict(key: ByteRange, record: StoredRecord, role: RecordRole): boolean {
    for (const quota of this.evicting) {
      const isDue = isExceeded(quota, quota) && beginsWith(key, quota.start);
      if (isDue && !isProtected(quota, key, record, role)) return true;
    }
    return false;
  }
}

/** Deliveries from streams are refused once the usage exceeds this multiple of the quota. */
const WORK_TIMES_MAX = 4;

const USED_UP: Size = { bytes: Number.POSITIVE_INFINITY, keys: Number.POSITIVE_INFINITY };

export function bytesIn(record: StoredRecord, role: RecordRole): number {
  return role === "value" ? bytesOfRecord(record) : bytesOfCollection(record);
}

export function isExceeded({ bytesMax, keysMax }: Quota, { bytes, keys }: Size): boolean {
  return (bytesMax !== 0 && bytes > bytesMax) || (keysMax !== 0 && keys > keysMax);
}

/** Whether a quota must not evict this key of its own. */
export function isProtected(
  { rules, protectsQueueKeys }: LiveQuota,
  key: ByteRange,
  record: StoredRecord,
  role: RecordRole,
): boolean {
  if (record.lease !== 0) return true;
  if (role === "head" && headIn(record.valueBytes).kind === "stream") return true;
  for (const { start, evict } of rules)
    if (!isEvictable(evict, record.expiresAt) && beginsWith(key, start)) return true;
  if (!protectsQueueKeys || role === "head") return false;
  const { expiresAt, valueBytes } = record;
  return isQueueKey(textOf(key), expiresAt, lengthOf(valueBytes), () => textOf(valueBytes));
}

export function isEvictable(policy: EvictionPolicy | undefined, expiresAt: number): boolean {
  return policy === "allkeys" || (policy === "volatile" && expiresAt !== 0);
}

function add(
  quota: Counted,
  key: ByteRange,
  record: StoredRecord,
  role: RecordRole,
  sign: 1 | -1,
): void {
  const bytes = sign * bytesIn(record, role);
  quota.bytes += bytes;
  quota.keys += sign;
  const elements = role === "head" ? sign * elementsIn(record) : 0;
  quota.elements += elements;
  if (quota.evict === undefined || !isProtected(quota, key, record, role)) return;
  quota.protectedBytes += bytes;
  quota.protectedKeys += sign;
  quota.protectedElements += elements;
}

function elementsIn(head: StoredRecord): number {
  return recordsOf(headIn(head.valueBytes));
}

/** Returns the usage if everything were evicted that may be, except for the keys of a write. */
function leastOf(
  quota: LiveQuota,
  { records, collections }: KeyStores,
  grown: readonly Grown[],
): Size {
  if (quota.evict === undefined) return quota;
  let bytes = quota.protectedBytes;
  let keys = quota.protectedKeys;
  const seen = grown.length > 1 ? new TextSet() : undefined;
  for (const { key } of grown) {
    if (!beginsWith(key, quota.start) || seen?.has(textOf(key)) === true) continue;
    seen?.add(textOf(key));
    const value = records.find(key);
    const record = value ?? collections.find(key);
    const role = value === undefined ? "head" : "value";
    if (record === undefined || isProtected(quota, key, record, role)) continue;
    bytes += bytesIn(record, role);
    keys += 1;
  }
  return { bytes, keys };
}

function isBeyond(
  { start, bytesMax, keysMax }: LiveQuota,
  { bytes, keys }: Size,
  grown: readonly Grown[],
): boolean {
  let moreBytes = 0;
  let moreKeys = 0;
  for (const { key, bytes: by, keys: count, isWork } of grown) {
    if (!beginsWith(key, start)) continue;
    if (isWork === true && bytesMax !== 0 && bytes > WORK_TIMES_MAX * bytesMax) return true;
    moreBytes += by;
    moreKeys += count;
  }
  const isHeavy = bytesMax !== 0 && moreBytes > 0 && bytes + moreBytes > bytesMax;
  return isHeavy || (keysMax !== 0 && moreKeys > 0 && keys + moreKeys > keysMax);
}

function uncounted(quota: Quota, all: readonly Quota[], features: Features): Counted {
  const within = quota.evict === undefined ? NONE : all.filter((other) => isWithin(other, quota));
  const ruleOf = ({ prefix, evict }: Quota): Rule => ({
    prefix,
    start: rangeOf(prefix),
    evict,
    protectsQueueKeys: features.hasProtectedQueueKeys,
  });
  const rules = within.map(ruleOf);
  const nothingProtected = { protectedBytes: 0, protectedKeys: 0, protectedElements: 0 };
  return { ...quota, ...ruleOf(quota), rules, bytes: 0, keys: 0, elements: 0, ...nothingProtected };
}

function scanAll(store: Records, prefix: ByteString, visit: (record: StoredRecord) => void): void {
  store.scan(keyRangeOf(prefix, prefixEnd(prefix)), (record) => {
    visit(record);
    return true;
  });
}

/** Corrects the protected part of `quota`, which has the usage of `old`, where a policy differs. */
function recounted(old: LiveQuota, quota: Counted, records: Records, heads: Records): Counted {
  const protects = (one: LiveQuota, record: StoredRecord, role: RecordRole): number =>
    Number(one.evict !== undefined && isProtected(one, record.key, record, role));
  const correct = (record: StoredRecord, role: RecordRole): void => {
    const change = protects(quota, record, role) - protects(old, record, role);
    if (change === 0) return;
    quota.protectedBytes += change * bytesIn(record, role);
    quota.protectedKeys += change;
    if (role === "head") quota.protectedElements += change * elementsIn(record);
  };
  const lacking = (rules: readonly Rule[], others: readonly Rule[]): readonly Rule[] =>
    rules.filter((rule) => !others.some((one) => isSameRule(one, rule)));
  const changed = [...lacking(old.rules, quota.rules), ...lacking(quota.rules, old.rules)];
  let scanned: ByteString | undefined;
  // In this order, a prefix is directly followed by the longer ones that begin with it.
  for (const prefix of changed.map((rule) => rule.prefix).sort((a, b) => (a < b ? -1 : 1))) {
    if (scanned !== undefined && prefix.startsWith(scanned)) continue;
    scanned = prefix;
    scanAll(records, prefix, (record) => correct(record, "value"));
    scanAll(heads, prefix, (record) => correct(record, "head"));
  }
  return quota;
}

function isSameRule(one: Rule, other: Rule): boolean {
  return (
    one.prefix === other.prefix &&
    one.evict === other.evict &&
    one.protectsQueueKeys === other.protectsQueueKeys
  );
}

function countedIn(quota: Counted, records: Records, heads: Records): Counted {
  const addAll = (store: Records, role: RecordRole): void =>
    scanAll(store, quota.prefix, (record) => add(quota, record.key, record, role, 1));
  const mayHaveAll = quota.evict === undefined && nameOf(quota.prefix) === "";
  if (mayHaveAll && records.count({ start: quota.start, end: undefined }) === records.size) {
    quota.bytes = records.recordBytes;
    quota.keys = records.size;
  } else addAll(records, "value");
  addAll(heads, "head");
  return quota;
}

/** Whether a warning limit is exceeded. */
export function isWarned({ bytes, bytesWarn, keys, keysWarn }: Used): boolean {
  return (bytesWarn !== 0 && bytes > bytesWarn) || (keysWarn !== 0 && keys > keysWarn);
}

export function beginsWith(key: ByteRange, start: ByteRange): boolean {
  const length = start.to - start.from;
  if (key.database !== start.database || key.to - key.from < length) return false;
  for (let at = 0; at < length; at += 1) {
    if (key.bytes[key.from + at] !== start.bytes[start.from + at]) return false;
  }
  return true;
}

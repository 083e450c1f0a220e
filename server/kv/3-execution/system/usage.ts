/**
 * Tracks the usage of quotas, and decides whether a write would exceed one. The usage is updated
 * with each record, so that `apply` knows it at once; a new quota counts the existing records.
 *
 * Only growth is refused: deletes, expiry, and writes of shorter values always succeed, so that
 * clients can free space.
 */

import type { QuotaLimits } from "../../../../clients/contract.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import { rangeOf } from "../../1-store/bytes/byte-range.ts";
import { databaseOf, keyIn, nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { RecordStore } from "../../1-store/records/record-store.ts";
import { type BytesOf, bytesOfRecord } from "../../1-store/records/version.ts";
import { prefixEnd } from "../../1-store/text/key.ts";
import { bytesOfCollection } from "../collections/head.ts";
import type { SystemReader } from "./system-space.ts";

/** The records of quotas are `quota/PREFIX`, and `quota3/PREFIX` for database 3. */
export const ALL_QUOTAS = "quota";
export const QUOTAS = `${ALL_QUOTAS}/`;

/** The limits for all keys with a prefix; 0 for none. */
export interface Quota {
  readonly prefix: ByteString;
  readonly bytesMax: number;
  readonly keysMax: number;
  /** Beyond these limits a warning is reported; nothing is refused. */
  readonly bytesWarn: number;
  readonly keysWarn: number;
}

export interface Used extends Quota {
  /** Keys, values, and 256 bytes for each of them. */
  readonly bytes: number;
  readonly keys: number;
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

interface Counted extends Quota {
  readonly start: ByteRange;
  bytes: number;
  keys: number;
}

type Records = Pick<RecordStore, "count" | "scan" | "size" | "recordBytes">;

export class Usage {
  #counted: readonly Counted[] = [];
  /** Whether a write was allowed that a fuller quota would have refused. */
  hasAllowedGrowth = false;

  get isLimited(): boolean {
    return this.#counted.length > 0;
  }

  get used(): readonly Used[] {
    return this.#counted.map(({ start: _start, ...used }) => used);
  }

  /** Counts everything again, after the quotas or the records were replaced. */
  restart(system: SystemReader, records: Records, heads: Records): void {
    this.#counted = quotasIn(system).map((quota) => {
      const counted = countedIn(quota, records);
      addScanned(counted, heads, bytesOfCollection);
      return counted;
    });
  }

  /** Copies the quotas and their usage from `other`. */
  copyFrom(other: Usage): this {
    this.#counted = other.#counted.map((quota) => ({ ...quota }));
    return this;
  }

  /** A key with `bytes` was added or removed. */
  count(key: ByteRange, bytes: number, sign: 1 | -1): void {
    for (const quota of this.#counted) {
      if (!beginsWith(key, quota.start)) continue;
      quota.bytes += sign * bytes;
      quota.keys += sign;
    }
  }

  refusesGrowth(grown: readonly Grown[]): boolean {
    const isRefused = this.#counted.some((quota) => isBeyond(quota, grown));
    this.hasAllowedGrowth ||=
      !isRefused && this.#counted.some((quota) => isBeyond({ ...quota, ...USED_UP }, grown));
    return isRefused;
  }
}

/** Deliveries from streams are refused once the usage exceeds this multiple of the quota. */
const WORK_TIMES_MAX = 4;

const USED_UP = { bytes: Number.POSITIVE_INFINITY, keys: Number.POSITIVE_INFINITY };

function isBeyond({ start, bytesMax, keysMax, bytes, keys }: Counted, grown: readonly Grown[]) {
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

function countedIn(quota: Quota, records: Records): Counted {
  const start = rangeOf(quota.prefix);
  if (nameOf(quota.prefix) === "" && records.count({ start, end: undefined }) === records.size) {
    return { ...quota, start, bytes: records.recordBytes, keys: records.size };
  }
  const counted = { ...quota, start, bytes: 0, keys: 0 };
  addScanned(counted, records, bytesOfRecord);
  return counted;
}

function addScanned(counted: Counted, records: Pick<Records, "scan">, bytesOf: BytesOf): void {
  const last = prefixEnd(counted.prefix);
  const end = last === undefined ? undefined : rangeOf(last);
  records.scan({ start: counted.start, end }, (record) => {
    counted.bytes += bytesOf(record);
    counted.keys += 1;
    return true;
  });
}

/** Reads the records that `quotaToValue` wrote. */
function quotasIn(system: SystemReader): readonly Quota[] {
  return system.list(ALL_QUOTAS).map(({ name, value }) => {
    const [bytesMax = 0, keysMax = 0, bytesWarn = 0, keysWarn = 0] = value.split(" ").map(Number);
    const slashAt = name.indexOf("/");
    const prefix = keyIn(Number(name.slice(ALL_QUOTAS.length, slashAt)), name.slice(slashAt + 1));
    return { prefix, bytesMax, keysMax, bytesWarn, keysWarn };
  });
}

export function quotaToName(prefix: ByteString): ByteString {
  const database = databaseOf(prefix);
  return database === 0 ? QUOTAS + prefix : `${ALL_QUOTAS}${database}/${nameOf(prefix)}`;
}

export function quotaToValue(limits: QuotaLimits): ByteString {
  const { bytesMax = 0, keysMax = 0, bytesWarn = 0, keysWarn = 0 } = limits;
  return `${bytesMax} ${keysMax} ${bytesWarn} ${keysWarn}`;
}

/** Whether a warning limit is exceeded. */
export function isWarned({ bytes, bytesWarn, keys, keysWarn }: Used): boolean {
  return (bytesWarn !== 0 && bytes > bytesWarn) || (keysWarn !== 0 && keys > keysWarn);
}

function beginsWith(key: ByteRange, start: ByteRange): boolean {
  const length = start.to - start.from;
  if (key.database !== start.database || key.to - key.from < length) return false;
  for (let at = 0; at < length; at += 1) {
    if (key.bytes[key.from + at] !== start.bytes[start.from + at]) return false;
  }
  return true;
}

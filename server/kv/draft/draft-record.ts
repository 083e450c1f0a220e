/** A record that is only tried: it has its own copy of key and value. */
import { type ByteRange, copyOf, copyRange, rangeIn, textOf } from "../store/byte-range.ts";
import type { ByteString, KvRecord } from "../store/record.ts";
import type { KeyedRecord, RecordNumbers, StoredRecord } from "../store/record-store.ts";

const SHARED_BYTES = 16 * 1_024;
let shared = Buffer.alloc(0);
let used = 0;

/** Short copies share their buffers, since a `Buffer` for each takes more than its bytes. */
function sharedCopyOf(range: ByteRange): ByteRange {
  const length = range.to - range.from;
  if (length > SHARED_BYTES / 8) return copyOf(range);
  if (used + length > shared.length) {
    shared = Buffer.allocUnsafeSlow(SHARED_BYTES);
    used = 0;
  }
  copyRange(range, shared, used);
  used += length;
  return rangeIn(range.database ?? 0, { bytes: shared, from: used - length, to: used });
}

export class DraftRecord implements StoredRecord {
  readonly key: ByteRange;
  readonly valueBytes: ByteRange;
  readonly type;
  readonly revision;
  readonly createRevision;
  readonly version;
  readonly lease;
  readonly expiresAt;
  readonly time;
  readonly principal;
  #value: ByteString | undefined;

  constructor(key: ByteRange, value: ByteRange, numbers: RecordNumbers) {
    this.key = sharedCopyOf(key);
    this.valueBytes = sharedCopyOf(value);
    this.type = numbers.type;
    this.revision = numbers.revision;
    this.createRevision = numbers.createRevision;
    this.version = numbers.version;
    this.lease = numbers.lease;
    this.expiresAt = numbers.expiresAt;
    this.time = numbers.time;
    this.principal = numbers.principal;
  }

  get value(): ByteString {
    this.#value ??= textOf(this.valueBytes);
    return this.#value;
  }

  copy(): KvRecord {
    const { value, type, revision, createRevision, version, lease, expiresAt } = this;
    const { time, principal } = this;
    return { value, type, revision, createRevision, version, lease, expiresAt, time, principal };
  }

  copyWithKey(): KeyedRecord {
    return { key: textOf(this.key), record: this.copy() };
  }
}

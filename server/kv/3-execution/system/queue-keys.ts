/**
 * Recognises the keys of `addOnce` and of schedules. Clients write them as plain keys, but they
 * belong to a queue: without them, a job is added twice, or never again.
 */
import type { ByteString } from "../../1-store/records/record.ts";

/** A schedule's value has two dates, in at most 50 bytes. A longer value is not read. */
const SCHEDULE_BYTES_MAX = 64;

/** A cache may have keys with such names, too, so the expiry and the value must also fit. */
export function isQueueKey(
  key: ByteString,
  expiresAt: number,
  valueLength: number,
  readValue: () => ByteString,
): boolean {
  if (expiresAt !== 0) return valueLength === 0 && key.includes(":once/");
  if (valueLength > SCHEDULE_BYTES_MAX || !key.includes(":schedule/")) return false;
  return readValue().startsWith('{"after":');
}

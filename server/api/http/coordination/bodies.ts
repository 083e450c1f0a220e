/**
 * The bodies of the calls for leases and locks. These schemas check them and describe them in the
 * API document.
 */
import * as z from "zod";
import { LIMITS } from "../../../../clients/contract.ts";
import { whole } from "../request/field-schemas.ts";

const OWNER_ERROR = `is a string of 1 to ${LIMITS.nameBytesMax} bytes`;

const ttlMs = whole(1, LIMITS.ttlMsMax).describe("Milliseconds after the last renewal.");
const token = whole(1, Number.MAX_SAFE_INTEGER).describe("The token that the holder received.");

export const leaseWanted = z
  .strictObject({ ttlMs })
  .describe("How long a lease lives without a renewal.");

export const lockOwner = z
  .string({ error: OWNER_ERROR })
  .min(1, { error: OWNER_ERROR })
  .refine((owner) => Buffer.byteLength(owner) <= LIMITS.nameBytesMax, { error: OWNER_ERROR })
  .describe("Identifies the holder of a lock.");

export const lockWanted = z
  .strictObject({
    owner: lockOwner,
    ttlMs,
    waitMs: whole(0, LIMITS.lockWaitMsMax).default(0).describe("How long to wait for the lock."),
    detach: z
      .boolean({ error: "is true or false" })
      .default(false)
      .describe("Respond at once, and keep the place for `waitMs`. Wait with `POST /v1/waits`."),
  })
  .describe("A request for a lock.");

export const lockHeld = z
  .strictObject({ token, ttlMs: ttlMs.optional().describe("Omit it to keep the previous time.") })
  .describe("The lock to renew.");

export const nothing = z.strictObject({}).describe("This call has no fields.");

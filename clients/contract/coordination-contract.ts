/** What is said of leases and locks: a part of the public contract (contract.ts). */
import { type Infer, object, type Schema, text, whole } from "./schema.ts";

const leaseFields = { id: whole, ttlMs: whole } as const;
export const leaseSchema = object(leaseFields);

const leaseStateFields = { ...leaseFields, expiresInMs: whole } as const;
export interface LeaseState extends Infer<typeof leaseStateFields> {}
export const leaseStateSchema: Schema<LeaseState> = object(leaseStateFields);

const lockFields = {
  name: text,
  owner: text,
  /** Rises with each holder. */
  token: whole,
  expiresInMs: whole,
} as const;
export const lockSchema = object(lockFields);

const lockStateFields = {
  ...lockFields,
  /** How many wait for it. */
  waiting: whole,
} as const;
export interface LockState extends Infer<typeof lockStateFields> {}
export const lockStateSchema: Schema<LockState> = object(lockStateFields);

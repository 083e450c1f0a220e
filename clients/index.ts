/**
 * The main entry point of clients/, besides the contract. The command line is separate, because it
 * needs Node.js.
 */
export type { BackupTold } from "./access-contract.ts";
export type { Admin, TokenWanted } from "./admin.ts";
export { type ClientClock, systemClock } from "./clock.ts";
export type { Collection, Item } from "./collection.ts";
export type { ImportProgress } from "./compatible-types.ts";
export type {
  BackupInfo,
  ClusterSettings,
  NewToken,
  Outcome,
  QuotaInfo,
  QuotaLimits,
  StatusResponse,
  TokenGrant,
  TokenInfo,
  TokenRole,
} from "./contract.ts";
export type { Counter } from "./counter.ts";
export type { Duration } from "./duration.ts";
export type { DeletedVersion, Entry, Version } from "./entry.ts";
export {
  AbortedError,
  ClientClosedError,
  type ClientErrorCode,
  CompactedError,
  ConnectionError,
  type ErrorCode,
  InvalidArgumentError,
  KvClientError,
  OutcomeUnknownError,
  RefusedError,
  TimeoutError,
  UnexpectedResponseError,
} from "./errors.ts";
export type { ExportedLines } from "./export-lines.ts";
export type { Finding } from "./findings.ts";
export type { Fetch, FetchInit, FetchResponse } from "./http-try.ts";
export type { Key } from "./key.ts";
export { KvClient } from "./kv-client.ts";
export type { Lease, Lock } from "./lock.ts";
export type {
  ClusterMember,
  MembersChangedResponse,
  MembersResponse,
  Quorum,
} from "./member-contract.ts";
export type { MemberAddresses, MemberOptions, Members, NewMember } from "./members.ts";
export type * from "./options.ts";
export type { RetryOptions, RetryPolicy } from "./retry.ts";
export type { StandardSchema } from "./standard-schema.ts";
export type { Committed, Done, DoneElse, Transaction } from "./transaction.ts";
export type { WatchEvent, WatchedChange } from "./watch-message.ts";

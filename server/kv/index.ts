/** The entry point of the key-value state machine: commands go in, results and records come out. */

export { type Int64, int64Of } from "../../storage/index.ts";
export type { NestedDone, NestedResult } from "./answers/nested-result.ts";
export type {
  AnsweredRecord,
  Excess,
  KvResult,
  LockResult,
  OperationResult,
  Refused,
  RequestFate,
  RunDone,
  StepResult,
  TransactionDone,
} from "./answers/result.ts";
export { SESSION_LIMITS, type SessionLimits } from "./answers/sessions.ts";
export { shownKey } from "./answers/shown-keys.ts";
export { namedIn } from "./budget/bounds.ts";
export {
  BUDGET_RECORDS,
  budgetText,
  type CommandBudget,
  DEFAULT_BUDGET,
  namedMaxOf,
  REPLY_EXCESS,
} from "./budget/budget.ts";
export { isBeyondLimits } from "./budget/budgeted-commands.ts";
export { LongRules } from "./budget/long-rules.ts";
export { inOnePart } from "./budget/staging.ts";
export { writeBytes } from "./bytes.ts";
export type { Element } from "./collections/element.ts";
export type { HeldKeys, KeyView, Paged, PageQuery, PendingEntry } from "./collections/key-view.ts";
export { idBehind, idFrom, idOf, LAST_ID, textOfId, ZERO_ID } from "./collections/stream-id.ts";
export { lagOf } from "./collections/stream-progress.ts";
export {
  CURSOR,
  consumerIn,
  DELIVERY_BYTES,
  deliveryIn,
  GONE,
  type GroupState,
  groupIn,
  packFields,
  streamStateAt,
  unpackFields,
} from "./collections/stream-records.ts";
export { isExact } from "./collections/stream-sizes.ts";
export { withAuthor } from "./command/author.ts";
export {
  answerToCall,
  decodeCall,
  encodeCall,
  isCall,
  textsOfAnswer,
} from "./command/call.ts";
export {
  COLLECTIONS_LEVEL,
  type CollectionOperation,
  type ElementOf,
  type ElementPick,
} from "./command/collection-operation.ts";
export {
  encodeCloseSession,
  encodeDelete,
  encodeOpenSession,
  encodePut,
  type PlainCondition,
  type SessionStamp,
} from "./command/command.ts";
export { decodeCommand, isSupportedCommand, leaseEndedBy } from "./command/command-decoder.ts";
export { SESSION_RANDOM_BYTES } from "./command/command-layout.ts";
export type { Coordination } from "./command/coordination.ts";
export { type LeaseRequest, QUIET_LEASES_LEVEL } from "./command/lease-request.ts";
export type { ListOperation } from "./command/list-operation.ts";
export type {
  Keys,
  NestedCompare,
  NestedOperation,
  NestedTransaction,
} from "./command/nested-transaction.ts";
export { readsOnly } from "./command/nested-transaction.ts";
export type {
  Block,
  Compare,
  CompareOperator,
  Condition,
  Expiry,
  LockGuard,
  Operation,
  Run,
  Step,
  Transaction,
} from "./command/operation.ts";
export type { DeadLetter, QueueChange, Receipt } from "./command/queue-operation.ts";
export { SortedPuts } from "./command/sorted-puts.ts";
export type { NewId, StreamChange, StreamPart, Trim } from "./command/stream-operation.ts";
export type { SystemWrite } from "./command/system-write.ts";
export {
  COMPACTION_LEVEL,
  encodeCompactBefore,
  encodeCoordination,
  encodeLease,
  encodeNested,
  encodeOperation,
  encodeRun,
  encodeSettle,
  encodeSystemWrite,
  encodeTransaction,
  type RequestKey,
} from "./command/wide-command.ts";
export { writesTwice } from "./command/written-twice.ts";
export type { HandOver } from "./coordination/coordinator.ts";
export { Draft } from "./draft/draft.ts";
export { UnsupportedFeatureLevelError } from "./errors.ts";
export { checkFeatureLevel, LEVEL_6, LEVEL_7 } from "./feature-level.ts";
export { type HistoryLimits, historyLimits } from "./history-window.ts";
export { FEATURE_LEVEL_MAX, KvStateMachine } from "./kv-state-machine.ts";
export { BlockTrials } from "./level-5/trial.ts";
export { rightsOf } from "./operations/table.ts";
export { jobStateOf, QUEUE_CONSUMERS, QUEUE_GROUP } from "./queues/job-state.ts";
export type { QueueView } from "./queues/queue-view.ts";
export { StateQuota } from "./quota.ts";
export { ITEM_BYTES, type PagedElements, type ReadResult, type Steps } from "./reading/pages.ts";
export type { PausableReader } from "./reading/pausable-reader.ts";
export { ARCHIVE_TYPE, archiveOf, describeArchive, withChecksum } from "./snapshot/archive.ts";
export { decodeSummary } from "./snapshot/snapshot-format.ts";
export type { StateHash } from "./snapshot/state-hash.ts";
export {
  type ByteRange,
  copyOf,
  pooledRangeOf,
  rangeIn,
  rangeOf,
  textOf,
  textOf as byteStringOf,
  wholeOf,
} from "./store/byte-range.ts";
export {
  ALL_DATABASES,
  DATABASE_COUNT,
  DATABASES,
  databaseOf,
  keyIn,
  nameOf,
} from "./store/database.ts";
export { EngineStore } from "./store/engine/engine-store.ts";
export { KeySet } from "./store/key-set.ts";
export { drawHashSecret } from "./store/keyed-hash.ts";
export { openMemoryStore } from "./store/memory/memory-store.ts";
export type {
  Counted,
  Grouping,
  HeldChanges,
  HeldState,
  KvReader,
  LeaseView,
  ListedLease,
  ListedLock,
  ListPage,
  ListQuery,
  LockView,
  PinnedReader,
  RevisionReader,
  WalkQuery,
} from "./store/reader.ts";
export type {
  ByteString,
  CollectionKind,
  DeletionCause,
  KvRecord,
  ValueType,
} from "./store/record.ts";
export type { OpenStore, RecordChange, VisitChange } from "./store/record-store.ts";
export { recordBytes } from "./store/version.ts";
export {
  HISTORY_MS,
  NODE_AUTHOR,
  SESSIONS_MAX,
  type SystemReader,
  type SystemRecord,
  TOKENS_NEEDED,
} from "./system/system-space.ts";
export {
  ALL_QUOTAS,
  isWarned,
  QUOTAS,
  quotaToName,
  quotaToValue,
  type Used,
} from "./system/usage.ts";
export { JsonCheck } from "./text/json-check.ts";
export { JsonReader, kindOf } from "./text/json-reader.ts";
export { keyFromUrl, keyToJsonFields, prefixEnd, textOf as utf8Of } from "./text/key.ts";
export {
  type Clocks,
  classifyValue,
  hasLineEnds,
  numbersToJsonFields,
  principalToJson,
  recordToJson,
  recordToJsonPieces,
  recordToLinePieces,
  typeOfBytes,
  valueToJsonFields,
  valueToJsonPieces,
} from "./text/value.ts";
export { HISTORY_LEVEL } from "./transaction/executor.ts";
export { parseInteger } from "./transaction/integer.ts";
export { limitMetBy } from "./transaction/limit-met.ts";
export { LEVEL_5_LIMITS } from "./transaction/limits.ts";

/**
 * The view that a node has of its cluster, and the events of the node: a part of the public
 * contract (contract.ts). The dashboard shows both.
 */
import { findingSchema } from "./findings.ts";
import { lackSchema, obstacleSchema } from "./member-contract.ts";
import {
  amount,
  flag,
  type Infer,
  listOf,
  nullable,
  object,
  optional,
  record,
  type Schema,
  signed,
  text,
  whole,
  wordLike,
} from "./schema.ts";
import { waitingUpgradeSchema } from "./status-contract.ts";

export type Protocol = "http" | "redis" | "etcd";

const reportFields = {
  version: text,
  state: text,
  role: text,
  term: amount,
  leaderId: amount,
  ready: flag,
  revision: amount,
  commitIndex: amount,
  lastLogIndex: amount,
  snapshotIndex: amount,
  uptimeMs: amount,
  /** Milliseconds since 1970, on its own clock. */
  time: amount,
  /** The value for the last minute; 0 without flushes. */
  flushP99Ms: amount,
  electionTimeoutMs: amount,
  /** The members to which it can send. */
  reaches: listOf(amount),
  /** How far it is behind the others, only while that makes it unready. */
  lagMs: optional(amount),
  /** How long it has waited in vain for any commit, and for any flush; only after some seconds. */
  standstill: optional(object({ commitMs: optional(amount), flushMs: optional(amount) })),
  /** Set while it receives a snapshot from the leader. */
  snapshotProgress: optional(object({ from: amount, receivedBytes: amount, fileBytes: amount })),
  keys: optional(amount),
  stateBytes: optional(amount),
  stateBytesMax: optional(amount),
  /**
   * Set if a quota evicts. The counts are since the node's start, and hits and misses only its own.
   * `bytes` is the size of these quotas, and `bytesMax` what they may grow to.
   */
  cache: optional(
    object({ hits: amount, misses: amount, evictions: amount, bytes: amount, bytesMax: amount }),
  ),
  diskFreeBytes: optional(amount),
  diskBytes: optional(amount),
  /** What has run out, while its disk takes no writes. */
  diskLacks: optional(wordLike("space", "inodes", "quota")),
  /** The time until the disk is full, at the rate of the last hour. */
  diskLeftMs: optional(amount),
  openFiles: optional(amount),
  openFilesMax: optional(amount),
  /** The end of its certificate for clients. */
  certificateEndsAt: optional(amount),
  /** Where clients of etcd find it. */
  etcdUrl: optional(text),
  /** It has refused a write for want of room, and has no more room since. */
  isFull: optional(flag),
  /** The last checkpoint of its disk engine has failed. */
  checkpointsFail: optional(flag),
  /** Its log or snapshot is damaged, and it has not yet replaced them from its intact state. */
  hasDamagedFiles: optional(flag),
  /** The folder from which it was started has been removed, as by an update. */
  isProgramGone: optional(flag),
  /** On an empty disk, its settings would bootstrap a cluster of its own. */
  foundsAlone: optional(flag),
  /** For each port that has turned a client away in the last minutes, the last reason. */
  refusals: optional(listOf(object({ protocol: text, reason: text }))),
  /** At its etcd port, a certificate with the name of an admin's token has that token's rights. */
  admitsAdminsByName: optional(flag),
  /** It keeps the limits of an earlier release, which assume more than the `bytes` that it has. */
  memoryOverestimate: optional(object({ bytes: amount })),
  /** Its advice about itself. */
  advice: optional(listOf(findingSchema)),
} as const;
/** The report of a node for the others. Other versions may send more or fewer fields. */
export interface Report extends Infer<typeof reportFields> {}
export const reportSchema: Schema<Report> = object(reportFields);

const memberFields = {
  id: whole,
  role: wordLike("voter", "learner", "observer"),
  peerAddress: text,
  clientAddress: text,
  isHeard: flag,
  /** The time since its last report; null if this process never received one. */
  silentMs: nullable(amount),
  roundTripMs: nullable(amount),
  /** Why there is no current report. A member whose report is only late counts as heard. */
  reason: nullable(text),
  /** How far its clock is ahead of this node's. */
  clockAheadMs: nullable(signed),
  /** The number of log entries that it lacks. */
  behind: nullable(whole),
  report: nullable(reportSchema),
  lacks: optional(lackSchema),
} as const;
export interface MemberView extends Infer<typeof memberFields> {}
export const memberViewSchema: Schema<MemberView> = object(memberFields);

const sampleFields = {
  /** Milliseconds since 1970, ascending. */
  time: whole,
  /** Requests for data to this node per second, in all protocols, without monitoring requests. */
  reads: whole,
  writes: whole,
  /** Changes in the whole cluster per second. */
  changes: whole,
  /** 0 without writes. */
  writeP50Ms: amount,
  writeP99Ms: amount,
  flushP99Ms: amount,
  /** The longest delay of the event loop. */
  lateMs: whole,
} as const;
/** The measurements of a node for one second. */
export interface Sample extends Infer<typeof sampleFields> {}
export const sampleSchema: Schema<Sample> = object(sampleFields);

const verdictFields = {
  /** null while the cluster takes writes. */
  obstacle: nullable(obstacleSchema),
  /** The number of voters that are up, have their data and room, and whose flushes return. */
  usableVoters: whole,
  mayFail: whole,
} as const;
export interface Verdict extends Infer<typeof verdictFields> {}

const clusterFields = {
  nodeId: whole,
  clusterId: text,
  term: whole,
  leaderId: nullable(whole),
  /** The number of voters that form a majority. */
  needed: whole,
  voters: whole,
  votersHeard: whole,
  verdict: object(verdictFields),
  members: listOf(memberViewSchema),
  /** null unless an upgrade must be finished. */
  upgrade: nullable(waitingUpgradeSchema),
  findings: listOf(findingSchema),
  /** Unlike a finding, advice fails no health check. */
  advice: optional(listOf(findingSchema)),
  /** The id of this node's newest event. */
  lastEventId: whole,
  trend: optional(listOf(sampleSchema)),
} as const;
export interface ClusterResponse extends Infer<typeof clusterFields> {}
export const clusterResponseSchema: Schema<ClusterResponse> = object(clusterFields);

const eventFields = {
  /** Increases by one with each event of this process. */
  id: whole,
  /** Milliseconds since 1970. */
  time: whole,
  level: wordLike("info", "warn", "error"),
  /** Programs should use this field, since `message` may change. */
  code: text,
  message: text,
  fields: record,
  /** How often it occurred in a row, and when it occurred last. */
  times: whole,
  lastTime: whole,
} as const;
/** Like the log, it never contains keys or values. */
export interface NodeEvent extends Infer<typeof eventFields> {}
export const nodeEventSchema: Schema<NodeEvent> = object(eventFields);

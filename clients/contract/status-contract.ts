/**
 * The state of a node, a part of the public contract (contract.ts). The fields are not readonly,
 * because programs sort the lists.
 */
import {
  flag,
  type Infer,
  listOf,
  nullable,
  object,
  optional,
  type Schema,
  text,
  type Writable,
  whole,
  wordLike,
  writable,
} from "./schema.ts";

const waitingUpgradeFields = {
  /** The feature level of the cluster. */
  level: whole,
  /** The highest level that all members could support. */
  next: whole,
  /** Members that are down or run an older version. If there are none: `raft-kv upgrade finish`. */
  waitsFor: listOf(whole),
} as const;
/** An unfinished upgrade, which can still be undone. */
export interface WaitingUpgrade extends Infer<typeof waitingUpgradeFields> {}
export const waitingUpgradeSchema: Schema<WaitingUpgrade> = object(waitingUpgradeFields);

const damageFields = { file: text, offset: whole } as const;
interface Damage extends Writable<Infer<typeof damageFields>> {}
const damageSchema: Schema<Damage> = object(damageFields);

const repairFields = {
  damage: listOf(damageSchema),
  missingEntries: whole,
  helpers: listOf(whole),
} as const;
interface RepairProgress extends Writable<Infer<typeof repairFields>> {}
const repairSchema: Schema<RepairProgress> = writable(object(repairFields));

const memberFields = {
  id: whole,
  role: wordLike("voter", "learner"),
  peerAddress: text,
  clientAddress: text,
} as const;
interface MemberStatus extends Writable<Infer<typeof memberFields>> {}
const memberSchema: Schema<MemberStatus> = object(memberFields);

const progressFields = {
  id: whole,
  state: wordLike("probe", "replicate", "snapshot"),
  matchIndex: whole,
  nextIndex: whole,
  active: flag,
} as const;
interface MemberProgress extends Writable<Infer<typeof progressFields>> {}
const progressSchema: Schema<MemberProgress> = object(progressFields);

const storageFields = {
  fsyncs: whole,
  batches: whole,
  bytesWritten: whole,
  segments: whole,
  logBytes: whole,
  /** How often a follower was so far behind that it needed a snapshot instead of the log. */
  logLimitHits: optional(whole),
  snapshotBytes: whole,
} as const;
interface StorageStatus extends Writable<Infer<typeof storageFields>> {}
const storageSchema: Schema<StorageStatus> = object(storageFields);

const hashFields = { index: whole, version: whole, value: text } as const;
interface StateHash extends Writable<Infer<typeof hashFields>> {}
export const hashSchema: Schema<StateHash> = object(hashFields);

const statusFields = {
  nodeId: whole,
  clusterId: text,
  version: text,
  /**
   * `repairing`: the node is asking its peers for lost entries and does not serve requests.
   * `recovering`: it counts in no majority until it has all data from a leader. `disputed`: it
   * leads, the states of the nodes differ and none has a majority, so writes stop. `fenced`: its
   * state differs from the majority's, so it does not serve requests. `survivor`: it only shows the
   * data on its disk, and is not a member.
   */
  state: wordLike("running", "recovering", "repairing", "disputed", "fenced", "survivor"),
  /** During a repair: what is damaged, and which members have answered. */
  repair: optional(repairSchema),
  role: wordLike("follower", "pre-candidate", "candidate", "leader", "learner"),
  term: whole,
  /** null if there is no leader. */
  leaderId: nullable(whole),
  leader: nullable(text),
  revision: whole,
  commitIndex: whole,
  lastApplied: whole,
  lastLogIndex: whole,
  snapshotIndex: whole,
  /** The hash of the state after `index`, equal on all nodes that have applied the same entries. */
  hash: hashSchema,
  clusterTime: whole,
  members: listOf(memberSchema),
  /** Set while an upgrade is not finished, so that nodes can return to the older version. */
  upgrade: optional(waitingUpgradeSchema),
  /** How far each other member is, as the leader knows it. */
  progress: listOf(progressSchema),
  storage: storageSchema,
  uptimeMs: whole,
} as const;
export interface StatusResponse extends Writable<Infer<typeof statusFields>> {}
export const statusResponseSchema: Schema<StatusResponse> = writable(object(statusFields));

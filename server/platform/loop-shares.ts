/**
 * How long each kind of work may keep the event loop in one pass (docs/design/load.md). Heartbeats
 * wait for all of them, so their sum must stay below an election timeout.
 *
 * The steps that prepare a segment or save a checkpoint are counted in bytes, and take a few
 * milliseconds. Long work has no share, because the node is vouched for meanwhile.
 */
import { SNAPSHOT_STEP_MS_MAX } from "../../storage/index.ts";

export const SHARES_MS = {
  /** Applying and appending, after the input has kept them waiting (replica/turn-timing.ts). */
  turns: 48,
  /** The reads that a turn answers (replica/requests/pending-reads.ts). */
  reads: 10,
  /** The input of all busy gRPC connections (api/etcd/input-turns.ts). */
  grpcInput: 20,
  /** Each queue of long answers, watches and the like (sliced-work.ts). */
  slicedWork: 10,
  /** The pieces of a backup that are due (api/backup-pace.ts). */
  backup: 50,
  /** A step of a snapshot. The storage cannot import this file. */
  snapshot: SNAPSHOT_STEP_MS_MAX,
} as const;

/**
 * The 53 bugs from a list of known ones, in its order (some of its lines have two), and then bugs
 * that are specific to this project.
 */

import { ANSWER_BUGS } from "./answer-bugs.ts";
import { BATCH_BUGS } from "./batch-bugs.ts";
import { CLIENT_BUGS } from "./client-bugs.ts";
import { CLOCK_BUGS } from "./clock-bugs.ts";
import { COLLECTION_BUGS } from "./collection-bugs.ts";
import { DAMAGE_BUGS } from "./damage-bugs.ts";
import { DOOR_BUGS } from "./door-bugs.ts";
import { ELECTION_BUGS } from "./election-bugs.ts";
import { ETCD_BUGS } from "./etcd-bugs.ts";
import { FIELD_BUGS } from "./field-bugs.ts";
import { FIRST_RELEASE_BUGS } from "./first-release-bugs.ts";
import { HISTORY_BUGS } from "./history-bugs.ts";
import { LANE_BUGS } from "./lane-bugs.ts";
import { LIMIT_BUGS } from "./limit-bugs.ts";
import { LOCK_BUGS } from "./lock-bugs.ts";
import { LONG_BUGS } from "./long-bugs.ts";
import { MEMBERSHIP_BUGS } from "./membership-bugs.ts";
import { ORIGIN_BUGS } from "./origin-bugs.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { READ_BUGS } from "./read-bugs.ts";
import { RECOVERY_BUGS } from "./recovery-bugs.ts";
import { REDIS_BUGS } from "./redis-bugs.ts";
import { REPLICATION_BUGS } from "./replication-bugs.ts";
import { SCRIPT_BUGS } from "./script-bugs.ts";
import { SERVICE_BUGS } from "./service-bugs.ts";
import { SNAPSHOT_BUGS } from "./snapshot-bugs.ts";
import { STORAGE_BUGS } from "./storage-bugs.ts";
import { STORE_BUGS } from "./store-bugs.ts";
import { STREAM_BUGS } from "./stream-bugs.ts";
import { TRACE_BUGS } from "./trace-bugs.ts";
import { TRANSACTION_BUGS } from "./transaction-bugs.ts";
import { WATCH_BUGS } from "./watch-bugs.ts";

export const PLANTED_BUGS: readonly PlantedBug[] = [
  ...ELECTION_BUGS,
  ...REPLICATION_BUGS,
  ...MEMBERSHIP_BUGS,
  ...READ_BUGS,
  ...SNAPSHOT_BUGS,
  ...STORAGE_BUGS,
  ...SERVICE_BUGS,
  ...WATCH_BUGS,
  ...FIRST_RELEASE_BUGS,
  ...COLLECTION_BUGS,
  ...DOOR_BUGS,
  ...CLIENT_BUGS,
  ...BATCH_BUGS,
  ...LOCK_BUGS,
  ...ANSWER_BUGS,
  ...HISTORY_BUGS,
  ...STORE_BUGS,
  ...TRANSACTION_BUGS,
  ...REDIS_BUGS,
  ...CLOCK_BUGS,
  ...TRACE_BUGS,
  ...RECOVERY_BUGS,
  ...DAMAGE_BUGS,
  ...ETCD_BUGS,
  ...STREAM_BUGS,
  ...LIMIT_BUGS,
  ...LONG_BUGS,
  ...SCRIPT_BUGS,
  ...ORIGIN_BUGS,
  ...FIELD_BUGS,
  ...LANE_BUGS,
].toSorted((a, b) => a.number - b.number);

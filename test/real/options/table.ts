/**
 * The table of options and settings. Several groups run at a time, and those that wait longest for
 * a node's timers come first.
 */
import type { Group } from "./row.ts";
import { ADDRESSES } from "./rows/addresses.ts";
import { BACKUPS } from "./rows/backups.ts";
import { CONNECTIONS } from "./rows/connections.ts";
import { DISK } from "./rows/disk.ts";
import { EMPTY_NODES } from "./rows/empty-nodes.ts";
import { LOGS } from "./rows/logs.ts";
import { MEMBERS } from "./rows/members.ts";
import { REQUESTS } from "./rows/requests.ts";
import { SECURITY } from "./rows/security.ts";
import { SETTINGS } from "./rows/settings.ts";
import { TIMING } from "./rows/timing.ts";

export const TABLE: readonly Group[] = [
  TIMING,
  SETTINGS,
  SECURITY,
  EMPTY_NODES,
  MEMBERS,
  REQUESTS,
  BACKUPS,
  DISK,
  ADDRESSES,
  CONNECTIONS,
  LOGS,
];

/** The messages about members, maintenance and access. */
import { HEADER } from "./kv-messages.ts";
import { bool, bytes, choice, int, list, message, part, small, text } from "./message.ts";

const MEMBER = message({
  ID: int(1),
  name: text(2),
  peerURLs: list(text(3)),
  clientURLs: list(text(4)),
  isLearner: bool(5),
});

export const MEMBER_LIST_REQUEST = message({ linearizable: bool(1) });

export const MEMBER_LIST_RESPONSE = message({
  header: part(1, () => HEADER),
  members: list(part(2, () => MEMBER)),
});

export const STATUS_RESPONSE = message({
  header: part(1, () => HEADER),
  version: text(2),
  dbSize: int(3),
  leader: int(4),
  raftIndex: int(5),
  raftTerm: int(6),
  raftAppliedIndex: int(7),
  errors: list(text(8)),
  dbSizeInUse: int(9),
  isLearner: bool(10),
  storageVersion: text(11),
  dbSizeQuota: int(12),
});

const ALARMS = ["NONE", "NOSPACE", "CORRUPT"] as const;

export const ALARM_REQUEST = message({
  action: choice(1, ["GET", "ACTIVATE", "DEACTIVATE"]),
  memberID: int(2),
  alarm: choice(3, ALARMS),
});

export const ALARM_RESPONSE = message({
  header: part(1, () => HEADER),
  alarms: list(part(2, () => message({ memberID: int(1), alarm: choice(2, ALARMS) }))),
});

export const MOVE_LEADER_REQUEST = message({ targetID: int(1) });
export const HASH_KV_REQUEST = message({ revision: int(1) });

export type HashKvRequest = (typeof HASH_KV_REQUEST)["message"];

export const HASH_KV_RESPONSE = message({
  header: part(1, () => HEADER),
  hash: small(2),
  compact_revision: int(3),
  hash_revision: int(4),
});

export type HashKvResponse = (typeof HASH_KV_RESPONSE)["message"];

export const SNAPSHOT_RESPONSE = message({ header: part(1, () => HEADER), blob: bytes(3) });

export const AUTHENTICATE_REQUEST = message({ name: text(1), password: text(2) });
export const AUTHENTICATE_RESPONSE = message({ header: part(1, () => HEADER), token: text(2) });

export const AUTH_STATUS_RESPONSE = message({
  header: part(1, () => HEADER),
  enabled: bool(2),
  authRevision: int(3),
});

export const USER_REQUEST = message({ name: text(1) });
export const ROLE_REQUEST = message({ role: text(1) });
export const NAMES_OF_USERS = message({ header: part(1, () => HEADER), users: list(text(2)) });
export const NAMES_OF_ROLES = message({ header: part(1, () => HEADER), roles: list(text(2)) });

export const PERMISSION_TYPES = ["READ", "WRITE", "READWRITE"] as const;
const PERMISSION = message({
  permType: choice(1, PERMISSION_TYPES),
  key: bytes(2),
  range_end: bytes(3),
});

export type Permission = (typeof PERMISSION)["message"];

export const ROLE_RESPONSE = message({
  header: part(1, () => HEADER),
  perm: list(part(2, () => PERMISSION)),
});

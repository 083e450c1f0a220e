/** How a node is doing, and what an administrator asks of it. */

import type { MemberAnswer } from "../../../replica/index.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import { type Method, type Respond, refused, unary } from "../method.ts";
import {
  BAD_TRANSFEREE,
  COMPACTED,
  NO_LEADER,
  PERMISSION_DENIED,
  type Status,
  statusOfRefusal,
  TIMED_OUT,
  unimplemented,
} from "../status.ts";
import type { Visitor } from "../visitors.ts";
import {
  ALARM_REQUEST,
  ALARM_RESPONSE,
  HASH_KV_REQUEST,
  HASH_KV_RESPONSE,
  type HashKvRequest,
  type HashKvResponse,
  MOVE_LEADER_REQUEST,
  STATUS_RESPONSE,
} from "../wire/cluster-messages.ts";
import { HEADER_ONLY, NOTHING } from "../wire/kv-messages.ts";
import type { ClusterParts } from "./cluster.ts";
import { hashOf } from "./hash.ts";
import { recordsAt } from "./range.ts";
import { type SnapshotParts, snapshotMethod } from "./snapshot.ts";

export interface MaintenanceParts extends ClusterParts, SnapshotParts {
  readonly gateway: Pick<Gateway, "status">;
  readonly etcdVersion: string;
}

/** The number of the alarm in etcd. */
const NOSPACE = 1;

export function maintenanceMethods(parts: MaintenanceParts): Record<string, Method> {
  const { identity, members } = parts;
  return {
    Status: unary(NOTHING, STATUS_RESPONSE, (_visitor, _asked, answer) => {
      answer({ header: identity.header(), ...statusOf(parts) });
    }),
    // An alarm ends by itself as soon as there is room.
    Alarm: unary(ALARM_REQUEST, ALARM_RESPONSE, (_visitor, asked, answer) => {
      members((found) => {
        const full = found.filter(({ isFull }) => isFull && asked.action === 0);
        const alarms = full.map(({ id: memberID }) => ({ memberID, alarm: NOSPACE }));
        answer({ header: identity.header(), alarms });
      });
    }),
    HashKV: unary(HASH_KV_REQUEST, HASH_KV_RESPONSE, (visitor, asked, answer) =>
      hash(parts, visitor, asked, answer),
    ),
    MoveLeader: unary(MOVE_LEADER_REQUEST, HEADER_ONLY, (visitor, { targetID: to }, answer) => {
      if (to <= 0) return answer(BAD_TRANSFEREE);
      visitor.gateway.askMembers({ wish: { kind: "transfer", to }, isDryRun: false }, (outcome) => {
        answer(refusalOfTransfer(outcome) ?? { header: identity.header() });
      });
    }),
    // Memory is cleaned up all the time, and the disk engine's file shrinks at a start.
    Defragment: unary(NOTHING, HEADER_ONLY, (_visitor, _asked, answer) => {
      answer({ header: identity.header() });
    }),
    Snapshot: snapshotMethod(parts),
    Hash: refused(unimplemented("compare the nodes with HashKV, or with raft-kv doctor")),
    Downgrade: refused(unimplemented("install the older version on each node")),
  };
}

function statusOf({ gateway, etcdVersion }: MaintenanceParts) {
  const { nodeId, term, leaderId, commitIndex, lastApplied, members, holdings } = gateway.status();
  return {
    version: etcdVersion,
    // etcdctl divides one size by the other, and neither is ever 0 in etcd.
    dbSize: Math.max(1, holdings?.memoryBytes ?? 0),
    dbSizeInUse: Math.max(1, holdings?.stateBytes ?? 0),
    leader: leaderId,
    raftIndex: commitIndex,
    raftTerm: term,
    raftAppliedIndex: lastApplied,
    isLearner: members.some(({ id, role }) => id === nodeId && role !== "voter"),
    errors: leaderId === 0 ? [NO_LEADER.text] : [],
  };
}

function hash(
  { identity, work }: MaintenanceParts,
  { gateway }: Visitor,
  { revision }: HashKvRequest,
  answer: Respond<HashKvResponse>,
): void {
  const missing = gateway.guard?.missing({ right: "read", start: "", end: undefined });
  if (missing !== undefined) {
    answer(PERMISSION_DENIED);
    return;
  }
  gateway.read(READ_OF_NO_KEYS, (outcome) => {
    if (outcome.kind === "refused") return answer(statusOfRefusal(outcome.reason));
    const { reader } = gateway;
    const records = recordsAt(reader, revision);
    if (!("pin" in records)) return answer(records);
    const header = identity.header();
    const known = { compact_revision: reader.compactedRevision, hash_revision: records.revision };
    hashOf(records.pin(), work, (found) =>
      answer(found === "compacted" ? COMPACTED : { header, hash: found, ...known }),
    );
  });
}

function refusalOfTransfer(outcome: MemberAnswer): Status | undefined {
  if (outcome.kind === "done") return undefined;
  if (outcome.kind === "unconfirmed") return statusOfRefusal(outcome.read.reason);
  if (outcome.kind !== "refused") return TIMED_OUT;
  switch (outcome.reason) {
    case "forbidden":
      return PERMISSION_DENIED;
    case "no-leader":
    case "not-leader":
      return NO_LEADER;
    case "unknown-member":
    case "not-a-voter":
    case "member-away":
    case "not-caught-up":
      return BAD_TRANSFEREE;
    default:
      return TIMED_OUT;
  }
}

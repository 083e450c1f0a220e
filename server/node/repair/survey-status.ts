/** The answer of `/v1/status` for a node whose log was examined, but not opened. */
import type { DamageSurvey } from "../../../storage/index.ts";
import type { ReplicaStatus } from "../../api/gateway.ts";

export const NOTHING_STORED = { fsyncs: 0, batches: 0, bytesWritten: 0, segments: 0, logBytes: 0 };

/** The caller adds the state of the node, and everything that the survey does not contain. */
export function statusOfSurvey(survey: DamageSurvey): Omit<ReplicaStatus, "state"> {
  const { identity, hardState, snapshot, prefix, snapshotBytes, configuration } = survey;
  return {
    nodeId: identity.nodeId,
    incarnation: identity.incarnation,
    clusterId: identity.clusterId,
    repair: undefined,
    role: "follower",
    term: hardState.term,
    leaderId: 0,
    commitIndex: hardState.commitIndex,
    lastApplied: 0,
    lastLogIndex: prefix.at(-1)?.index ?? 0,
    snapshotIndex: snapshot?.metadata.index ?? 0,
    hash: { version: 0, value: "" },
    revision: 0,
    clusterTime: 0,
    members: configuration?.configuration.members ?? [],
    progress: [],
    storage: { ...NOTHING_STORED, snapshotBytes },
    uptimeMs: 0,
    caughtUp: false,
    stopping: false,
  };
}

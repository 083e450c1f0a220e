/**
 * Shows the data on the disk of a survivor, read-only. If the other members are lost for good,
 * nobody can confirm anything any more, and an operator wants to save the data that is left.
 *
 * A survivor is not a member: it asks nobody, votes for nobody and writes nothing, so it can be
 * started on any directory at any time. It shows the snapshot and all later entries up to the first
 * damage. It is unknown whether the last of them were committed. So each answer says that it comes
 * from a survivor, and linearizable reads are refused.
 */
import { Channels } from "../../api/resp/index.ts";
import type { KvReader } from "../../kv/index.ts";
import { wallTimeMs } from "../../platform/clock.ts";
import type { ReadOutcome, ReadRequest } from "../../replica/outcome.ts";
import type { Mode, NodeContext } from "../mode.ts";
import { gatewayPartsOf, ReplicaGateway } from "../replica-gateway.ts";
import { NoReplica } from "./no-replica.ts";
import { statusOfSurvey } from "./survey-status.ts";
import { readSurvivor } from "./survivor-state.ts";

export function serveSurvivor(context: NodeContext): Mode {
  const { storage, clock, log } = context;
  const { survey, machine, lastIndex } = readSurvivor(storage);
  for (const { file, offset, reason } of survey.places)
    log.error({ event: "damaged", file, offset, reason }, "damage");
  log.warn(
    { event: "serving", lastIndex, revision: machine.revision },
    "serving the data on this disk, read-only and separate from the cluster",
  );
  const startedAtMs = clock.now();
  const { reader, revision, hash } = machine;
  // Cluster time does not advance here, because no leader sets it.
  const { clusterTime } = reader;
  const known = { ...statusOfSurvey(survey), lastApplied: lastIndex, revision, hash, clusterTime };
  const status = { ...known, state: "survivor" } as const;
  const gateway = new ReplicaGateway({
    replica: new StandingState(reader),
    reader,
    clocks: {
      clusterTime,
      get wallTimeMs() {
        return wallTimeMs();
      },
    },
    status: () => ({ ...status, uptimeMs: clock.now() - startedAtMs }),
    ...gatewayPartsOf(context),
  });
  return {
    gateway,
    channels: new Channels(clock),
    listen: (done) => done(undefined),
    leave: (done) => done(),
    close: (done) => done(),
  };
}

/** Grants only stale reads of revisions that this disk has. */
class StandingState extends NoReplica {
  readonly #reader: KvReader;

  constructor(reader: KvReader) {
    super("survivor");
    this.#reader = reader;
  }

  override read(request: ReadRequest, done: (outcome: ReadOutcome) => void): void {
    if (request.consistency !== "stale") super.read(request, done);
    else if (request.minRevision > this.#reader.revision) {
      done({ kind: "refused", reason: "beyond", leader: undefined });
    } else done({ kind: "granted", used: "survivor" });
  }
}

/**
 * The mode in which a node repairs its log. The other members send the entries that its disk has
 * lost, and the log is rebuilt before the node becomes a member again.
 *
 * Invariant: a single node repairs nothing. There is no other copy, so the damage is reported and
 * the files stay as they are.
 */
import { basename } from "node:path";
import { type Configuration, InvariantError } from "../../../raft/index.ts";
import {
  CorruptionError,
  type DamageSurvey,
  type DurableStorage,
  openStorage,
  type Rebuild,
  type ReceivedSnapshot,
  rebuildLog,
  receiveRepairSnapshot,
  type StorageOptions,
  surveyDamage,
} from "../../../storage/index.ts";
import { Channels } from "../../api/resp/index.ts";
import { type KvResult, KvStateMachine } from "../../kv/index.ts";
import { wallTimeMs } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Mode, NodeContext } from "../mode.ts";
import { PeerPort } from "../peer-port.ts";
import { endAsRemoved } from "../removal.ts";
import { gatewayPartsOf, ReplicaGateway } from "../replica-gateway.ts";
import { NoReplica } from "./no-replica.ts";
import { configurationOf, RepairingReplica, rebuildOf } from "./repairing-replica.ts";
import { statusOfSurvey } from "./survey-status.ts";

/**
 * The maximum number of damaged places in the status. It is enough for a person to see what
 * happened.
 */
const PLACES_MAX = 16;

export type Opened =
  | { readonly kind: "whole"; readonly storage: DurableStorage }
  | { readonly kind: "damaged"; readonly survey: DamageSurvey };

/** Throws the CorruptionError if there is no other voter that could help. */
export function openOrSurvey(options: StorageOptions, initial: Configuration): Opened {
  try {
    return { kind: "whole", storage: openStorage(options) };
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
    const survey = surveyDamage(options);
    const { members } = configurationOf(survey, initial).configuration;
    // Members that are unknown because of the damage will call this node.
    const voters = members.filter(({ role }) => role === "voter").map(({ id }) => id);
    const isAlone = [...voters, ...survey.voters].every((id) => id === options.nodeId);
    if (isAlone) throw error;
    return { kind: "damaged", survey };
  }
}

/** `done` is called once the log is complete again, or ready for a recovering node. */
export function repair(context: NodeContext, survey: DamageSurvey, done: () => void): Mode {
  const { config, clock, log, storage } = context;
  for (const { file, offset, reason } of survey.places) {
    log.error(
      { event: "damaged", file, offset, reason },
      "durable data is damaged: asking the other members",
    );
  }
  const { identity } = survey;
  const snapshots = {
    receiveSnapshot: () => receiveRepairSnapshot(storage, identity),
    discardSnapshot: ({ path }: ReceivedSnapshot) => storage.fileSystem.unlinkSync(path),
  };
  const channels = new Channels(clock);
  const port = new PeerPort({ ...context, channels, identity, snapshots });
  const replica = new RepairingReplica<KvResult>({
    survey,
    initialConfiguration: { members: config.members },
    clock,
    openTransport: port.open,
    discardSnapshot: snapshots.discardSnapshot,
    log,
    removed: () => endAsRemoved(context),
    done: (result) => {
      try {
        const rebuild = rebuildOf(survey, result);
        rebuildLog(storage, rebuild);
        logOutcome(log, rebuild);
        done();
      } catch (error) {
        if (!(error instanceof Error) || error instanceof InvariantError) throw error;
        context.fail(error);
      }
    },
  });
  const startedAtMs = clock.now();
  const damage = survey.places.slice(0, PLACES_MAX).map(({ file, offset }) => ({
    file: basename(file),
    offset,
  }));
  const gateway = new ReplicaGateway({
    replica: new NoReplica("repairing"),
    // Only the diagnostics see this empty state, because the gate stays closed.
    reader: new KvStateMachine().reader,
    clocks: {
      clusterTime: 0,
      get wallTimeMs() {
        return wallTimeMs();
      },
    },
    status: () => ({
      ...statusOfSurvey(survey),
      state: "repairing",
      repair: { damage, ...replica.progress },
      members: replica.configuration.members,
      uptimeMs: clock.now() - startedAtMs,
    }),
    ...gatewayPartsOf(context),
  });
  return {
    gateway,
    channels,
    peerTokens: port.peerTokens,
    listen: (listening) => port.listen(listening),
    leave: (left) => left(),
    close: (closed) => replica.close(closed),
  };
}

function logOutcome(log: Logger, { isRecovering, entries, hardState }: Rebuild): void {
  const lastIndex = entries.at(-1)?.index ?? hardState.commitIndex;
  if (isRecovering) {
    log.warn(
      { event: "recovering", lastIndex },
      "recovering: the end of the log is lost; asking the leader",
    );
  } else {
    log.info({ event: "repaired", lastIndex }, "repaired the log");
  }
}

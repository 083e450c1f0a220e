/** Repairs a damaged disk with data from its peers, as production does. */
import type { Configuration } from "../../../../raft/index.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import { RepairingReplica } from "../../../../server/node/repair/repairing-replica.ts";
import type { MembershipView } from "../../../../server/replica/options.ts";
import type { TransportEvents } from "../../../../server/replica/peer/index.ts";
import {
  type DamageSurvey,
  receiveRepairSnapshot,
  type SnapshotSink,
  type StorageOptions,
} from "../../../../storage/index.ts";
import type { NodeWatch } from "../checks/node-watch.ts";
import { Violation } from "../checks/violation.ts";
import type { SimulatedClock } from "../environment/simulated-clock.ts";
import type { Port, SimulatedNetwork } from "../environment/simulated-network.ts";
import { SimulatedTransport } from "../environment/simulated-transport.ts";
import type { Repair } from "./node-parts.ts";

export interface RepairParts {
  readonly clock: SimulatedClock;
  readonly storage: StorageOptions;
  readonly initialConfiguration: Configuration;
  readonly network: SimulatedNetwork;
  readonly watch: NodeWatch;
  readonly openPort: (
    events: TransportEvents<KvResult>,
    member: MembershipView,
    receiveSnapshot: () => SnapshotSink,
  ) => Port;
  readonly done: ConstructorParameters<typeof RepairingReplica<KvResult>>[0]["done"];
}

export function beginRepair(survey: DamageSurvey, parts: RepairParts): Repair {
  const { clock, storage, initialConfiguration, network, watch, openPort, done } = parts;
  logSurvey(survey, watch);
  const opened: { port?: Port } = {};
  new RepairingReplica<KvResult>({
    survey,
    initialConfiguration,
    clock,
    openTransport: (events, member) => {
      const port = openPort(events, member, () => receiveRepairSnapshot(storage, survey.identity));
      opened.port = port;
      return new SimulatedTransport(network, port);
    },
    discardSnapshot: ({ path }) => storage.fileSystem.unlinkSync(path),
    log: { info: watch.log, warn: watch.log, error: watch.log },
    // An operator turns off removed machines.
    removed: () => {},
    done,
  });
  const { port } = opened;
  if (port === undefined) throw new Violation("a repair opens its transport");
  return { clock, port };
}

function logSurvey(survey: DamageSurvey, watch: NodeWatch): void {
  const { start, places, prefix, islands, lost, lastKnownIndex, isTailKnown } = survey;
  for (const { file, offset, reason } of places) watch.log({ file, offset }, reason);
  watch.log(
    {
      start: start.index,
      prefix: prefix.length,
      islands: islands.map(({ length }) => length),
      lost: lost.length,
      lastKnownIndex,
      isTailKnown,
    },
    "survey",
  );
}

/**
 * Runs the node as a member: the replica on its storage, and the key-value store on the replica.
 */

import { randomBytes } from "node:crypto";
import type { DurableStorage } from "../../storage/index.ts";
import { canLead } from "../api/insight/index.ts";
import { Channels } from "../api/resp/index.ts";
import { FEATURE_LEVEL_MAX, historyLimits, type KvResult, KvStateMachine } from "../kv/index.ts";
import { formatCluster } from "../platform/address.ts";
import { SystemClock, wallTimeMs } from "../platform/clock.ts";
import { threadCpuMs } from "../platform/cpu-time.ts";
import { MEMORY_BYTES } from "../platform/memory.ts";
import { onProgress } from "../platform/progress.ts";
import type { Checkpointer, ReplicatedMachine, StateImages } from "../replica/index.ts";
import { assembleReplica, type KvParts, type ReplicaParts } from "./assemble-replica.ts";
import { KeptState } from "./kept-state.ts";
import { statusSource } from "./member-status.ts";
import { floorShareFor, STATE_SHARE } from "./memory-share.ts";
import type { MemberEnds, Mode, NodeContext, Serve } from "./mode.ts";
import { PeerPort } from "./peer-port.ts";
import { endAsRemoved } from "./removal.ts";
import { gatewayPartsOf, ReplicaGateway } from "./replica-gateway.ts";

/**
 * Members that know this node call it at least every half second, and a handshake takes two round
 * trips.
 */
const LISTEN_MS = 700;

/** How long a stop waits for the current requests. Time spent on long work does not count. */
export const GRACE_MS = 4_000;

/** The state machine that a node replicates. */
interface Served {
  readonly machine: ReplicatedMachine<KvResult>;
  readonly checkpointer?: Checkpointer | undefined;
  readonly images?: StateImages | undefined;
  /**
   * The store that the protocols read. It is the state machine itself, if that is a key-value
   * store.
   */
  readonly store: KvStateMachine;
  /** Undefined if `machine` is not the key-value store. */
  readonly kv?: Omit<KvParts, "scripts">;
}

export const serve: Serve = (context, storage, { openStore, engines, image }, ends) => {
  const { config, log, stateBytesMax } = context;
  // The operator's limit on the state may exceed the memory.
  const roomBytes = Math.min(stateBytesMax, STATE_SHARE * MEMORY_BYTES);
  const history = {
    ...historyLimits(stateBytesMax, floorShareFor(config.stateBytesMax)),
    stateRoomBytes: config.engine === "memory" ? roomBytes : undefined,
  };
  const machine = new KvStateMachine({ history, openStore });
  log.info(
    { event: "state-limit", bytes: stateBytesMax },
    "limit on the state (--state-bytes-max)",
  );
  return serveMachine(context, storage, ends, {
    machine,
    checkpointer: engines && new KeptState(machine, engines),
    images: image.of(machine),
    store: machine,
    kv: { store: machine, stateBytesMax },
  });
};

export function serveMachine(
  context: NodeContext,
  storage: DurableStorage,
  { diverged, calledBack }: MemberEnds,
  { machine, checkpointer, images, store, kv }: Served,
): Mode {
  const { config, clock, random, log, insight, discovery, isEmbedded } = context;
  const channels = new Channels(new SystemClock());
  const port = new PeerPort({
    ...context,
    isUnpacked: store.isUnpacked,
    system: () => store.reader.system,
    channels,
    identity: storage.identity,
    snapshots: storage,
  });
  const options: ReplicaParts = {
    ...startPartsOf(context),
    wallClock: wallTimeMs,
    processIncarnation: randomIdentifier(),
    timing: config,
    // A program's own machine may change with each deploy.
    snapshots: { ...config.snapshots, isSavedAtStop: kv === undefined },
    clock,
    random,
    storage,
    machine,
    checkpointer,
    images,
    featureLevelMax: FEATURE_LEVEL_MAX,
    levelRisesAlone: config.autoUpgrade,
    openTransport: port.open,
    log,
    promotesLearners: true,
    keepsWriteOrder: isEmbedded,
    onRemoved: () => endAsRemoved(context),
    onProgress,
    lock: context.lock,
    askForRoom: (done) => void membersWithRoom(context).then(done),
    cpuMs: threadCpuMs,
    onLongWork: insight.workedLong,
    onStepDown: insight.steppedDown,
    onDiverged: diverged,
    onCalledBack: calledBack,
  };
  const scripts = scriptPartsOf(context, channels);
  const { replica, clocks, quota } = assembleReplica(options, kv && { ...kv, scripts });
  const stateBytesMax = kv?.stateBytesMax;
  const gateway = new ReplicaGateway({
    replica,
    reader: store.reader,
    clocks,
    readLog: (from, done) => replica.readLog(from, done),
    status: statusSource({ replica, machine: store, storage, stateBytesMax, quota, discovery }),
    onHandOver: (listener) => store.onHandOver(listener),
    ...gatewayPartsOf(context),
  });
  return {
    gateway,
    channels,
    peerTokens: port.peerTokens,
    listen: (done) => port.listen(done),
    leave: (done) => replica.leave(done),
    close: (done, spentMs = 0) => replica.close(GRACE_MS - spentMs, done),
  };
}

/** How the node founds or finds its cluster. */
function startPartsOf({ config, doubted, recalled, discovery }: NodeContext) {
  return {
    initialConfiguration: { members: config.members },
    absentFounders: config.absentFounders,
    listenMs: config.isKnownToOthers ? LISTEN_MS : 0,
    doubted,
    recalled,
    foundsAlone: config.members.length === 1,
    discovers: discovery !== undefined,
    place: formatCluster([config.own]),
  };
}

/** A member with a `reason` has no current report. */
async function membersWithRoom({ insight }: NodeContext): Promise<ReadonlySet<number>> {
  const members = (await insight.cluster())?.members.filter(
    ({ reason, report }) => reason === null && report !== null && canLead(report),
  );
  return new Set(members?.map(({ id }) => id));
}

function scriptPartsOf(
  { memory, clock, log }: NodeContext,
  channels: Channels,
): KvParts["scripts"] {
  return {
    channels,
    memory,
    workClock: { now: () => clock.now(), cpuMs: threadCpuMs },
    log: (text) => log.info({ event: "other", text }, "a script logs a warning"),
  };
}

/** Returns 48 random bits, which are never 0 and are safe as an integer. */
export function randomIdentifier(): number {
  return randomBytes(6).readUIntBE(0, 6) || 1;
}

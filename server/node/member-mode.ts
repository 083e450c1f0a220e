/**
 * Runs the node as a member: the replica on its storage, and the key-value store on the replica.
 */
import { randomBytes } from "node:crypto";
import type { DurableStorage } from "../../storage/index.ts";
import { ScriptHost } from "../api/resp/scripts/script-host.ts";
import {
  type Clocks,
  FEATURE_LEVEL_MAX,
  historyLimits,
  isSupportedCommand,
  type KvResult,
  KvStateMachine,
  LongRules,
  StateQuota,
  TrialRules,
} from "../kv/index.ts";
import { formatCluster } from "../platform/address.ts";
import { wallTimeMs } from "../platform/clock.ts";
import { threadCpuMs } from "../platform/cpu-time.ts";
import { MEMORY_BYTES, memoryLimits } from "../platform/memory.ts";
import { onProgress } from "../platform/progress.ts";
import {
  type Quota,
  Replica,
  type ReplicatedMachine,
  type StateImages,
  type StateKeeper,
} from "../replica/index.ts";
import { KeptState } from "./kept-state.ts";
import { statusSource } from "./member-status.ts";
import { floorShareFor, stateBytesFor, stateBytesForHeap } from "./memory-share.ts";
import type { MemberEnds, Mode, NodeContext, Serve } from "./mode.ts";
import { PeerPort } from "./peer-port.ts";
import { endAsRemoved } from "./removal.ts";
import type { ServerConfig } from "./settings/config.ts";

/**
 * Members that know this node call it at least every half second, and a handshake takes two round
 * trips.
 */
const LISTEN_MS = 700;

/** How long a stop waits for the current requests. Time spent on long work does not count. */
export const GRACE_MS = 4_000;

/** The state machine that a node replicates, with its rules and limits. */
interface Served {
  readonly machine: ReplicatedMachine<KvResult>;
  readonly keeper?: StateKeeper | undefined;
  readonly images?: StateImages | undefined;
  /**
   * The store that the protocols read. It is the state machine itself, if that is a key-value
   * store.
   */
  readonly store: KvStateMachine;
  readonly acceptsCommand: (command: Uint8Array, featureLevel: number) => boolean;
  readonly quota: Quota | undefined;
  /** The limit on which the quota is based. */
  readonly stateBytesMax?: number | undefined;
}

export const serve: Serve = (context, storage, { openStore, engines, image }, ends) => {
  const { config, log } = context;
  const stateBytesMax = stateLimit(config);
  const history = historyLimits(stateBytesMax, floorShareFor(config.stateBytesMax));
  const machine = new KvStateMachine({ history, openStore });
  log.info({ bytes: stateBytesMax }, "limit on the state (--state-bytes-max)");
  return serveMachine(context, storage, ends, {
    machine,
    keeper: engines && new KeptState(machine, engines),
    images: image.of(machine),
    store: machine,
    acceptsCommand: isSupportedCommand,
    quota: new StateQuota(machine, stateBytesMax),
    stateBytesMax,
  });
};

export function serveMachine(
  context: NodeContext,
  storage: DurableStorage,
  { diverged, calledBack }: MemberEnds,
  { machine, keeper, images, store, acceptsCommand, quota, stateBytesMax }: Served,
): Mode {
  const { config, clock, random, log, insight, discovery } = context;
  const { identity } = storage;
  const { isUnpacked } = store;
  const port = new PeerPort({ ...context, discovery, isUnpacked, identity, snapshots: storage });
  const clocks: Clocks = {
    get clusterTime() {
      return replica.clusterTime;
    },
    get wallTimeMs() {
      return wallTimeMs();
    },
  };
  const replica: Replica<KvResult> = new Replica<KvResult>({
    initialConfiguration: { members: config.members },
    absentFounders: config.absentFounders,
    listenMs: config.isKnownToOthers ? LISTEN_MS : 0,
    doubted: context.doubted,
    recalled: context.recalled,
    discovers: discovery !== undefined,
    place: formatCluster([config.own]),
    wallClock: wallTimeMs,
    processIncarnation: randomIdentifier(),
    timing: config,
    snapshots: config.snapshots,
    clock,
    random,
    storage,
    machine,
    keeper,
    images,
    acceptsCommand,
    featureLevelMax: FEATURE_LEVEL_MAX,
    levelRisesAlone: config.autoUpgrade,
    quota,
    trials: machine === store ? new TrialRules(store.reader, clocks) : undefined,
    longRules: machine === store ? new LongRules(store.reader, keeper !== undefined) : undefined,
    eviction: machine === store ? store.evictor : undefined,
    calls: scriptHostOf(context, store, clocks),
    openTransport: port.open,
    log,
    promotesLearners: true,
    onRemoved: () => endAsRemoved(context),
    onProgress,
    cpuMs: threadCpuMs,
    onLongWork: insight.workedLong,
    onDiverged: diverged,
    onCalledBack: calledBack,
  });
  store.peers = replica;
  return {
    replica,
    reader: store.reader,
    clocks,
    readLog: (from, done) => replica.readLog(from, done),
    status: statusSource({ replica, machine: store, storage, stateBytesMax, quota, discovery }),
    onHandOver: (listener) => store.onHandOver(listener),
    listen: (done) => port.listen(done),
    leave: (done) => replica.leave(done),
    close: (done) => replica.close(GRACE_MS, done),
  };
}

function scriptHostOf(
  { channels, memory, clock, log }: NodeContext,
  { reader, evictor }: KvStateMachine,
  clocks: Clocks,
): ScriptHost {
  return new ScriptHost({
    channels,
    memory,
    reader,
    evictor,
    clocks,
    workClock: { now: () => clock.now(), cpuMs: threadCpuMs },
    log: (text) => log.info({ text }, "a script logs a warning"),
  });
}

/** Returns the limit on the state. Nodes of the cluster on the same host share its memory. */
function stateLimit({ stateBytesMax, members, peerListen }: ServerConfig): number {
  if (stateBytesMax !== undefined) return stateBytesMax;
  const own = `${peerListen.host}:`;
  const here = members.filter(({ peerAddress }) => peerAddress.startsWith(own)).length;
  return stateBytesFor(memoryLimits(), Math.max(1, here));
}

export function warnOfDefaultStateLimit(config: ServerConfig, log: NodeContext["log"]): void {
  if (config.stateBytesMax !== undefined) return;
  const stateBytesMax = stateLimit(config);
  const nodeFlags = `${process.execArgv.join(" ")} ${process.env["NODE_OPTIONS"]}`;
  const suitedBytes = stateBytesForHeap(stateBytesMax, MEMORY_BYTES, nodeFlags);
  if (suitedBytes === undefined) return;
  const advice = `if the node has only ${MEMORY_BYTES} bytes, set --state-bytes-max ${suitedBytes}`;
  log.warn({ stateBytesMax, advice }, "the default limit on the data ignores --max-old-space-size");
}

/** Returns 48 random bits, which are never 0 and are safe as an integer. */
export function randomIdentifier(): number {
  return randomBytes(6).readUIntBE(0, 6) || 1;
}

/**
 * One simulated node: a disk that persists, and a series of processes that use it. A process is the
 * production replica with the production storage and state machine. Only the ports are simulated. A
 * process that finds its disk damaged first repairs it with data from its peers, as production
 * does.
 *
 * A process ends by an external crash, during a disk call, or by itself if its storage failed. Then
 * the simulated supervisor or the fault starts the next one.
 */
import type { Configuration, Envelope, RaftStatus, SeededRandom } from "../../../../raft/index.ts";
import { FIXED_LIMITS } from "../../../../server/kv/3-execution/limits/limits.ts";
import {
  FEATURE_LEVEL_MAX,
  type KvResult,
  KvStateMachine,
  openMemoryStore,
} from "../../../../server/kv/index.ts";
import {
  assembleReplica,
  type KvParts,
  type ReplicaParts,
} from "../../../../server/node/assemble-replica.ts";
import { ImageFile } from "../../../../server/node/image-file.ts";
import { type Opened, openOrSurvey } from "../../../../server/node/repair/repair-mode.ts";
import { rebuildOf } from "../../../../server/node/repair/repairing-replica.ts";
import type { Divergence } from "../../../../server/replica/health/state-guard.ts";
import type { CalledBack } from "../../../../server/replica/members/recall.ts";
import type { MembershipView, ReplicaLog } from "../../../../server/replica/options.ts";
import type { Claim, TransportEvents } from "../../../../server/replica/peer/index.ts";
import {
  CorruptionError,
  type DamageSurvey,
  findRecall,
  openStorage,
  type Recall,
  rebuildLog,
  recallDirectory,
  type SnapshotSink,
  type Storage,
  type StorageOptions,
  setAside,
  vacateUnused,
} from "../../../../storage/index.ts";
import type { CrashKeeps } from "../../../../storage/testing/simulated-disk.ts";
import { speakFor } from "../../../judges/trace/overhear.ts";
import { DurableLog } from "../checks/durable-log.ts";
import { Ledger } from "../checks/ledger.ts";
import { MembershipLedger } from "../checks/membership-ledger.ts";
import { NodeWatch } from "../checks/node-watch.ts";
import { watchOutcomes } from "../checks/unknown-outcomes.ts";
import { promised, require, Violation } from "../checks/violation.ts";
import { WatchedMachine, WatchedStorage } from "../checks/watched.ts";
import { DIRECTORY, Drive } from "../environment/drive.ts";
import { ProcessDied } from "../environment/mounted-drive.ts";
import { SimulatedClock } from "../environment/simulated-clock.ts";
import type { Port } from "../environment/simulated-network.ts";
import { SimulatedTransport } from "../environment/simulated-transport.ts";
import { STEP_MS_MAX } from "../environment/work.ts";
import { hasSpareSegment } from "../faults/disk-damage.ts";
import { DiskFaults } from "../faults/disk-faults.ts";
import { type DurableStore, durableStoreOf } from "./durable-store.ts";
import { longRulesOf } from "./long-parts.ts";
import { imagesOf } from "./memory-images.ts";
import {
  CLUSTER_ID,
  type NodeSettings,
  type NodeSurroundings,
  type Process,
  type Repair,
} from "./node-parts.ts";
import { beginRepair } from "./node-repair.ts";
import { ownEndOf } from "./own-end.ts";
import { ScriptRunner, scriptPartsOf } from "./script-runner.ts";

/** How long a stopping process waits for operations in progress. */
const GRACE_MS = 1_000;
/** The wall-clock time at the start, without any clock error. */
export const WALL_CLOCK_MS = 1_700_000_000_000;
const SUPERVISOR_MS = 300;
/** The same value as in production. */
const LISTEN_MS = 700;
/** More than the number of times that a machine founds its cluster in one run. */
const FOUNDINGS_MAX = 1_000_000;

export class SimulatedNode {
  readonly id: number;
  readonly drive: Drive;
  readonly faults: DiskFaults;
  /** The address of new processes for other members. */
  peerAddress: string;
  /** The clock rate of new processes. */
  clockRate = 1;
  /** The error of the wall clock when a new process reads it. */
  wallClockErrorMs = 0;
  /** The error applies only from so many voters on. One is no minority. */
  wrongClockVotersMin = 2;
  /** The highest feature level that new processes support. */
  featureLevelMax = FEATURE_LEVEL_MAX;
  /** The peer secret of this node. */
  secret = "of the members";
  durable: DurableLog;
  #watch: NodeWatch;
  readonly settings: NodeSettings;
  #around: NodeSurroundings;
  readonly #home: NodeSurroundings;
  #clusterId = CLUSTER_ID;
  #recall: Recall | undefined;
  #doubted: Claim | undefined;
  readonly #random: SeededRandom;
  readonly #originMs: number;
  /** Called when a process has ended for any reason. */
  readonly #onEnd: (node: SimulatedNode, process: Process) => void;
  #process: Process | undefined;
  #repair: Repair | undefined;
  #isRetired = false;
  /** The number of times that this machine has founded its cluster. */
  #foundings = 0;
  #longWorkEndsMs = 0;
  #starts = 0;

  constructor(
    id: number,
    settings: NodeSettings,
    around: NodeSurroundings,
    random: SeededRandom,
    onEnd: (node: SimulatedNode, process: Process) => void,
  ) {
    this.id = id;
    this.peerAddress = `node${id}:1`;
    this.settings = settings;
    this.#around = around;
    this.#home = around;
    this.#random = random;
    this.#onEnd = onEnd;
    this.#originMs = random.below(1_000_000);
    this.drive = new Drive(around.scheduler, random, settings.diskMsMax);
    this.drive.isAmple = settings.hasAmpleDisk === true;
    this.faults = new DiskFaults(this, random, around.trace);
    this.durable = new DurableLog(id);
    this.#watch = new NodeWatch(id, settings, around, this.durable, () => this.#raft);
  }

  get #raft(): RaftStatus | undefined {
    return this.#process?.replica.raft;
  }

  /**
   * The process, or undefined while it serves another cluster than its members know. Clients
   * distinguish the two by their cluster ids, and ignore its answers.
   */
  get process(): Process | undefined {
    return this.#clusterId === CLUSTER_ID ? this.#process : undefined;
  }

  /** The running process, regardless of the cluster that it serves. */
  get running(): Process | undefined {
    return this.#process;
  }

  get isLeader(): boolean {
    return this.process?.replica.raft.role === "leader";
  }

  /** Starts a process with the data on the disk. */
  start(): void {
    if (this.#process !== undefined || this.#repair !== undefined || this.#isRetired) return;
    const { scheduler, trace } = this.#around;
    // A step runs at once, so a node that was killed during long work has already written what
    // follows that work. An earlier start would find stamps from the future in the log.
    if (scheduler.nowMs < this.#longWorkEndsMs) {
      scheduler.after(this.#longWorkEndsMs - scheduler.nowMs + 1, () => this.start());
      return;
    }
    this.#starts += 1;
    const start = this.#starts;
    trace.note(`node ${this.id} starts`);
    const clock: SimulatedClock = new SimulatedClock(scheduler, {
      rate: this.clockRate,
      originMs: this.#originMs,
      guard: (run) => this.#guard(start, clock, run),
    });
    clock.deliver(() => this.#open(clock));
  }

  /** Ends the process. `keeps` decides which unflushed data survives. */
  crash(keeps: CrashKeeps): void {
    const clock = this.#clock;
    if (clock !== undefined) this.#end(clock, keeps);
  }

  /** Asks the process to stop. It ends by itself, unless something else ends it before. */
  stop(downMs: number): void {
    const { process } = this;
    if (process === undefined || process.replica.isStopping) return;
    const { scheduler, tally, trace } = this.#around;
    trace.note(`node ${this.id} is asked to stop`);
    const start = this.#starts;
    const ended = (): void => {
      tally.count("stopped");
      const underWay = this.drive.changesUnderWay(process.clock);
      require(underWay === 0, () =>
        `node ${this.id} stopped with ${underWay} calls to its disk under way`);
      this.#end(process.clock, "everything");
      scheduler.after(downMs, () => {
        if (this.#starts === start) this.start();
      });
    };
    process.clock.deliver(() => {
      process.replica.leave(() => process.replica.close(GRACE_MS, ended));
    });
  }

  /** Turns the machine off for good. */
  retire(): void {
    this.crash("everything");
    this.#isRetired = true;
  }

  /** The clock of the running process. */
  get #clock(): SimulatedClock | undefined {
    return (this.#process ?? this.#repair)?.clock;
  }

  stall(durationMs: number): void {
    const { scheduler, trace } = this.#around;
    trace.note(`node ${this.id} stalls for ${durationMs.toFixed(0)} ms`);
    this.#clock?.stall(scheduler.nowMs + durationMs);
  }

  /** Changes the clock rate of the current process and of later ones. */
  setClockRate(rate: number): void {
    this.clockRate = rate;
    this.#clock?.setRate(rate);
  }

  #wallMsOf(clock: SimulatedClock): number {
    const errorMs = this.wallClockErrorMs;
    if (errorMs === 0) return clock.virtualMs;
    const members = this.#process?.replica.raft.configuration.members ?? [];
    const voters = members.filter(({ role }) => role === "voter").length;
    return clock.virtualMs + (voters > 0 && voters < this.wrongClockVotersMin ? 0 : errorMs);
  }

  observe(): void {
    this.#watch.observe();
  }

  #open(clock: SimulatedClock): void {
    if (this.settings.founding !== undefined) this.#recall = findRecall(this.#place(clock));
    const durable = this.#durableStore(clock);
    const place = this.#storageOptions(clock);
    const hasImages = durable === undefined && this.settings.hasImages === true;
    const image = hasImages ? new ImageFile(place, "simulated", this.#log) : undefined;
    const findKept = image ? () => image.take() : durable?.findKept;
    const options = { ...place, findKept };
    const opened = this.faults.takeIgnoresSavedState()
      ? this.#openWhole(options)
      : openOrSurvey(options, this.#initialConfiguration);
    if (opened.kind === "whole") this.#process = this.#serve(clock, opened.storage, durable, image);
    else {
      image?.removeSync();
      this.#beginRepair(clock, options, opened.survey);
    }
  }

  /** Finds the saved state, but reads the snapshot and the whole log instead. */
  #openWhole(options: StorageOptions): Opened {
    options.findKept?.();
    try {
      return { kind: "whole", storage: openStorage({ ...options, findKept: undefined }) };
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
      const what = `node ${this.id} needs its saved state to start: ${error.message}`;
      throw new Violation(what, "lost-write");
    }
  }

  get #log(): ReplicaLog {
    return { info: this.#watch.log, warn: this.#watch.log, error: this.#watch.log };
  }

  get #initialConfiguration(): Configuration {
    return this.#recall === undefined ? this.settings.initialConfiguration : { members: [] };
  }

  #place(clock: SimulatedClock): Pick<StorageOptions, "directory" | "fileSystem"> {
    const fileSystem = this.drive.mount(clock);
    fileSystem.makeDirectorySync(DIRECTORY);
    return { directory: DIRECTORY, fileSystem };
  }

  #storageOptions(clock: SimulatedClock): StorageOptions {
    const { founding } = this.settings;
    const isFounding = founding !== undefined && this.#recall === undefined;
    return {
      ...this.settings.storage,
      directory: DIRECTORY,
      fileSystem: this.drive.mount(clock),
      clock,
      clusterId: this.#recall?.clusterId ?? CLUSTER_ID,
      mintFounding: isFounding ? () => this.#nameFounding(founding) : undefined,
      nodeId: this.id,
      mintIncarnation: () => this.#mint(),
      onFailure: (error) => {
        throw new ProcessDied(error.message);
      },
      onReport: (report) => {
        require(report.kind !== "damage-found" || this.faults.wasEverDamaged, () =>
          `node ${this.id} finds damage on an intact disk`);
        this.#around.tally.count(report.kind);
        this.#around.trace.note(`node ${this.id} storage: ${report.kind}`);
      },
    };
  }

  #beginRepair(clock: SimulatedClock, storage: StorageOptions, survey: DamageSurvey): void {
    const { network, tally, trace } = this.#around;
    const { incarnation } = survey.identity;
    tally.count("repair begun");
    this.#repair = beginRepair(survey, {
      clock,
      storage,
      network,
      watch: this.#watch,
      initialConfiguration: this.#initialConfiguration,
      openPort: (...parts) => this.#port(clock, incarnation, ...parts),
      done: (result) => {
        this.#repair = undefined;
        this.durable.rebuilding(result);
        rebuildLog(storage, rebuildOf(survey, result));
        tally.count(`repaired: ${result.kind}`);
        trace.note(`node ${this.id} repaired: ${result.kind}`);
        this.#open(clock);
      },
    });
    network.open(this.#repair.port);
  }

  /** Returns undefined for nodes that use the store in memory. */
  #durableStore(clock: SimulatedClock): DurableStore | undefined {
    if (!this.settings.mixesEngines || this.id % 2 !== 0) return undefined;
    const fileSystem = this.drive.mount(clock);
    const { tally } = this.#around;
    const mint = (): number => this.#mint();
    const { id: nodeId } = this;
    return durableStoreOf({ disk: this.faults.engines, fileSystem, clock, nodeId, tally, mint });
  }

  #serve(
    clock: SimulatedClock,
    storage: Storage,
    durable: DurableStore | undefined,
    image: ImageFile | undefined,
  ): Process {
    this.#enter(storage.identity.clusterId);
    const { ledger, network, longSteps } = this.#around;
    const { timing, flow, snapshots, sessionLimits, history, founding } = this.settings;
    this.durable.recovered(storage);
    this.#watch.configurations.recovered(storage.restored);
    this.faults.served(storage.isRecovering);
    const openStore = durable?.openStore ?? openMemoryStore;
    const { builtPerStep = FIXED_LIMITS.builtPerStep } = this.settings;
    const machine = new WatchedMachine(
      this.id,
      new KvStateMachine({
        sessionLimits,
        commandLimits: { ...FIXED_LIMITS, builtPerStep },
        featureLevelMax: this.featureLevelMax,
        history,
        openStore,
      }),
      { ledger, longSteps },
      clock,
      (entries) => this.#watch.applied(entries),
    );
    machine.restoring(storage.restored.snapshot?.index ?? 0);
    const watched = this.#watchStorage(storage, machine, clock);
    const opened: { port?: Port } = {};
    const parts: ReplicaParts = {
      initialConfiguration: this.#initialConfiguration,
      absentFounders: [],
      listenMs: founding === undefined ? 0 : LISTEN_MS,
      recalled: this.#recall,
      doubted: this.#doubted,
      place: `${this.id}`,
      wallClock: () => Math.floor(WALL_CLOCK_MS + this.#wallMsOf(clock)),
      processIncarnation: this.#mint(),
      timing,
      flow,
      snapshots,
      clock,
      random: this.#random,
      storage: watched,
      machine,
      checkpointer: durable?.checkpointerOf(machine),
      images: imagesOf(image, machine, this.#around.tally),
      onProgress: clock.onProgress,
      featureLevelMax: this.featureLevelMax,
      promotesLearners: this.settings.promotesLearners,
      openTransport: (events, member) => {
        const { incarnation } = storage.identity;
        const sink = () => storage.receiveSnapshot();
        const port = this.#port(clock, incarnation, events, member, sink);
        opened.port = port;
        return new SimulatedTransport(network, port, timing.heartbeatMs);
      },
      log: this.#log,
      onDiverged: (divergence) => this.#beginAgain(clock, divergence),
      onCalledBack: (call) => this.#calledBack(clock, call),
    };
    const { replica } = assembleReplica(parts, this.#kvParts(machine, clock));
    watchOutcomes(replica, { machine, clock, timing, around: this.#around });
    const { port } = opened;
    if (port === undefined) throw new Violation("a replica opens its transport");
    // The node becomes reachable only now, because the transport asks the replica which callers to
    // accept.
    network.open(port);
    this.#watch.started(replica.raft);
    return { incarnation: this.#starts, clock, machine, storage: watched, replica, port };
  }

  #kvParts({ watched: store }: WatchedMachine, clock: SimulatedClock): KvParts {
    const { stateBytesMax = Number.POSITIVE_INFINITY, long } = this.settings;
    const around = this.#around;
    return {
      store,
      stateBytesMax,
      scripts: scriptPartsOf(clock),
      wrapCalls: (newHost) => new ScriptRunner({ nodeId: this.id, clock, around, newHost }),
      newLongRules: longRulesOf(long),
    };
  }

  #watchStorage(storage: Storage, machine: WatchedMachine, clock: SimulatedClock): Storage {
    const { ledger, trace } = this.#around;
    return new WatchedStorage(storage, {
      nodeId: this.id,
      clock,
      log: this.durable,
      ledger,
      onAppending: (entries) => this.#watch.appending(entries),
      onDurable: () => trace.mix(2, this.id, this.durable.lastIndex, this.durable.term),
      onReadBack: () => this.#around.tally.count("entries read back"),
      onSaved: (index) => this.#watch.snapshot("saved", index),
      onInstalling: (metadata) => {
        machine.restoring(metadata.index);
        this.#watch.configurations.installed(metadata);
      },
      onAdopting: (index) => machine.restoring(index),
      onInstalled: (index) => this.#watch.snapshot("installed", index),
    });
  }

  /** Discards a state that the majority outvoted, as production does (server/node/modes.ts). */
  #beginAgain(clock: SimulatedClock, { index, term }: Divergence): void {
    const process = this.#process;
    promised(
      "state-mismatch",
      process !== undefined && this.faults.isOutvoted,
      () => `node ${this.id} is outvoted: its state differs at ${index}`,
    );
    this.#around.tally.count("wrong state given up");
    this.#around.trace.note(`node ${this.id} gives up its state`);
    this.faults.gaveUpState(process);
    this.#process = undefined;
    this.#around.network.closePort(process.port);
    this.#onEnd(this, process);
    this.durable.rebuilding({ kind: "recovering", received: undefined });
    setAside(this.#storageOptions(clock), term);
    this.#open(clock);
  }

  /** A second cluster with the same settings has a history of its own. */
  #enter(clusterId: string): void {
    if (clusterId === this.#clusterId) return;
    this.#clusterId = clusterId;
    speakFor(clusterId);
    const { sessionLimits, initialConfiguration } = this.settings;
    const ledger = new Ledger(sessionLimits);
    const membership = new MembershipLedger(initialConfiguration);
    const isHome = clusterId === CLUSTER_ID;
    this.#around = isHome ? this.#home : { ...this.#home, ledger, membership };
    this.durable = new DurableLog(this.id);
    const settings = { ...this.settings, initialConfiguration: this.#initialConfiguration };
    this.#watch = new NodeWatch(this.id, settings, this.#around, this.durable, () => this.#raft);
  }

  /**
   * Called when the members know this node by another disk. Does the same as
   * server/node/called-back.ts.
   */
  #calledBack(clock: SimulatedClock, call: CalledBack): void {
    const process = this.#process;
    const isSecond = process !== undefined && this.settings.founding !== undefined;
    promised("lost-write", isSecond, () => `node ${this.id} lost no disk, and is called back`);
    this.#around.tally.count(`a second cluster ends: ${call.kind}`);
    this.#process = undefined;
    this.#around.network.closePort(process.port);
    this.#onEnd(this, process);
    const options = this.#storageOptions(clock);
    if (call.kind === "recalled") recallDirectory(options, call.recall);
    else {
      this.#doubted = call.claim;
      vacateUnused(options, process.storage.identity);
    }
    this.#open(clock);
  }

  #port(
    clock: SimulatedClock,
    incarnation: number,
    events: TransportEvents<KvResult>,
    member: MembershipView,
    receiveSnapshot: () => SnapshotSink,
  ): Port {
    const onSend = (envelope: Envelope): void => this.#watch.sending(envelope);
    const nobody = { links: new Set<number>(), members: new Map<number, string>() };
    const refusedBy = new Set<number>();
    const { id, peerAddress: address, featureLevelMax: featureLevel } = this;
    const own = { id, address, incarnation, clusterId: this.#clusterId, secret: this.secret };
    const port = { ...own, clock, events, member, receiveSnapshot, onSend };
    return { ...port, ...nobody, featureLevel, refusedBy, isOpen: true };
  }

  #guard(start: number, clock: SimulatedClock, run: () => void): void {
    // A process that is starting serves no clients yet, so its steps may take long.
    const isServing = this.#process !== undefined;
    speakFor(this.#clusterId);
    try {
      run();
      // A step ends its work by the clock, so a frozen clock lets it go on to its limit of bytes.
      const isTimed = isServing && !clock.isFrozen;
      if (isTimed && clock.workMs > STEP_MS_MAX) this.#failLongStep(clock.workMs);
    } catch (error) {
      if (!(error instanceof Error) || !this.#endsByItself(start, clock, error)) throw error;
    }
  }

  #failLongStep(workMs: number): never {
    const what = `node ${this.id} worked for ${workMs.toFixed(1)} ms without letting go`;
    throw new Violation(what, "long-step");
  }

  /** Returns whether this error is a valid reason for the process to end. */
  #endsByItself(start: number, clock: SimulatedClock, error: Error): boolean {
    const { tally, trace } = this.#around;
    const end = ownEndOf(error, {
      nodeId: this.id,
      drive: this.drive,
      faults: this.faults,
      isStarting: this.#process === undefined,
      isAlone: this.#watch.configurations.isAlone,
    });
    if (end === undefined) return false;
    trace.note(`node ${this.id} ends by itself: ${error.message}`);
    tally.count(end.cause);
    this.#end(clock, end.keeps);
    if (end.damaged !== undefined) this.faults.undoDamage(end.damaged);
    this.#restartLater(start);
    return true;
  }

  #restartLater(start: number): void {
    this.#around.scheduler.after(SUPERVISOR_MS, () => {
      if (this.#starts === start) this.start();
    });
  }

  #end(clock: SimulatedClock, keeps: CrashKeeps): void {
    this.#doubted = undefined;
    const { network, tally, trace } = this.#around;
    const process = this.#process;
    const repair = this.#repair;
    this.#process = undefined;
    this.#repair = undefined;
    clock.end();
    this.#longWorkEndsMs = clock.longWorkEndsMs;
    if (hasSpareSegment(this.drive)) tally.count("ended with spare segments");
    const loss = this.drive.crash(keeps);
    if (keeps !== "everything") this.faults.engines.cutPower();
    tally.count(keeps === "everything" ? "process ended" : "power lost");
    trace.note(`node ${this.id} ends, disk keeps ${keeps}`);
    if (loss.files > 0) tally.count(keeps === "nothing" ? "unflushed writes lost" : "write torn");
    if (loss.names > 0) tally.count("unflushed names lost");
    if (repair !== undefined) network.closePort(repair.port);
    if (process === undefined) return;
    this.faults.ended(process);
    network.closePort(process.port);
    this.#onEnd(this, process);
  }

  /**
   * Returns a new name each time, also if the node found nothing worth keeping and founds again.
   */
  #nameFounding(founding: number): string {
    this.#foundings += 1;
    return `f${String(founding * FOUNDINGS_MAX + this.#foundings).padStart(12, "0")}`;
  }

  #mint(): number {
    return 1 + this.#random.below(2 ** 31);
  }
}

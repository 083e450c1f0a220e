/**
 * Three production replicas in virtual time whose state machines can be made to fail. A failed one
 * recovers as a server does: it sets its state aside, and starts again without data.
 */
import { type Entry, type Member, type OnResult, SeededRandom } from "../../../raft/index.ts";
import { RESP_LIMITS, type RespLimits } from "../../../server/api/resp/limits.ts";
import type { ScriptHost } from "../../../server/api/resp/scripts/script-host.ts";
import type { MachineOptions } from "../../../server/kv/5-machine/kv-state-machine.ts";
import {
  type Clocks,
  encodePut,
  FEATURE_LEVEL_MAX,
  type KvResult,
  KvStateMachine,
} from "../../../server/kv/index.ts";
import { assembleReplica, type ReplicaParts } from "../../../server/node/assemble-replica.ts";
import type { StepDown } from "../../../server/platform/step-downs.ts";
import type { Divergence } from "../../../server/replica/health/state-guard.ts";
import type { CallRunner, Checkpointer } from "../../../server/replica/index.ts";
import type { ReadOutcome, WriteOutcome } from "../../../server/replica/outcome.ts";
import type { Replica } from "../../../server/replica/replica.ts";
import {
  openStorage,
  type Storage,
  type StorageOptions,
  setAside,
} from "../../../storage/index.ts";
import { Drive } from "../simulation/environment/drive.ts";
import { Scheduler } from "../simulation/environment/scheduler.ts";
import { SimulatedClock } from "../simulation/environment/simulated-clock.ts";
import { type Port, SimulatedNetwork } from "../simulation/environment/simulated-network.ts";
import { SimulatedTransport } from "../simulation/environment/simulated-transport.ts";
import { Wire } from "../simulation/environment/wire.ts";
import { scriptPartsOf } from "../simulation/node/script-runner.ts";
import { Tally } from "../simulation/tally.ts";

const DIRECTORY = "/data";
const HEARTBEAT_MS = 30;
const WALL_CLOCK_MS = 1_700_000_000_000;

/**
 * A state machine that executes another command than the one in the log when a test asks for it.
 */
class FallibleMachine extends KvStateMachine {
  /** The command to execute instead of the next one. */
  mistake: Uint8Array | undefined;
  /** Lets virtual time pass for a long entry. */
  onLongWork: () => void = () => {};

  override apply(entries: readonly Entry[], answer: OnResult<KvResult>): void {
    for (const entry of entries) {
      const { mistake } = this;
      if (this.isLong(entry)) this.onLongWork();
      if (entry.type !== "command" || mistake === undefined) {
        super.apply([entry], answer);
      } else {
        this.mistake = undefined;
        super.apply([{ ...entry, data: mistake }], answer);
      }
    }
  }

  override applyShort(entries: readonly Entry[], answer: OnResult<KvResult>): number {
    if (this.mistake === undefined) return super.applyShort(entries, answer);
    this.apply(entries, answer);
    return entries.length;
  }
}

export interface OwnSettings {
  readonly timing?: Partial<ReplicaParts["timing"]>;
  readonly snapshots?: Partial<ReplicaParts["snapshots"]>;
}

export class GuardedNode {
  readonly id: number;
  readonly divergences: Divergence[] = [];
  /** The log lines about errors and changes of role. */
  readonly lines: string[] = [];
  /** Why each leadership of this node has ended. */
  readonly stepDowns: StepDown[] = [];
  wallClockErrorMs = 0;
  /** While this is set, the lock is in doubt, and each check waits here for its answer. */
  lockChecks: (() => void)[] | undefined;
  readonly #lock: ReplicaParts["lock"] = {
    isCertain: () => this.lockChecks === undefined,
    confirm: (done) => (this.lockChecks ? this.lockChecks.push(() => done(true)) : done(true)),
  };
  machine = new FallibleMachine();
  replica: Replica<KvResult>;
  #storage: Storage | undefined;
  readonly #cluster: GuardedCluster;
  readonly drive: Drive;
  readonly #founders: readonly Member[];
  #clock: SimulatedClock | undefined;
  readonly #random: SeededRandom;

  /** `founders` are the members in the node's settings. There are none if it waits to be added. */
  constructor(
    id: number,
    cluster: GuardedCluster,
    random: SeededRandom,
    founders: readonly Member[],
  ) {
    this.id = id;
    this.#founders = founders;
    this.#cluster = cluster;
    this.#random = random;
    this.drive = new Drive(cluster.scheduler, random, 1);
    this.replica = this.#start();
  }

  get wallMs(): number {
    return this.#cluster.wallMs + this.wallClockErrorMs;
  }

  /** The clock of the current process. */
  get clock(): SimulatedClock {
    if (this.#clock === undefined) throw new Error("a node starts when it is made");
    return this.#clock;
  }

  get storage(): Storage {
    if (this.#storage === undefined) throw new Error("a node starts when it is made");
    return this.#storage;
  }

  get clocks(): Clocks {
    const clusterTime = (): number => this.replica.clusterTime;
    return {
      get clusterTime() {
        return clusterTime();
      },
      wallTimeMs: WALL_CLOCK_MS,
    };
  }

  /** Makes the next command have another effect on this node than on the others. */
  corruptState(): void {
    this.machine.mistake = encodePut({
      key: "mistake",
      value: Buffer.from(`of node ${this.id}`),
      type: "text",
    });
  }

  /** Saves a copy of the disk for `startFromCopy`. */
  keepCopy(): void {
    this.drive.keepCopy();
  }

  /** Stops the node and starts it with the copy of its disk. */
  startFromCopy(): void {
    this.replica.close(0, () => {
      this.#clock?.end();
      this.drive.undoDamage();
      this.replica = this.#start();
    });
  }

  /** The files that the node keeps to show what happened. */
  get evidence(): readonly string[] {
    const names = [...this.drive.directory(DIRECTORY).names.keys()];
    return names.filter((name) => name.startsWith("diverged-"));
  }

  read(consistency: "linearizable" | "stale"): ReadOutcome | undefined {
    const outcomes: ReadOutcome[] = [];
    this.replica.read({ consistency, minRevision: 0, forward: true }, (outcome) => {
      outcomes.push(outcome);
    });
    this.#cluster.scheduler.runFor(1_500);
    return outcomes[0];
  }

  #start(): Replica<KvResult> {
    const { scheduler, network } = this.#cluster;
    const clock = new SimulatedClock(scheduler, { rate: 1, originMs: 0, guard: (run) => run() });
    this.#clock = clock;
    const options: StorageOptions = {
      directory: DIRECTORY,
      fileSystem: this.drive.mount(clock),
      clock,
      clusterId: "guarded",
      nodeId: this.id,
      mintIncarnation: () => 100 + this.id,
      segmentBytes: [this.#cluster.logSizes.segmentBytes],
      onFailure: (error) => {
        throw error;
      },
    };
    const storage = openStorage(options);
    this.#storage = storage;
    this.machine = new FallibleMachine(this.#cluster.machineOptions);
    this.machine.onLongWork = () => clock.workLong(this.#cluster.longWorkMs);
    const ports: Port[] = [];
    const parts: ReplicaParts = {
      initialConfiguration: { members: this.#founders },
      absentFounders: [],
      place: `${this.id}`,
      wallClock: () => this.wallMs,
      processIncarnation: this.#random.below(2 ** 31),
      timing: {
        tickMs: 10,
        heartbeatMs: HEARTBEAT_MS,
        electionTimeoutMs: 200,
        requestTimeoutMs: 1_000,
        leaseDriftBound: undefined,
        ...this.#cluster.ownSettings.timing,
      },
      snapshots: {
        everyEntries: this.#cluster.logSizes.snapshotEntries,
        everyBytes: 1e9,
        smallSegmentsMax: 32,
        retainedEntries: 5,
        heldBytesMax: 1e9,
        memoryBytesMax: 0,
        ...this.#cluster.ownSettings.snapshots,
      },
      clock,
      random: this.#random,
      storage,
      machine: this.machine,
      checkpointer: this.#cluster.checkpointerFor(this),
      lock: this.#lock,
      onProgress: clock.onProgress,
      cpuMs: () => clock.now() * this.#cluster.cpuShare,
      featureLevelMax: this.#cluster.featureLevel,
      openTransport: (events, member) => {
        const port: Port = {
          id: this.id,
          address: addressOf(this.id),
          incarnation: storage.identity.incarnation,
          featureLevel: this.#cluster.featureLevel,
          clock,
          events,
          member,
          receiveSnapshot: () => storage.receiveSnapshot(),
          onSend: () => {},
          isOpen: true,
          links: new Set(),
          members: new Map(),
          refusedBy: new Set(),
        };
        ports.push(port);
        return new SimulatedTransport(network, port, HEARTBEAT_MS);
      },
      log: {
        info: (_fields, message) => this.#note(message),
        warn: () => {},
        error: (_fields, message) => this.#note(message),
      },
      onStepDown: (reason) => this.stepDowns.push(reason),
      onCalledBack: ({ kind }) => {
        throw new Error(`nobody loses a disk here: ${kind}`);
      },
      onDiverged: (divergence) => {
        this.divergences.push(divergence);
        clock.end();
        if (divergence.isKept === true) return;
        setAside(options, divergence.term);
        this.replica = this.#start();
      },
    };
    const { replica } = assembleReplica(parts, {
      store: this.machine,
      stateBytesMax: this.#cluster.stateBytesMax,
      scripts: {
        ...scriptPartsOf(clock),
        limits: this.#cluster.respLimits,
        log: (text) => this.#note(text),
      },
      wrapCalls: (newHost) => this.#timed(newHost(), clock),
    });
    for (const port of ports) network.open(port);
    return replica;
  }

  /** Lets virtual time pass while Lua is loaded, and for a long script. */
  #timed(host: ScriptHost, clock: SimulatedClock): CallRunner<KvResult> {
    const loading = (): void => {
      if (host.load !== undefined) clock.workLong(this.#cluster.luaLoadMs);
      host.load?.();
    };
    return {
      get load() {
        return host.load && loading;
      },
      isCall: (command) => host.isCall(command),
      executionOf: (reply, result) => host.executionOf(reply, result),
      run: (calls, isAlone, isLong) => {
        loading();
        const run = host.run(calls, isAlone, isLong);
        if (isLong === true) clock.workLong(this.#cluster.longWorkMs);
        return run;
      },
    };
  }

  /** Ends the process as kill -9 does: its connections are reset. */
  kill(): void {
    this.clock.end();
    const port = this.#cluster.network.port(this.id);
    if (port !== undefined) this.#cluster.network.closePort(port);
  }

  /** Starts the node after `kill`. */
  restart(): void {
    this.drive.crash("everything");
    this.replica = this.#start();
  }

  #note(message: string): void {
    this.lines.push(message);
    this.#cluster.lines.push(`${this.id}: ${message}`);
  }
}

export class GuardedCluster {
  readonly scheduler = new Scheduler();
  /** How long each long entry and each long script holds its node. */
  longWorkMs = 0;
  readonly network: SimulatedNetwork;
  luaLoadMs = 0;
  /** The part of the time for which the machine runs a node. */
  cpuShare = 1;
  /** The level that the cluster reaches. */
  readonly featureLevel: number;
  readonly machineOptions: MachineOptions;
  readonly respLimits: RespLimits;
  readonly members: readonly Member[];
  readonly nodes: readonly GuardedNode[];
  readonly #random: SeededRandom;
  /** The log lines of all nodes, in order of time. */
  readonly lines: string[] = [];
  #written = 0;

  constructor(
    seed: number,
    size = 3,
    featureLevel = FEATURE_LEVEL_MAX,
    machineOptions: MachineOptions = {},
    respLimits: RespLimits = RESP_LIMITS,
  ) {
    this.respLimits = respLimits;
    this.machineOptions = machineOptions;
    this.featureLevel = featureLevel;
    const random = new SeededRandom(seed);
    this.#random = random;
    this.network = new SimulatedNetwork(this.scheduler, random, new Tally(), new Wire());
    const ids = Array.from({ length: size }, (_, at) => at + 1);
    this.members = ids.map((id) => memberOf(id, "voter"));
    this.nodes = ids.map((id) => new GuardedNode(id, this, random, this.members));
    this.until("a leader is elected", () => this.#leaders().length === 1);
    this.write(3);
  }

  get wallMs(): number {
    return WALL_CLOCK_MS + Math.floor(this.scheduler.nowMs);
  }

  get stateBytesMax(): number {
    return Number.POSITIVE_INFINITY;
  }

  /** Small, so that short tests have snapshots and several segments. */
  get logSizes(): { readonly snapshotEntries: number; readonly segmentBytes: number } {
    return { snapshotEntries: 40, segmentBytes: 64 * 1024 };
  }

  get ownSettings(): OwnSettings {
    return {};
  }

  /** Without a checkpointer, a node takes no checkpoints. */
  checkpointerFor(_node: GuardedNode): Checkpointer | undefined {
    return undefined;
  }

  get leader(): GuardedNode {
    const [leader] = this.#leaders();
    if (leader === undefined) throw new Error("nobody leads");
    return leader;
  }

  get followers(): readonly GuardedNode[] {
    const { leader } = this;
    return this.nodes.filter((node) => node !== leader);
  }

  /** Adds a node that has all data but no vote. */
  addObserver(): GuardedNode {
    const node = new GuardedNode(this.nodes.length + 1, this, this.#random, []);
    const member = memberOf(node.id, "observer");
    let mustAsk = true;
    // A new leader may refuse a change, so the request is repeated, as the command line does.
    this.until("the observer is a member", () => {
      const { replica } = this.leader;
      if (mustAsk) {
        mustAsk = false;
        replica.changeMembership({ kind: "add-learner", member }, ({ kind }) => {
          mustAsk = kind === "refused";
        });
      }
      return replica.members.some(({ id }) => id === node.id);
    });
    const { machine } = this.leader;
    this.until("the observer has all", () => node.machine.hash.value === machine.hash.value);
    return node;
  }

  node(id: number): GuardedNode {
    const node = this.nodes.find((candidate) => candidate.id === id);
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }

  /** Makes one write after another. */
  write(count: number, through?: GuardedNode): readonly WriteOutcome[] {
    const outcomes: WriteOutcome[] = [];
    for (let n = 0; n < count; n += 1) {
      this.#submit(through ?? this.leader, outcomes);
      this.until("a write is answered", () => outcomes.length > n);
    }
    return outcomes;
  }

  /** Sends all writes at once. */
  burst(count: number): void {
    const outcomes: WriteOutcome[] = [];
    for (let n = 0; n < count; n += 1) this.#submit(this.leader, outcomes);
    this.until("all writes are answered", () => outcomes.length === count);
  }

  #submit({ replica }: GuardedNode, outcomes: WriteOutcome[]): void {
    this.#written += 1;
    const value = Buffer.from(`value ${this.#written}`);
    const command = encodePut({ key: `key ${this.#written % 50}`, value, type: "text" });
    replica.submit({ command, forward: true }, (outcome) => outcomes.push(outcome));
  }

  until(what: string, isSo: () => boolean): void {
    const untilMs = this.scheduler.nowMs + 30_000;
    this.scheduler.runWhile(() => !isSo() && this.scheduler.nowMs < untilMs);
    if (!isSo()) throw new Error(`not in 30 s: ${what}\n${this.lines.join("\n")}`);
  }

  run(durationMs: number): void {
    this.scheduler.runFor(durationMs);
  }

  areEqual(): boolean {
    const [first, ...others] = this.nodes;
    return others.every(
      ({ machine, replica }) =>
        machine.hash.value === first?.machine.hash.value &&
        replica.raft.appliedIndex === first.replica.raft.appliedIndex,
    );
  }

  #leaders(): readonly GuardedNode[] {
    const leading = this.nodes.filter(({ replica }) => replica.raft.role === "leader");
    const newest = Math.max(...leading.map(({ replica }) => replica.raft.term));
    return leading.filter(({ replica }) => replica.raft.term === newest);
  }
}

function addressOf(id: number): string {
  return `127.0.0.1:${9000 + id}`;
}

function memberOf(id: number, role: Member["role"]): Member {
  const peerAddress = addressOf(id);
  return { id, incarnation: 0, role, peerAddress, clientAddress: `127.0.0.1:${8000 + id}` };
}

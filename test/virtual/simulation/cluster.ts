/**
 * A cluster of simulated nodes in the same virtual time, with the connections of its clients. It
 * holds the state of the simulation. faults.ts decides what fails, and the clients decide what is
 * requested.
 */
import type { Configuration } from "../../../raft/index.ts";
import type { ReadOutcome, ReadRequest, WriteOutcome } from "../../../server/replica/outcome.ts";
import { AppendHistory } from "../../judges/appends/append-history.ts";
import { HistoryRecorder } from "../../judges/linearizability/index.ts";
import { GroupHistory } from "../../judges/queues/group-history.ts";
import { QueueHistory } from "../../judges/queues/queue-history.ts";
import { Believers } from "./checks/believers.ts";
import { EarlyExpiry } from "./checks/early-expiry.ts";
import { Ledger } from "./checks/ledger.ts";
import { MembershipLedger } from "./checks/membership-ledger.ts";
import { isLeaderNoticing, isUncountedOutage } from "./checks/outages.ts";
import { require } from "./checks/violation.ts";
import { between, fork } from "./environment/chance.ts";
import { LongSteps } from "./environment/long-steps.ts";
import { Scheduler } from "./environment/scheduler.ts";
import { SimulatedNetwork } from "./environment/simulated-network.ts";
import { Wire } from "./environment/wire.ts";
import { SimulatedNode } from "./node/node.ts";
import type { NodeSettings, NodeSurroundings, Process } from "./node/node-parts.ts";
import type { Shape } from "./shape.ts";
import { Tally } from "./tally.ts";
import { Trace } from "./trace.ts";

const OBSERVE_MS = 40;
export const CLIENT_LATENCY_MS_MAX = 2;

export class Cluster {
  readonly seed: number;
  readonly shape: Shape;
  readonly scheduler = new Scheduler();
  readonly tally = new Tally();
  readonly trace: Trace;
  readonly earlyExpiry = new EarlyExpiry(this.scheduler);
  readonly ledger: Ledger;
  readonly network: SimulatedNetwork;
  readonly longSteps: LongSteps;
  /** The requests and answers of the clients, for the checker. */
  readonly history = new HistoryRecorder(() => this.scheduler.nowMs);
  /** The results of appends to lists. */
  readonly appends = new AppendHistory(() => this.scheduler.nowMs);
  readonly queues = new QueueHistory();
  readonly groups = new GroupHistory();
  readonly believers = new Believers(this.scheduler);
  readonly membership: MembershipLedger;
  /** Whether every command carries the token of its client (token-office.ts). */
  usesTokens = false;
  /** Whether the membership has begun to change. */
  hasChanged = false;
  /** The ids of members whose removal was requested, which are never added again. */
  readonly condemned = new Set<number>();
  /** The number of membership changes that were requested and have no outcome yet. */
  openChanges = 0;
  /** The machines that are only removed to be added again. */
  readonly returning = new Set<SimulatedNode>();
  readonly #nodes: SimulatedNode[];
  #newestId: number;
  #wiped = 0;
  #returned = 0;
  readonly #random;
  /**
   * By process, the requests without an answer. The functions are called if it ends before it
   * answers.
   */
  readonly #owed = new Map<Process, Set<() => void>>();

  constructor(seed: number, shape: Shape, keepsLines: boolean) {
    this.seed = seed;
    this.shape = shape;
    this.trace = new Trace(keepsLines);
    this.trace.nowMs = () => this.scheduler.nowMs;
    this.ledger = new Ledger(shape.sessionLimits, this.earlyExpiry, shape.builtPerStep);
    this.#random = fork(seed, "cluster");
    this.longSteps = new LongSteps(shape.long?.workMs ?? 0, fork(seed, "long steps"), this.tally);
    const wire = shape.usesWire ? new Wire() : undefined;
    this.network = new SimulatedNetwork(this.scheduler, fork(seed, "network"), this.tally, wire);
    this.network.pieceMs = shape.pieceMs;
    const ids = Array.from({ length: shape.nodes }, (_, at) => at + 1);
    const settings = settingsOf(shape, ids);
    this.membership = new MembershipLedger(settings.initialConfiguration);
    this.#newestId = shape.nodes;
    this.#nodes = ids.map((id) => this.#node(id, settings));
    for (const node of this.nodes) {
      this.scheduler.after(between(this.#random, 0, 50), () => node.start());
    }
    this.#observe();
  }

  /** The machines that run or will be started again. */
  get nodes(): readonly SimulatedNode[] {
    return this.#nodes;
  }

  /**
   * The nodes that clients use, which excludes removed machines and those that are not members yet.
   */
  get endpoints(): readonly SimulatedNode[] {
    if (!this.hasChanged) return this.#nodes;
    const members = this.#nodes.filter(({ id }) => this.membership.isMember(id));
    return members.length === 0 ? this.#nodes : members;
  }

  /** The members in the leader's latest configuration, or all machines if there is no leader. */
  get members(): readonly SimulatedNode[] {
    const configuration = this.leader?.process?.replica.raft.configuration;
    if (configuration === undefined) return this.#nodes;
    return this.#nodes.filter(({ id }) => configuration.members.some((member) => member.id === id));
  }

  /** Whether the configuration of every machine has exactly these machines as its voters. */
  get isAtRest(): boolean {
    return this.#nodes.every(({ process }) => {
      const members = process?.replica.raft.configuration.members ?? [];
      const voters = members.filter(({ role }) => role === "voter");
      return (
        members.length === this.#nodes.length &&
        voters.length === members.length &&
        members.every(({ id }) => this.membership.isMember(id))
      );
    });
  }

  /**
   * Starts a new machine with an empty disk and a new id. It knows no members and waits to be
   * added.
   */
  join(): SimulatedNode {
    this.#newestId += 1;
    const node = this.#node(this.#newestId, settingsOf(this.shape, []));
    this.#nodes.push(node);
    this.hasChanged = true;
    this.trace.note(`node ${node.id} is new`);
    node.start();
    return node;
  }

  /** Starts a machine with an empty disk under the id of a removed member. */
  comeBack(id: number): SimulatedNode {
    this.membership.forget(id);
    this.#returned += 1;
    const node = this.#node(id, settingsOf(this.shape, []), `returned ${this.#returned}`);
    this.#nodes.push(node);
    this.hasChanged = true;
    this.trace.note(`node ${id} is new again`);
    node.start();
    return node;
  }

  /** Replaces this machine by another one with the same id and an empty disk. */
  wipe(node: SimulatedNode): SimulatedNode {
    const at = this.#nodes.indexOf(node);
    require(at >= 0, () => `node ${node.id} is gone`);
    node.retire();
    this.#wiped += 1;
    const empty = this.#node(node.id, node.settings, `wiped ${this.#wiped}`);
    empty.peerAddress = node.peerAddress;
    empty.faults.wipeDisk();
    this.#nodes[at] = empty;
    this.trace.note(`node ${node.id} has an empty disk`);
    return empty;
  }

  /** Replaces the machine, too, but its old command line tells the new one to found the cluster. */
  foundAgain(node: SimulatedNode, hasSecret: boolean): SimulatedNode {
    const at = this.#nodes.indexOf(node);
    require(at >= 0, () => `node ${node.id} is gone`);
    node.retire();
    this.#wiped += 1;
    const settings = { ...settingsOf(this.shape, [node.id]), founding: this.#wiped };
    const empty = this.#node(node.id, settings, `founder ${this.#wiped}`);
    empty.peerAddress = node.peerAddress;
    empty.faults.wipeDisk();
    if (!hasSecret) empty.secret = `made by node ${node.id}`;
    this.#nodes[at] = empty;
    this.trace.note(`node ${node.id} has an empty disk, and its old command`);
    return empty;
  }

  retire(node: SimulatedNode): void {
    require(this.membership.isRemoved(node.id), () => `node ${node.id} is still a member`);
    const at = this.#nodes.indexOf(node);
    if (at < 0) return;
    node.retire();
    this.#nodes.splice(at, 1);
  }

  get leader(): SimulatedNode | undefined {
    const leaders = this.nodes.filter((node) => node.isLeader);
    return leaders.sort((a, b) => termOf(b) - termOf(a))[0];
  }

  /** The number of requests without an answer. */
  get owed(): number {
    let count = 0;
    for (const requests of this.#owed.values()) count += requests.size;
    return count;
  }

  /**
   * Sends a command to a node. `done` is called once, when the node answers or its process ends.
   */
  submit(
    node: SimulatedNode,
    command: Uint8Array,
    forward: boolean,
    done: (outcome: WriteOutcome) => void,
  ): void {
    const gone = (wasSent: boolean) =>
      done(
        wasSent
          ? { kind: "unknown", reason: "link-lost" }
          : { kind: "not-applied", reason: "starting", leader: undefined },
      );
    this.call(node, gone, (process, settle) => {
      process.replica.submit({ command, forward }, (outcome) => {
        settle();
        this.trace.mix(4, node.id, outcome.kind.length, 0);
        done(outcome);
      });
    });
  }

  /**
   * Sends a read request to a node. If it is granted, the caller must read before `done` returns.
   */
  read(
    node: SimulatedNode,
    request: ReadRequest,
    done: (outcome: ReadOutcome, process: Process | undefined) => void,
  ): void {
    const gone = () => done({ kind: "refused", reason: "starting", leader: undefined }, undefined);
    this.call(node, gone, (process, settle) => {
      process.replica.read(request, (outcome) => {
        settle();
        this.trace.mix(5, node.id, process.machine.appliedIndex, outcome.kind.length);
        done(outcome, process);
      });
    });
  }

  /**
   * Delivers a request to a node. `run` is called inside the node's process, and must call `settle`
   * when it answers. `gone` is called if there is no process, or if it ends before it answers.
   */
  call(
    node: SimulatedNode,
    gone: (wasSent: boolean) => void,
    run: (process: Process, settle: () => void) => void,
  ): void {
    this.scheduler.after(between(this.#random, 0.05, CLIENT_LATENCY_MS_MAX), () => {
      const { process } = node;
      if (process === undefined) {
        gone(false);
        return;
      }
      let isSettled = false;
      const settle = (): void => {
        require(!isSettled, () => `node ${node.id} answers a request twice`);
        isSettled = true;
        this.#owed.get(process)?.delete(lose);
      };
      const lose = (): void => {
        settle();
        gone(true);
      };
      const owed = this.#owed.get(process) ?? new Set();
      this.#owed.set(process, owed.add(lose));
      process.clock.deliver(() => {
        // A node that gives up its state keeps its event loop, but has lost the waiting requests.
        if (node.process === process) run(process, settle);
      });
    });
  }

  #node(id: number, settings: NodeSettings, name = `node ${id}`): SimulatedNode {
    const { scheduler, network, ledger, membership, longSteps, trace, tally } = this;
    const around: NodeSurroundings = {
      scheduler,
      network,
      ledger,
      membership,
      longSteps,
      trace,
      tally,
    };
    return new SimulatedNode(id, settings, around, fork(this.seed, name), (_node, process) => {
      for (const lose of this.#owed.get(process) ?? []) this.scheduler.after(0, lose);
      this.#owed.delete(process);
    });
  }

  #observe(): void {
    this.scheduler.after(OBSERVE_MS, () => {
      for (const node of this.nodes) node.observe();
      this.earlyExpiry.observe(isUncountedOutage(this), isLeaderNoticing(this));
      this.#observe();
    });
  }
}

/** Returns the address of a node for clients. */
export function clientAddressOf(id: number): string {
  return `node${id}:2`;
}

function termOf(node: SimulatedNode): number {
  return node.process?.replica.raft.term ?? 0;
}

function settingsOf(shape: Shape, ids: readonly number[]): NodeSettings {
  const initialConfiguration: Configuration = {
    members: ids.map((id) => ({
      id,
      incarnation: 0,
      role: "voter",
      peerAddress: `node${id}:1`,
      clientAddress: clientAddressOf(id),
    })),
  };
  const { timing, flow, snapshots, sessionLimits, history, storage, diskMsMax } = shape;
  const { mixesEngines, promotesLearners, long, stateBytesMax, hasImages = false } = shape;
  const limits = { flow, sessionLimits, history, diskMsMax, mixesEngines, promotesLearners };
  const { hasAmpleDisk = false, builtPerStep } = shape;
  const sizes = { snapshots, storage, long, stateBytesMax, hasAmpleDisk, builtPerStep };
  return { initialConfiguration, timing, hasImages, ...sizes, ...limits };
}

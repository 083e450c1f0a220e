/**
 * The first members of a cluster, which a test can start, cut off, wipe and kill. They are
 * production replicas on simulated disks, clocks and links.
 */
import assert from "node:assert/strict";
import { Ledger } from "../simulation/checks/ledger.ts";
import { MembershipLedger } from "../simulation/checks/membership-ledger.ts";
import { fork } from "../simulation/environment/chance.ts";
import { LongSteps } from "../simulation/environment/long-steps.ts";
import { Scheduler } from "../simulation/environment/scheduler.ts";
import { SimulatedNetwork } from "../simulation/environment/simulated-network.ts";
import { SimulatedNode } from "../simulation/node/node.ts";
import type { NodeSettings, NodeSurroundings } from "../simulation/node/node-parts.ts";
import { drawShape } from "../simulation/shape.ts";
import { Tally } from "../simulation/tally.ts";
import { Trace } from "../simulation/trace.ts";

const IDS = [1, 2, 3];
const PATIENCE_MS = 10_000;

export class Founders {
  readonly scheduler = new Scheduler();
  readonly trace = new Trace(true);
  readonly #seed: number;
  readonly #settings: NodeSettings;
  readonly #around: NodeSurroundings;
  readonly #nodes = new Map<number, SimulatedNode>();
  #machines = 0;

  constructor(seed: number) {
    this.#seed = seed;
    this.trace.nowMs = () => this.scheduler.nowMs;
    const { timing, snapshots, sessionLimits, history, storage } = drawShape(1);
    const members = IDS.map((id) => ({
      id,
      incarnation: 0,
      role: "voter" as const,
      peerAddress: `node${id}:1`,
      clientAddress: `node${id}:2`,
    }));
    const initialConfiguration = { members };
    const plain = { mixesEngines: false, promotesLearners: false };
    const limits = { flow: undefined, sessionLimits, history, diskMsMax: 1, ...plain };
    this.#settings = { initialConfiguration, timing, snapshots, storage, ...limits };
    const tally = new Tally();
    this.#around = {
      scheduler: this.scheduler,
      network: new SimulatedNetwork(this.scheduler, fork(seed, "network"), tally, undefined),
      ledger: new Ledger(sessionLimits),
      membership: new MembershipLedger(initialConfiguration),
      longSteps: new LongSteps(0, fork(seed, "long steps"), tally),
      trace: this.trace,
      tally,
    };
    for (const id of IDS) this.#nodes.set(id, this.#machine(id));
  }

  node(id: number): SimulatedNode {
    const node = this.#nodes.get(id);
    assert.ok(node !== undefined);
    return node;
  }

  get leader(): SimulatedNode | undefined {
    const leaders = [...this.#nodes.values()].filter(({ isLeader }) => isLeader);
    const termOf = (node: SimulatedNode) => node.process?.replica.raft.term ?? 0;
    return leaders.toSorted((one, other) => termOf(other) - termOf(one))[0];
  }

  /** Replaces a machine by another one with the same id and an empty disk. */
  wipe(id: number): void {
    this.node(id).crash("everything");
    this.#nodes.set(id, this.#machine(id));
  }

  cutOff(id: number): void {
    const { network } = this.#around;
    for (const other of IDS) {
      network.cut(id, other);
      network.cut(other, id);
    }
  }

  mend(id: number): void {
    const { network } = this.#around;
    for (const other of IDS) {
      network.mend(id, other);
      network.mend(other, id);
    }
  }

  until(isDone: () => boolean, patienceMs = PATIENCE_MS): void {
    const endMs = this.scheduler.nowMs + patienceMs;
    while (!isDone() && this.scheduler.nowMs < endMs) this.scheduler.runFor(1);
    assert.ok(isDone(), this.trace.lines.slice(-20).join("\n"));
  }

  #machine(id: number): SimulatedNode {
    this.#machines += 1;
    const random = fork(this.#seed, `machine ${this.#machines}`);
    return new SimulatedNode(id, this.#settings, this.#around, random, () => {});
  }
}

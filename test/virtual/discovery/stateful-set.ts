/**
 * Simulated pods with their volumes and DNS names, a client that keeps writing, and the actions of
 * Kubernetes and of an operator. The invariants are checked whenever time passes.
 */
import type { SeededRandom } from "../../../raft/index.ts";
import { encodePut } from "../../../server/kv/index.ts";
import { type FoundingOutcome, foundCluster } from "../../../server/replica/discovery/founding.ts";
import { VirtualNetwork } from "../network/virtual-network.ts";
import { require } from "../simulation/checks/violation.ts";
import { fork, pickAny } from "../simulation/environment/chance.ts";
import { Drive } from "../simulation/environment/drive.ts";
import { Scheduler } from "../simulation/environment/scheduler.ts";
import { SimulatedClock } from "../simulation/environment/simulated-clock.ts";
import { Trace } from "../simulation/trace.ts";
import { Invariants } from "./invariants.ts";
import { nameOf, Pod, type PodWorld, SERVICE, surveyorOn, type Volume } from "./pod.ts";

const STEP_MS = 10;
const WRITE_EVERY_MS = 200;
const PATIENCE_MS = 60_000;

export interface Job {
  outcome: FoundingOutcome | undefined;
  readonly interrupt: () => void;
}

export class StatefulSet implements PodWorld {
  readonly scheduler = new Scheduler();
  readonly network = new VirtualNetwork(this.scheduler);
  readonly trace = new Trace(true);
  readonly invariants = new Invariants();
  readonly random: SeededRandom;
  pods: readonly Pod[] = [];
  /** The addresses that the service's name has instead of those of all pods. */
  wrongService: readonly string[] | undefined;
  /** The address for the name of each pod. */
  readonly records = new Map<string, string>();
  readonly #acknowledged: string[] = [];
  #addresses = 0;
  #writes = 0;

  constructor(seed: number) {
    this.random = fork(seed, "pods");
    this.trace.nowMs = () => this.scheduler.nowMs;
    this.#write();
  }

  resolve(name: string): readonly string[] {
    if (name === SERVICE) return this.wrongService ?? this.pods.map(({ address }) => address);
    return [this.records.get(name) ?? name];
  }

  podAt(address: string): Pod | undefined {
    return this.pods.find((pod) => pod.address === address);
  }

  /** Starts a pod at a new address, with an empty volume unless one is given. */
  create(id: number, volume: Volume = this.#emptyVolume(id)): Pod {
    const pod = new Pod(this, volume, this.#newAddress());
    this.pods = [...this.pods, pod];
    this.records.set(nameOf(id), pod.address);
    return pod;
  }

  delete(pod: Pod): void {
    pod.delete();
    this.pods = this.pods.filter((each) => each !== pod);
  }

  wipe(pod: Pod): Pod {
    this.trace.note(`the volume at ${pod.address} is lost`);
    this.delete(pod);
    return this.create(pod.volume.id);
  }

  cutOff(pod: Pod): void {
    this.trace.note(`${pod.address} is cut off`);
    for (const { address } of this.pods.filter((each) => each !== pod)) {
      this.network.cut(pod.address, address);
      this.network.cut(address, pod.address);
    }
  }

  /** Runs `raft-kv found`. */
  found(nodes: number, waitMs = 5_000, names = [SERVICE]): Job {
    const clock = new SimulatedClock(this.scheduler, {
      rate: 1,
      originMs: 0,
      guard: (run) => run(),
    });
    const attempt = this.#newAddress();
    const surveyor = surveyorOn(this.network.host(attempt, clock), this, names);
    const job: Job = { outcome: undefined, interrupt: () => clock.end() };
    const waits = (reason: string): void => this.trace.note(`found waits: ${reason}`);
    clock.deliver(() =>
      foundCluster({ nodes, waitMs, attempt }, { surveyor, clock, waits }, (outcome) => {
        job.outcome = outcome;
      }),
    );
    return job;
  }

  /** Runs `raft-kv member remove` until it has an effect. */
  remove(id: number): void {
    const question = { wish: { kind: "remove", id }, isDryRun: false } as const;
    this.until(`member ${id} is removed`, () => {
      const asked = this.pods.find(({ says }) => says === "ready");
      asked?.run(({ replica }) => replica.askMembers(question, () => {}));
      this.runFor(500);
      return !this.invariants.members.some((member) => member.id === id);
    });
  }

  /** Whether the pods are exactly the voters, and all are ready. */
  get isSettled(): boolean {
    const { members } = this.invariants;
    const votes = ({ volume, says }: Pod): boolean =>
      says === "ready" &&
      members.some(
        ({ incarnation, role }) => role === "voter" && incarnation === volume.identity?.incarnation,
      );
    return members.length === this.pods.length && this.pods.every(votes);
  }

  /** Waits until the pods are the voters, and checks that each has all acknowledged writes. */
  settle(): void {
    this.until("the pods are the voters", () => this.isSettled);
    const keys = [...this.#acknowledged];
    this.runFor(1_000);
    for (const { serving, volume } of this.pods) {
      const lost = keys.find((key) => serving?.machine.reader.get(key) === undefined);
      require(lost === undefined, () => `node ${volume.id} lacks the acknowledged ${lost}`);
    }
  }

  runFor(durationMs: number): void {
    for (let passedMs = 0; passedMs < durationMs; passedMs += STEP_MS) {
      this.scheduler.runFor(STEP_MS);
      this.invariants.observe(this.pods);
    }
  }

  until(what: string, isDone: () => boolean): void {
    const endsMs = this.scheduler.nowMs + PATIENCE_MS;
    while (!isDone()) {
      const told = () => this.pods.map(({ volume, says }) => `\n  ${volume.id}: ${says}`).join("");
      require(this.scheduler.nowMs < endsMs, () => `this never happened: ${what}${told()}`);
      this.runFor(STEP_MS);
    }
  }

  #write(): void {
    this.scheduler.after(WRITE_EVERY_MS, () => this.#write());
    this.#writes += 1;
    const key = `key${this.#writes}`;
    const command = encodePut({ key, value: Buffer.from(key), type: "text" });
    pickAny(this.random, this.pods)?.run(({ replica }) => {
      replica.submit({ command, forward: true }, ({ kind }) => {
        if (kind === "applied") this.#acknowledged.push(key);
      });
    });
  }

  #emptyVolume(id: number): Volume {
    return { id, drive: new Drive(this.scheduler, this.random, 2) };
  }

  #newAddress(): string {
    this.#addresses += 1;
    return `10.0.0.${this.#addresses}:9001`;
  }
}

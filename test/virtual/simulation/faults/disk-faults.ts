/**
 * Damages the disk and the state of one machine, and knows whether the machine may still lack data
 * that it acknowledged. damage-faults.ts decides when that happens.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { TwinDisk } from "../../../../server/kv/1-store/engines/testing/twin-files.ts";
import { require } from "../checks/violation.ts";
import type { Drive } from "../environment/drive.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { Process } from "../node/node-parts.ts";
import type { Trace } from "../trace.ts";
import { IntactFiles } from "./intact-files.ts";

export class DiskFaults {
  readonly engines = new TwinDisk();
  readonly intact = new IntactFiles();
  readonly #node: SimulatedNode;
  readonly #random: SeededRandom;
  readonly #trace: Trace;
  /** Whether the disk or the state was damaged, and no process since then had complete data. */
  #mayLackData = false;
  /** Whether an empty disk replaced the original one. */
  #isWiped = false;
  /** Whether the engine's file was damaged, and no process has ended because of that. */
  #hasRottenEngine = false;
  /** The start in which a wrong state was discarded, which each process does only once. */
  #gaveUpIn = 0;
  #wasEverDamaged = false;
  /** Whether the disk was damaged, and no process has found all of its files intact since. */
  #mayHideDamage = false;
  #ignoresSavedState = false;

  constructor(node: SimulatedNode, random: SeededRandom, trace: Trace) {
    this.#node = node;
    this.#random = random;
    this.#trace = trace;
  }

  /** Whether the machine may lack data that it acknowledged. */
  get mayLackData(): boolean {
    const { process } = this.#node;
    if (process !== undefined && this.#isWhole(process)) this.#mayLackData = false;
    return this.#mayLackData;
  }

  /**
   * Whether the machine does not know that it lacks data, because its disk was wiped or its state
   * is wrong.
   */
  get isDeceived(): boolean {
    return this.mayLackData && this.isOutvoted;
  }

  /** Whether the majority may rightly find that this machine's state differs from theirs. */
  get isOutvoted(): boolean {
    return this.#isWiped || this.#node.running?.machine.isCorrupt === true;
  }

  #isWhole({ storage, machine }: Process): boolean {
    if (storage.isRecovering || machine.isCorrupt) return false;
    if (!this.#isWiped) return true;
    // A leader has sent it everything that was committed when the disk was wiped.
    return storage.mayVote && this.#node.durable.lastIndex >= machine.appliedIndex;
  }

  /** Marks this machine as one that has an empty disk and the id of an earlier machine. */
  wipeDisk(): void {
    this.#isWiped = true;
    this.#mayLackData = true;
  }

  /**
   * Makes the state differ from the log, as faulty memory could. Returns whether that was possible.
   */
  corruptState(): boolean {
    const { id, running } = this.#node;
    if (running === undefined || this.#gaveUpIn === running.incarnation) return false;
    this.#trace.note(`node ${id} has a wrong state`);
    running.machine.corrupt();
    this.#mayLackData = true;
    return true;
  }

  /** Damages the disk while no process runs. Returns whether anything was damaged. */
  damage(harm: (drive: Drive) => string | undefined): boolean {
    this.#requireRest();
    const what = harm(this.#node.drive);
    if (what === undefined) return false;
    this.#mayLackData = true;
    this.#wasEverDamaged = true;
    this.#mayHideDamage = true;
    this.#ignoresSavedState = false;
    this.#node.durable.damaged();
    this.#trace.note(`node ${this.#node.id} damaged: ${what}`);
    return true;
  }

  /** Flips a bit in the engine's data while no process runs. Returns whether there was any. */
  rotEngine(): boolean {
    this.#requireRest();
    if (!this.engines.rot((limit) => this.#random.below(limit))) return false;
    this.#hasRottenEngine = true;
    this.#trace.note(`node ${this.#node.id} has a rotten engine`);
    return true;
  }

  #requireRest(): void {
    const { id, running } = this.#node;
    require(running === undefined, () => `node ${id} runs on the disk`);
  }

  /** Notes that a process serves with the data of this disk. */
  served(isRecovering: boolean): void {
    if (!isRecovering && !this.#isWiped) this.#mayLackData = false;
  }

  get wasEverDamaged(): boolean {
    return this.#wasEverDamaged;
  }

  /** If a process calls the files of a damaged disk intact, the next start reads them all. */
  ended({ storage }: Process): void {
    if (!this.#mayHideDamage || storage.integrity !== "intact") return;
    this.#mayHideDamage = false;
    this.ignoreSavedState();
  }

  /** The next start ignores image and checkpoint, as after an upgrade, and must find no damage. */
  ignoreSavedState(): void {
    this.#ignoresSavedState = true;
  }

  /** Returns whether this start must ignore image and checkpoint. */
  takeIgnoresSavedState(): boolean {
    const ignores = this.#ignoresSavedState;
    this.#ignoresSavedState = false;
    return ignores;
  }

  /** From now on the disk itself records that its data is incomplete. */
  gaveUpState({ incarnation }: Process): void {
    this.#gaveUpIn = incarnation;
    this.#isWiped = false;
  }

  /**
   * Returns whether the engine is a valid reason for a process to end, which it is once per damage.
   */
  takeRottenEngine(): boolean {
    const hadRotten = this.#hasRottenEngine;
    this.#hasRottenEngine = false;
    return hadRotten;
  }

  /** Whether a fault explains the damage that a start finds at this path. */
  hasDamaged(path: string): boolean {
    return this.#mayLackData || this.intact.explains(path, this.#node.drive);
  }

  /** Restores the disk as it was before the last damage, or a file with older damage. */
  undoDamage(path: string): void {
    const { drive } = this.#node;
    if (!this.#mayLackData) {
      this.intact.restore(path, drive);
      return;
    }
    drive.undoDamage();
    this.intact.forgetLast();
    this.#mayLackData = false;
  }
}

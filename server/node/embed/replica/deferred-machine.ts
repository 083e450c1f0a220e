/**
 * Leaves the program's machine untouched until the start of its member has succeeded, so that the
 * program can try again with the same machine. Undoing the changes would need the initial state,
 * and a machine may be unable to save one before its first command.
 */
import { isDeepStrictEqual } from "node:util";
import {
  hasNoReturn,
  isThenable,
  requireFunction,
} from "../../../../clients/encoding/any-value.ts";
import { exactJson } from "./exact-json.ts";
import type { Applied, Machine } from "./machine.ts";

export class DeferredMachine implements Machine<unknown, unknown> {
  readonly #machine: Machine<unknown, unknown>;
  #isPaused = true;
  /** The state of the snapshot that the start has read. */
  #unloaded: { readonly state: never } | undefined;

  constructor(machine: Machine<unknown, unknown>) {
    for (const name of ["apply", "save", "load"] as const)
      requireFunction(`the ${name} of a machine`, machine[name]);
    this.#machine = machine;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Throws if the machine saves no JSON or cannot load the snapshot, and then stays paused. */
  resume(): void {
    const state = this.#saved((saved) => saved);
    exactJson("the result of save", { state });
    // A machine without a state may save and load nothing.
    if (state === undefined && hasNoReturn(this.#machine.save) && this.#machine.load.length > 0)
      throw new TypeError("save returns nothing, so a snapshot would lose the state; return it");
    if (this.#unloaded !== undefined) this.#replaceState(this.#unloaded.state);
    this.#unloaded = undefined;
    this.#isPaused = false;
  }

  /** Refuses a `load` that returns the state, or a promise, in place of replacing the state. */
  #replaceState(state: never): void {
    const saved = JSON.stringify(state);
    const before = this.#saved(JSON.stringify);
    const result: unknown = this.#machine.load(state);
    if (saved === before || !(isThenable(result) || isDeepStrictEqual(result, state))) return;
    if (before !== undefined && this.#saved(JSON.stringify) === before)
      throw new TypeError("load has not replaced the state; assign it there, before any await");
  }

  #saved(convert: (state: unknown) => unknown): unknown {
    try {
      return convert(this.#machine.save());
    } catch {
      // The machine has no state yet, or one that `load` is to replace. Snapshots check theirs.
      return undefined;
    }
  }

  apply(command: unknown, applied: Applied): unknown {
    return this.#machine.apply(command, applied);
  }

  save(): unknown {
    return this.#unloaded === undefined ? this.#machine.save() : this.#unloaded.state;
  }

  load(state: never): void {
    if (this.#isPaused) this.#unloaded = { state };
    else this.#replaceState(state);
  }
}

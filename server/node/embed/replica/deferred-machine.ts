/**
 * Leaves the program's machine untouched until the start of its member has succeeded, so that the
 * program can try again with the same machine. Undoing the changes would need the initial state,
 * and a machine may be unable to save one before its first command.
 */
import { types } from "node:util";
import {
  hasNoReturn,
  isThenable,
  refuseGenerator,
  requireFunction,
} from "../../../../clients/encoding/any-value.ts";
import { exactJson } from "./exact-json.ts";
import type { Applied, Machine } from "./machine.ts";

const LIST_DEPTH_MAX = 6;

export class DeferredMachine implements Machine<unknown, unknown> {
  readonly #machine: Machine<unknown, unknown>;
  #isPaused = true;
  /** The state of the snapshot that the start has read. */
  #unloaded: { readonly state: never } | undefined;

  constructor(machine: Machine<unknown, unknown>) {
    for (const name of ["apply", "save", "load"] as const)
      requireFunction(`the ${name} of a machine`, machine[name]);
    // The first call of `load` may be weeks away.
    if (types.isAsyncFunction(machine.load)) refuseAsynchronous();
    this.#machine = machine;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Throws if the machine saves no JSON or cannot load the snapshot, and then stays paused. */
  resume(): void {
    const state = this.#initialState();
    exactJson("the result of save", { state });
    // A machine without a state may save and load nothing.
    if (state === undefined && hasNoReturn(this.#machine.save) && this.#machine.load.length > 0)
      throw new TypeError("save returns nothing, so a snapshot would lose the state; return it");
    if (this.#unloaded !== undefined) this.#replaceState(this.#unloaded.state);
    this.#unloaded = undefined;
    this.#isPaused = false;
  }

  #replaceState(state: never): void {
    const result: unknown = this.#machine.load(state);
    refuseGenerator("the result of load", result);
    if ([result].flat(LIST_DEPTH_MAX).some(isThenable)) refuseAsynchronous();
  }

  #initialState(): unknown {
    try {
      return this.#machine.save();
    } catch {
      // The machine has no state yet. Each snapshot checks the later ones.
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

function refuseAsynchronous(): never {
  throw new TypeError("load is asynchronous; replace the state without async, and return nothing");
}

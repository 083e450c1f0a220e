/**
 * Leaves the program's machine untouched until the start of its member has succeeded, so that the
 * program can try again with the same machine. Undoing the changes would need the initial state,
 * and a machine may be unable to save one before its first command.
 */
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

  /**
   * Refuses a `load` that returns the state, or a promise, in place of replacing the state. One
   * that returns nothing may have discarded the snapshot on purpose.
   */
  #replaceState(state: never): void {
    const saved = JSON.stringify(state);
    const before = this.#saved(JSON.stringify);
    const result: unknown = this.#machine.load(state);
    if (result === undefined || before === undefined || before === saved) return;
    if (this.#saved(JSON.stringify) !== before) return;
    const kept = valuesIn(this.#machine.save());
    // A number that is not the state itself may be the result of `push`.
    if (typeof result !== "object" && result !== state) return;
    const given = isThenable(result) ? state : result;
    if ([...valuesIn(given)].every((part) => typeof part === "object" || kept.has(part))) return;
    throw new TypeError("load has not replaced the state; assign it at once, and return nothing");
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

/** Returns a value, and the values within it at any depth. */
function valuesIn(value: unknown): ReadonlySet<unknown> {
  const values = new Set([value]);
  for (const part of values) {
    if (typeof part !== "object" || part === null) continue;
    const isListed = part instanceof Map || part instanceof Set;
    for (const inner of isListed ? part : Object.values(part)) values.add(inner);
  }
  return values;
}

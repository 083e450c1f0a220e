/**
 * Chooses the pops of a pipeline, and the pushes between them, that go to the log as one run.
 *
 * No command may take effect behind a pop that has to wait. So each later step has the condition
 * that the pop's key still exists. A step has all conditions of the steps before it, and a step
 * whose conditions fail changes nothing, so every step behind it fails, too.
 *
 * That holds in any state. This node's state only shows which commands are worth sending.
 */

import type { ByteString, CollectionKind, KvReader, Operation, Step } from "../../../kv/index.ts";
import { KIB } from "../../../platform/limits.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { type Action, type Bytes, stringOf, type Take, type Write } from "../action.ts";
import { RESP_LIMITS } from "../limits.ts";
import type { Waiting } from "./waiting.ts";

/** Each pop may have to be given back by a command of its own. */
const COMMANDS_MAX = 256;
/** Each step repeats the conditions, so their keys must be few and short. */
const CONDITIONS_MAX = 8;
const KEY_BYTES_MAX = KIB;
/** The log remembers all elements of a run, but of a lone pop only up to this size. */
const POP_BYTES_MAX = 16 * KIB;

export interface PlannedPop {
  readonly action: Take;
  readonly step: Step<Bytes>;
  readonly key: ByteString;
  /** As in giving-back.ts. */
  readonly expiresAt: number;
  /** The pop neither blocks nor has another key to try, so an empty result is its final reply. */
  readonly mayFindNothing: boolean;
}

export type Planned = PlannedPop | { readonly action: Write; readonly step: Step<Bytes> };

export type CommandAt = (
  position: number,
) => { readonly action: Action; readonly bytes: number } | undefined;

/** What a key will probably hold after the steps so far. */
interface Expected {
  of: CollectionKind | "string" | undefined;
  length: number;
  readonly elementBytes: number;
  expiresAt: number;
}

/** Returns nothing unless a pop can share its run. Looks no further than a pop that will block. */
export function planTakeRun(
  commandAt: CommandAt,
  reader: KvReader,
  waiting: Pick<Waiting, "hasWaiters">,
): readonly Planned[] {
  const plan = new Plan(reader, waiting);
  const run: Planned[] = [];
  let bytes = 0;
  while (run.length < COMMANDS_MAX && plan.mayGoOn) {
    const next = commandAt(run.length);
    bytes += next?.bytes ?? 0;
    const planned = next && bytes <= RESP_LIMITS.runBytesMax ? plan.add(next.action) : undefined;
    if (planned === undefined) break;
    run.push(planned);
  }
  return run.length > 1 && run.some(({ action }) => action.kind === "take") ? run : [];
}

class Plan {
  readonly #reader: KvReader;
  readonly #waiting: Pick<Waiting, "hasWaiters">;
  readonly #expected = new TextMap<Expected>();
  #compares: readonly { kind: "exists"; key: ByteString; operand: boolean }[] = [];

  constructor(reader: KvReader, waiting: Pick<Waiting, "hasWaiters">) {
    this.#reader = reader;
    this.#waiting = waiting;
  }

  /** Whether the conditions of another step would probably hold. */
  get mayGoOn(): boolean {
    if (this.#compares.length > CONDITIONS_MAX) return false;
    return this.#compares.every(({ key, operand }) => this.#exists(key) === operand);
  }

  /** Returns undefined for a command that must not join the run. */
  add(action: Action): Planned | undefined {
    if (action.kind === "take") return this.#addPop(action);
    if (action.kind !== "write" || action.step.kind !== "operation") return undefined;
    const { operation } = action.step;
    if (operation.kind === "push") {
      const key = stringOf(operation.key);
      const isAdded = !operation.onlyExisting || this.#exists(key);
      if (isAdded) this.#change(key, "list", operation.values.length);
    } else if (operation.kind === "set-elements" && operation.of === "sorted-set") {
      this.#change(stringOf(operation.key), operation.of, operation.elements.length);
    } else return undefined;
    return { action, step: this.#stepOf(operation) };
  }

  #addPop(action: Take): PlannedPop | undefined {
    const { keys, of, count, waitMs } = action;
    const at = keys.findIndex((one) => this.#exists(one));
    const key = keys[at];
    if (key === undefined || at > CONDITIONS_MAX) return undefined;
    if (keys.some(({ length }) => length > KEY_BYTES_MAX)) return undefined;
    const found = this.#expect(key);
    const taken = Math.min(count, found.length);
    if (found.of !== of || taken * found.elementBytes > POP_BYTES_MAX) return undefined;
    // Clients that are already blocked have priority, which only an unbatched pop enforces.
    if (this.#waiting.hasWaiters(key, of)) return undefined;
    for (const earlier of keys.slice(0, at)) this.#require(earlier, false);
    const operation = action.operation(key);
    const step = this.#stepOf(operation);
    const { expiresAt } = found;
    this.#change(key, of, -taken);
    if (operation.kind === "move-item") this.#change(stringOf(operation.to), of, taken);
    const mayFindNothing = waitMs === undefined && at === keys.length - 1;
    if (!mayFindNothing) this.#require(key, true);
    return { action, step, key, expiresAt, mayFindNothing };
  }

  #stepOf(operation: Operation<Bytes>): Step<Bytes> {
    const transaction = { compares: this.#compares, whenMet: [operation], otherwise: [] };
    return { kind: "transaction", transaction };
  }

  #require(key: ByteString, operand: boolean): void {
    if (this.#compares.some((one) => one.key === key && one.operand === operand)) return;
    this.#compares = [...this.#compares, { kind: "exists", key, operand }];
  }

  #exists(key: ByteString): boolean {
    return this.#expect(key).of !== undefined;
  }

  #change(key: ByteString, of: CollectionKind, elements: number): void {
    const found = this.#expect(key);
    if ((found.of ?? of) !== of) return;
    found.length += elements;
    found.of = found.length > 0 ? of : undefined;
    if (found.length === 0) found.expiresAt = 0;
  }

  #expect(key: ByteString): Expected {
    const known = this.#expected.get(key);
    if (known !== undefined) return known;
    const record = this.#reader.withCollections.get(key, "length");
    const { kind = "string", length = 0, bytes = 0 } = record?.collection ?? {};
    const found: Expected = {
      of: record && kind,
      length,
      elementBytes: bytes / Math.max(1, length),
      expiresAt: record?.expiresAt ?? 0,
    };
    this.#expected.set(key, found);
    return found;
  }
}

/**
 * Writes one collection of an import, completely or not at all. If it needs several calls, they go
 * to a temporary key, which the last call moves to its place. If the import is killed, the
 * temporary key expires.
 *
 * A hash whose first fields all expire could end between two calls. So it has a placeholder among
 * its fields until the last call.
 */
import type { ElementChange, ElementsChanged } from "../calls/elements.ts";
import { hasDeadline } from "../contract/element-deadline.ts";
import { LIMITS } from "../contract.ts";
import { toJsonBytes } from "../encoding/json-bytes.ts";
import { type Key, keyBytes } from "../encoding/key.ts";
import { KvClientError, RefusedError } from "../errors.ts";
import type {
  AnyCondition,
  CallOptions,
  ChangeOptions,
  ConditionFailed,
  DeleteOptions,
  GuardedOptions,
} from "../options.ts";
import type { CollectionPiece } from "./piece.ts";
import { badPlace, type ImportedPiece, NO_SUCH_REVISION } from "./record.ts";
import { both } from "./text.ts";

export interface CollectionPorts {
  random(): number;
  changeElements(
    key: Key,
    change: ElementChange,
    options: ChangeOptions & AnyCondition,
  ): Promise<ElementsChanged | ConditionFailed>;
  delete(key: Key, options: CallOptions & DeleteOptions): Promise<unknown>;
}

/** One call is short, so that other clients do not wait long. */
const CALL_ITEMS = 500;
const CALL_CHARACTERS = 256 * 1024;
const TEMPORARY_TTL_MS = 60 * 60 * 1000;
/** A stream without entries is made by adding one and removing it. */
const EMPTY_STREAM: ElementChange = {
  type: "stream",
  add: [{ id: "0-1", fields: [["", ""]] }],
  maxLength: 0,
};
const ABOUT_DATA: ReadonlySet<string> = new Set([
  "BAD_REQUEST",
  "BODY_TOO_LARGE",
  "WRITE_TOO_LARGE",
  "NOT_FOUND",
]);

export class CollectionWriter {
  readonly #ports: CollectionPorts;
  readonly #mayExist: boolean;
  readonly #options: GuardedOptions;
  #temporary: Key | undefined;
  #placeholder: string | undefined;

  constructor(ports: CollectionPorts, mayExist: boolean, options: GuardedOptions) {
    this.#ports = ports;
    this.#mayExist = mayExist;
    this.#options = options;
  }

  /** Takes the pieces in order. Returns false if the key exists and may not. */
  async write(piece: ImportedPiece): Promise<boolean> {
    try {
      return await this.#write(piece);
    } catch (error) {
      throw placed(error, piece);
    }
  }

  /** Deletes what was written of a collection that did not reach its place. */
  async discard(): Promise<void> {
    const temporary = this.#temporary;
    this.#temporary = undefined;
    try {
      if (temporary !== undefined) await this.#ports.delete(temporary, { collections: true });
    } catch (error) {
      // The import reports its first failure, and the key expires.
      if (!(error instanceof KvClientError)) throw error;
    }
  }

  async #write(piece: ImportedPiece): Promise<boolean> {
    const { key, type, ttlMs, more } = piece;
    const isFirst = this.#temporary === undefined;
    const changes = [
      ...(isFirst && type === "stream" && piece.elements.length === 0 ? [EMPTY_STREAM] : []),
      ...changesOf(piece),
    ];
    const [only] = changes;
    if (isFirst && more !== true && only !== undefined && changes.length === 1 && !only.grouped) {
      const isWritten = await this.#change(key, only, { ttlMs, ifAbsent: true });
      if (isWritten || !this.#mayExist) return isWritten;
    }
    if (isFirst && only?.add?.every(hasDeadline)) {
      this.#placeholder = randomEnding(this.#ports.random());
      await this.#build(piece, { type, add: [{ name: this.#placeholder, value: "" }] });
    }
    for (const change of changes) await this.#build(piece, change);
    return more === true || (await this.#move(piece));
  }

  /** Changes the temporary key. */
  async #build({ key, place }: ImportedPiece, change: ElementChange): Promise<void> {
    const condition = this.#temporary === undefined ? {} : ({ ifExists: true } as const);
    this.#temporary ??= temporaryKey(key, this.#ports.random());
    if (!(await this.#change(this.#temporary, change, { ttlMs: TEMPORARY_TTL_MS, ...condition }))) {
      throw badPlace(place, "the first part of its collection was deleted during the import");
    }
  }

  async #move(piece: ImportedPiece): Promise<boolean> {
    const { key, type, ttlMs } = piece;
    const name = this.#placeholder;
    if (name !== undefined) await this.#build(piece, { type, remove: [{ name }] });
    const condition = this.#mayExist ? {} : ({ ifAbsent: true } as const);
    const move = { type, moveFrom: this.#temporary };
    try {
      const isMoved = await this.#change(key, move, { ttlMs, ...condition });
      if (isMoved) this.#temporary = undefined;
      return isMoved;
    } catch (error) {
      // All fields have expired, so nothing is left to move.
      const isAbsent = error instanceof RefusedError && error.code === "NOT_FOUND";
      if (isAbsent && name !== undefined) return true;
      throw error;
    }
  }

  async #change(
    key: Key,
    change: ElementChange,
    options: ChangeOptions & AnyCondition,
  ): Promise<boolean> {
    for (;;) {
      const answer = await this.#ports.changeElements(key, change, {
        ...this.#options,
        ...options,
      });
      // Each call sorts only some jobs into their groups.
      if (!answer.ok || change.grouped !== true || answer.changed === 0) return answer.ok;
    }
  }
}

/** Has a node check the calls for a piece, under a condition that never holds. */
export async function tryPiece(
  client: Pick<CollectionPorts, "changeElements">,
  piece: ImportedPiece,
  options: GuardedOptions,
): Promise<void> {
  const never = { ...options, ttlMs: piece.ttlMs, ifRevision: NO_SUCH_REVISION };
  const changes = changesOf(piece);
  try {
    for (const change of changes.length > 0 ? changes : [EMPTY_STREAM]) {
      await client.changeElements(piece.key, change, never);
    }
  } catch (error) {
    throw placed(error, piece);
  }
}

/** Adds the place in the file to a refusal of the piece's data. */
function placed(error: unknown, { place }: ImportedPiece): unknown {
  const isAboutData = error instanceof RefusedError && ABOUT_DATA.has(error.code);
  return isAboutData ? badPlace(place, error.message) : error;
}

function randomEnding(random: number): string {
  return `.importing-${random.toString(36).slice(2)}`;
}

/** It begins like the key, so that the same rights and quotas apply. */
function temporaryKey(key: Key, random: number): Key {
  const ending = keyBytes(randomEnding(random));
  return both(keyBytes(key).subarray(0, LIMITS.keyBytesMax - ending.length), ending);
}

function changesOf({
  type,
  elements,
  stream,
  groups = [],
  consumers = [],
  pending = [],
  origins = [],
  limits = [],
  grouped,
}: CollectionPiece): readonly ElementChange[] {
  return [
    ...divided<CollectionPiece["elements"][number]>(elements).map((add) => ({ type, add })),
    ...joined(
      stream === undefined ? [] : [{ type, stream }],
      divided(groups).map((some) => ({ type, groups: some })),
    ),
    ...joined(
      divided(consumers).map((some) => ({ type, consumers: some })),
      divided(pending).map((some) => ({ type, pending: some })),
    ),
    ...divided(origins).map((some) => ({ type, origins: some })),
    ...divided(limits).map((some) => ({ type, limits: some })),
    ...(grouped ? [{ type, grouped }] : []),
  ];
}

/** Makes one call of the two changes that meet, because the number of calls limits the speed. */
function joined(
  earlier: readonly ElementChange[],
  later: readonly ElementChange[],
): readonly ElementChange[] {
  const last = earlier.at(-1);
  const [first, ...rest] = later;
  if (last === undefined || first === undefined) return [...earlier, ...later];
  return [...earlier.slice(0, -1), { ...last, ...first }, ...rest];
}

function divided<Item extends object>(items: readonly Item[]): readonly (readonly Item[])[] {
  const calls: Item[][] = [];
  let characters = 0;
  for (const item of items) {
    const { length } = toJsonBytes(item);
    const last = calls.at(-1);
    const hasRoom =
      last !== undefined && last.length < CALL_ITEMS && characters + length <= CALL_CHARACTERS;
    if (hasRoom) last.push(item);
    else calls.push([item]);
    characters = length + (hasRoom ? characters : 0);
  }
  return calls;
}

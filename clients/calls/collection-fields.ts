/**
 * Keeps the stored fields that a schema does not know through an update, as when an older release
 * changes an item of a newer one.
 *
 * No standard lists the fields of a schema. So a field counts as unknown if the schema's output
 * lacks it, and if the old and the new value have the same output with it as without it. The second
 * test finds the fields that a transform reads under another name.
 */
import { isSame } from "../encoding/difference.ts";
import { InvalidArgumentError } from "../errors.ts";

export type Fields = Record<string, unknown>;
export type Path = readonly (string | number)[];

/** A stored field that `holder`, a part of the new value, lacks. */
interface Missing {
  readonly holder: Fields;
  readonly name: string;
  readonly value: unknown;
  /** The path of `holder` in the new value. */
  readonly path: Path;
}

export interface ItemUpdate {
  /** The old value before its schema has run. */
  readonly stored: unknown;
  /** The result of the update's function, before its schema has run. */
  readonly input: unknown;
  /** Returns a fresh copy of the new value, as it would be stored. */
  readonly next: () => unknown;
  /** Runs the schema. A string says why the schema refuses the value. */
  readonly parse: (value: unknown) => Promise<{ readonly value: unknown } | string>;
}

/** Returns the new value with the unknown fields, or undefined if there are none. */
export async function withUnknownFields(update: ItemUpdate): Promise<object | undefined> {
  const { stored, parse } = update;
  const next = update.next();
  // Most updates leave nothing out, and need no further run of the schema.
  if (missingIn(next, stored, undefined).next().done && hasAllNames(next, stored)) return undefined;
  const output: unknown = Object(await parse(stored)).value;
  const missing = [...missingIn(next, stored, output), ...missingInMoved(next, stored, output)];
  const tried = new Set<string>();
  const kept: Missing[] = [];
  for (const field of missing) {
    const { holder, name, path } = field;
    // Of the list items with the same fields, only one is tested.
    const names = path.filter((part) => typeof part === "string");
    const place = JSON.stringify([names, name, Object.keys(holder)]);
    if (tried.has(place)) continue;
    tried.add(place);
    if (!(await isIgnored(field, next, update))) continue;
    if (path.length > 0) refuseLoss(field);
    refuseIgnoredChange(field, update.input);
    // An older release would go on using a renamed field, which no longer changes.
    if (await isUnread(stored, [name], parse)) kept.push(field);
  }
  for (const field of kept) insert(field);
  return kept.length === 0 ? undefined : Object(next);
}

/**
 * Refuses a field that the function has added, and that the schema would strip. Unlike the argument
 * of a put, the result of a function gets no check for excess properties from TypeScript.
 */
export async function refuseStripped(
  { stored, input, next, parse }: ItemUpdate,
  parseInput: ItemUpdate["parse"],
): Promise<void> {
  const value = next();
  if (missingIn(value, input, undefined).next().done) return;
  // A field that the function was given may belong to another variant of a union.
  const given: unknown = stored === undefined ? undefined : Object(await parse(stored)).value;
  for (const { name, path } of missingIn(value, input, given)) {
    if (path.length === 0 && Object.hasOwn(Object(stored), name)) continue;
    if (!(await isUnread(input, [...path, name], parseInput))) continue;
    throw new InvalidArgumentError(
      `the update would not store the field ${[...path, name].join(".")}; add it to the schema, or leave it out`,
    );
  }
}

async function isUnread(value: unknown, path: Path, parse: ItemUpdate["parse"]): Promise<boolean> {
  const first = await parse(value);
  const rest = await parse(without(value, path));
  return typeof rest !== "string" && agrees(rest, first, await parse(value));
}

function without(value: unknown, [name, ...rest]: Path): unknown {
  if (Array.isArray(value))
    return value.map((item, at) => (at === name ? without(item, rest) : item));
  if (!isRecord(value) || name === undefined) return value;
  const { [name]: part, ...others } = value;
  return rest.length === 0 ? others : { ...others, [name]: without(part, rest) };
}

async function isIgnored(field: Missing, next: unknown, update: ItemUpdate): Promise<boolean> {
  const first = await update.parse(update.next());
  insert(field);
  const withField = await update.parse(next);
  if (typeof withField === "string") refuseLoss(field);
  const isUnchanged = agrees(withField, first, await update.parse(update.next()));
  Reflect.deleteProperty(field.holder, field.name);
  return isUnchanged;
}

/** Compares only where two runs of the schema agree, since a default may be random or the time. */
export function agrees(output: unknown, first: unknown, second: unknown): boolean {
  if (isSame(first, second)) return isSame(first, output);
  if (!isRecord(first) && !Array.isArray(first)) return true;
  return Object.keys({ ...Object(first), ...Object(output) }).every((name) =>
    agrees(Object(output)[name], Object(first)[name], Object(second)[name]),
  );
}

/** Descends only into what `next` still has: the fields of a removed object are removed with it. */
function* missingIn(
  next: unknown,
  stored: unknown,
  output: unknown,
  path: Path = [],
  above: readonly unknown[] = [],
): Generator<Missing, void, undefined> {
  // A serializer may return a cyclic value.
  if (typeof stored !== "object" || above.includes(stored)) return;
  const parents = [...above, stored];
  if (isRecord(stored) && isRecord(next)) {
    const known: Fields = isRecord(output) ? output : {};
    for (const [name, value] of Object.entries(stored)) {
      if (Object.hasOwn(next, name))
        yield* missingIn(next[name], value, known[name], [...path, name], parents);
      else if (value !== undefined && !Object.hasOwn(known, name))
        yield { holder: next, name, value, path };
    }
    return;
  }
  const items = itemsOf(next);
  const outputs = itemsOf(output);
  // Items have no identity, so each stored one may have moved to any place that is left.
  const some = items.find(isRecord) ?? items[0];
  for (const [at, item] of itemsOf(stored).entries()) {
    const successor = isRecord(item) && !isRecord(items[at]) ? some : (items[at] ?? some);
    yield* missingIn(successor, item, outputs[at], [...path, at], parents);
  }
}

/** An object may have moved to any place where `next` has one with all of its known fields. */
function* missingInMoved(
  next: unknown,
  stored: unknown,
  output: unknown,
): Generator<Missing, void, undefined> {
  const places = recordsWithin(next);
  const seen = new Set<string>();
  for (const field of missingIn(output, stored, output)) {
    const known = Object.keys(field.holder).filter((name) => field.holder[name] !== undefined);
    const shape = JSON.stringify([field.name, known]);
    if (field.path.length === 0 || seen.has(shape)) continue;
    seen.add(shape);
    for (const holder of places) {
      const has = (name: string): boolean => Object.hasOwn(holder, name);
      if (known.every(has) && !has(field.name)) yield { ...field, holder };
    }
  }
}

function hasAllNames(next: unknown, stored: unknown): boolean {
  const namesIn = (value: unknown): string[] => recordsWithin(value).flatMap(Object.keys);
  const names = new Set(namesIn(next));
  return namesIn(stored).every((name) => names.has(name));
}

/** Returns the objects at any depth below the top. */
function recordsWithin(value: unknown): readonly Fields[] {
  const parts = new Set([value]);
  for (const part of parts) {
    for (const inner of isRecord(part) ? Object.values(part) : itemsOf(part))
      if (typeof inner === "object") parts.add(inner);
  }
  return [...parts].slice(1).filter(isRecord);
}

function itemsOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  return value instanceof Map || value instanceof Set ? [...value.values()] : [];
}

export function isRecord(value: unknown): value is Fields {
  return Object.prototype.toString.call(value) === "[object Object]";
}

/** An assignment to `__proto__` would add no field. */
function insert({ holder, name, value }: Missing): void {
  const field = { value, enumerable: true, writable: true, configurable: true };
  Object.defineProperty(holder, name, field);
}

/** The schema would strip the new value of such a field, and the stored one would stay. */
function refuseIgnoredChange({ name, value }: Missing, input: unknown): void {
  if (!isRecord(input) || !Object.hasOwn(input, name)) return;
  if (isSame(value, input[name])) return;
  throw new InvalidArgumentError(
    `the update cannot change the stored field ${name}; add it to the schema, or drop it with put`,
  );
}

function refuseLoss({ path, name }: Missing): never {
  throw new InvalidArgumentError(
    `the update would lose the stored field ${[...path, name].join(".")}; add it to the schema, or drop it with put`,
  );
}

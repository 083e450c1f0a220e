/**
 * Lists the changes between two sets of declarations. Everything is a change, except a new export,
 * a new optional field, a new member of a class that only the package can create, and a new
 * optional parameter of a function that the package implements.
 *
 * This is stricter than assignability. A callback with a new argument still compiles, but a
 * function that was passed with an optional parameter of its own now gets a value for it. And a new
 * member of a union breaks an exhaustive `switch`.
 */
import type { Declarations, ObjectShape, Shape, ShapeId, Signature, Slot } from "./shapes.ts";

/** How deep the members of a union are read in order to pair them. */
const TRAITS_DEPTH = 3;

interface Place {
  /** The way from an export: `raft-kv KvClient.queue().work(handler)`. */
  readonly path: string;
  /** Whether the program provides the value, so that its functions are callbacks. */
  readonly isInput: boolean;
}

interface Pair extends Place {
  readonly before: ShapeId;
  readonly after: ShapeId;
}

/** Each change is named once, at its shortest path. */
export function changesBetween(before: Declarations, after: Declarations): readonly string[] {
  return new Comparison(before, after).run();
}

class Comparison {
  readonly #before: Declarations;
  readonly #after: Declarations;
  readonly #pairs: Pair[] = [];
  readonly #seen = new Set<string>();
  /** By the two shapes and the problem, which are the same for an input and an output. */
  readonly #changes = new Map<string, string>();
  #comparing = "";

  constructor(before: Declarations, after: Declarations) {
    this.#before = before;
    this.#after = after;
  }

  run(): readonly string[] {
    for (const { name, meaning, type, typeParameters } of this.#before.exports) {
      const now = this.#after.exports.find((e) => e.name === name && e.meaning === meaning);
      const shape = shapeAt(this.#before, type);
      // An exported function type is there to be implemented.
      const isInput = meaning === "type" && shape.kind === "object" && shape.calls.length > 0;
      const place = { path: name, isInput };
      this.#comparing = name;
      if (now === undefined) this.#report(place, `the ${meaning} is no longer exported`);
      else {
        this.#typeParameters(place, typeParameters, now.typeParameters);
        this.#follow(place, type, now.type);
      }
    }
    // The list grows meanwhile.
    for (const pair of this.#pairs) this.#compare(pair);
    return [...this.#changes.values()];
  }

  #report({ path }: Place, problem: string): void {
    const key = `${this.#comparing} ${problem}`;
    if (!this.#changes.has(key)) this.#changes.set(key, `${path}: ${problem}`);
  }

  #follow(place: Place, before: ShapeId, after: ShapeId): void {
    const key = `${before} ${after} ${place.isInput}`;
    // Many fields share a type such as `string`, and each of them may have changed.
    if (this.#seen.has(key) && this.#hasInside(before, after)) return;
    this.#seen.add(key);
    this.#pairs.push({ ...place, before, after });
  }

  #hasInside(before: ShapeId, after: ShapeId): boolean {
    const old = shapeAt(this.#before, before);
    return labelOf(old) === labelOf(shapeAt(this.#after, after));
  }

  #compare(pair: Pair): void {
    const old = shapeAt(this.#before, pair.before);
    const now = shapeAt(this.#after, pair.after);
    const isAlike = this.#hasInside(pair.before, pair.after);
    this.#comparing = isAlike ? `${pair.before} ${pair.after}` : pair.path;
    if (!isAlike) this.#report(pair, `${labelOf(old)} became ${labelOf(now)}`);
    else if (old.kind === "object" && now.kind === "object") this.#objects(pair, old, now);
    else if (old.kind === "term" && now.kind === "term") {
      if (old.parts.length !== now.parts.length) this.#report(pair, "other type arguments");
      for (const [before, after] of zip(old.parts, now.parts)) this.#follow(pair, before, after);
    } else if ("members" in old && "members" in now) this.#members(pair, old.members, now.members);
  }

  /** The order of members means nothing, so the most similar ones are paired first. */
  #members(place: Place, before: readonly ShapeId[], after: readonly ShapeId[]): void {
    const lost = new Map(before.map((id) => [id, traitsOf(this.#before, id, TRAITS_DEPTH)]));
    const added = new Map(after.map((id) => [id, traitsOf(this.#after, id, TRAITS_DEPTH)]));
    const candidates = [...lost].flatMap(([old, oldTraits]) =>
      [...added]
        .filter(([now]) => this.#hasInside(old, now))
        .map(([now, traits]) => ({ old, now, distance: distanceOf(oldTraits, traits) })),
    );
    for (const { old, now } of candidates.toSorted((a, b) => a.distance - b.distance)) {
      if (!lost.has(old) || !added.has(now)) continue;
      lost.delete(old);
      added.delete(now);
      this.#follow(place, old, now);
    }
    for (const id of lost.keys()) this.#report(place, `lost member ${sketchOf(this.#before, id)}`);
    for (const id of added.keys()) this.#report(place, `new member ${sketchOf(this.#after, id)}`);
  }

  #objects(place: Place, old: ObjectShape, now: ObjectShape): void {
    if (now.isSealed && !old.isSealed) this.#report(place, "new private member");
    for (const field of old.fields) {
      const same = now.fields.find(({ name }) => name === field.name);
      if (same === undefined) this.#report(place, `lost field ${field.name}`);
      else this.#slots({ ...place, path: `${place.path}.${field.name}` }, field, same);
    }
    for (const { name, isOptional } of now.fields) {
      if (isOptional || old.isSealed || old.fields.some((field) => field.name === name)) continue;
      this.#report(place, `new required field ${name}`);
    }
    for (const kind of ["calls", "constructors"] as const) {
      if (old[kind].length !== now[kind].length) this.#report(place, "other overloads");
      else for (const [a, b] of zip(old[kind], now[kind])) this.#signatures(place, a, b);
    }
  }

  #signatures(place: Place, old: Signature, now: Signature): void {
    const { path, isInput } = place;
    this.#typeParameters(place, old.typeParameters, now.typeParameters);
    for (const [a, b] of zip(old.parameters, now.parameters)) {
      this.#slots({ path: `${path}(${a.name})`, isInput: !isInput }, a, b);
    }
    for (const { name } of old.parameters.slice(now.parameters.length)) {
      this.#report(place, `lost parameter ${name}`);
    }
    for (const { name, isOptional } of now.parameters.slice(old.parameters.length)) {
      if (!isOptional) this.#report(place, `new parameter ${name}`);
      else if (isInput) this.#report(place, `new parameter ${name} of a callback`);
    }
    this.#follow({ path: `${path}()`, isInput }, old.result, now.result);
  }

  #typeParameters(place: Place, old: readonly Slot[], now: readonly Slot[]): void {
    const isAdded = now.slice(old.length).some(({ isOptional }) => !isOptional);
    if (isAdded || now.length < old.length) this.#report(place, "other type parameters");
    for (const [a, b] of zip(old, now)) {
      this.#slots({ ...place, path: `${place.path}<${a.name}>` }, a, b);
    }
  }

  #slots(place: Place, old: Slot, now: Slot): void {
    if (old.isOptional !== now.isOptional) {
      this.#report(place, `${old.name} became ${now.isOptional ? "optional" : "required"}`);
    } else if (old.modifier !== now.modifier) {
      this.#report(place, `${old.name} has the modifier "${now.modifier}", not "${old.modifier}"`);
    } else this.#follow(place, old.type, now.type);
  }
}

function shapeAt({ shapes }: Declarations, id: ShapeId): Shape {
  const shape = shapes[id];
  if (shape === undefined) throw new Error(`there is no shape ${id}`);
  return shape;
}

function labelOf(shape: Shape): string {
  return shape.kind === "term" ? shape.text : shape.kind;
}

/** A short text by which a reader finds a member of a union. */
function sketchOf(declarations: Declarations, id: ShapeId): string {
  const shape = shapeAt(declarations, id);
  if (shape.kind !== "object") return labelOf(shape);
  const fields = shape.fields.map(({ name, type }) => {
    const label = labelOf(shapeAt(declarations, type));
    return label.startsWith('"') ? `${name}: ${label}` : name;
  });
  return `{ ${fields.join(", ")} }`;
}

/** Lists the labels within a shape, each with its path. */
function traitsOf(declarations: Declarations, id: ShapeId, depth: number): ReadonlySet<string> {
  const shape = shapeAt(declarations, id);
  const traits = new Set([labelOf(shape)]);
  for (const [name, inner] of depth === 0 ? [] : insideOf(shape)) {
    for (const trait of traitsOf(declarations, inner, depth - 1)) traits.add(`${name}/${trait}`);
  }
  return traits;
}

function insideOf(shape: Shape): readonly (readonly [string | number, ShapeId])[] {
  if (shape.kind === "term") return [...shape.parts.entries()];
  if (shape.kind !== "object") return shape.members.map((member) => ["", member]);
  const called = shape.calls.flatMap(({ parameters, result }) => [
    result,
    ...parameters.map(({ type }) => type),
  ]);
  return [...shape.fields.map(({ name, type }) => [name, type] as const), ...called.entries()];
}

/** A lost trait weighs most, because compatible changes only add traits. */
function distanceOf(before: ReadonlySet<string>, after: ReadonlySet<string>): number {
  const lost = [...before].filter((trait) => !after.has(trait)).length;
  const added = after.size - (before.size - lost);
  return lost + added / (added + 1);
}

function zip<Item>(one: readonly Item[], other: readonly Item[]): readonly [Item, Item][] {
  return one.flatMap((item, index): [Item, Item][] => {
    const partner = other[index];
    return partner === undefined ? [] : [[item, partner]];
  });
}

/**
 * JSON writes an object once for each place that holds it, such as a list and a look-up by id. A
 * member that has loaded such copies would change only one of them, and so differ from the others.
 */

type Path = readonly string[];
type Holder = Record<string, unknown>;

/** A further place of an object, and its first place. */
export type Sharing = readonly [further: Path, first: Path];

interface Place {
  readonly parent: Place | undefined;
  readonly name: string;
}

export function sharingsIn(state: unknown): readonly Sharing[] {
  const places = new Map<unknown, Place | undefined>([[state, undefined]]);
  const sharings: Sharing[] = [];
  for (const [holder, parent] of places) {
    if (!isWrittenAsIs(holder)) continue;
    for (const [name, part] of Object.entries(holder)) {
      if (!isWrittenAsIs(part)) continue;
      if (places.has(part)) sharings.push([pathOf({ parent, name }), pathOf(places.get(part))]);
      else places.set(part, { parent, name });
    }
  }
  return sharings;
}

/** Replaces the copies in a parsed state. */
export function shareAgain(state: unknown, sharings: readonly Sharing[]): void {
  const at = (path: Path): Holder =>
    path.reduce<Holder>((holder, name) => Object(holder[name]), Object(state));
  for (const [further, first] of sharings)
    at(further.slice(0, -1))[further.at(-1) ?? ""] = at(first);
}

function isWrittenAsIs(value: unknown): value is Holder {
  return typeof value === "object" && value !== null && !("toJSON" in value);
}

function pathOf(place: Place | undefined): Path {
  return place === undefined ? [] : [...pathOf(place.parent), place.name];
}

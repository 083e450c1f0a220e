/**
 * Finds the data that a schema's copy of a value has lost. A schema of optional fields or defaults
 * accepts any object, also one that keeps its data outside its fields, as a FormData does.
 */
import { isThenable, shown } from "../encoding/any-value.ts";
import { namedFieldOf } from "../encoding/json-value.ts";
import { hasPrivateFields } from "../encoding/private-fields.ts";
import { InvalidArgumentError } from "../errors.ts";
import { agrees, type Fields, type ItemUpdate, isRecord, type Path } from "./collection-fields.ts";

/** Ends the search in a cyclic value. */
const DEPTH_MAX = 6;

/** An object with data outside its fields, which the schema may not have read. */
export interface Hiding {
  readonly path: Path;
  readonly value: Fields;
  /** What the schema has made of `value`. */
  readonly copy: Fields;
  /** Undefined if only the object can read it. */
  readonly data: Fields | undefined;
  /** What the caller should give in its place. */
  readonly cure: string;
}

/** Returns the value of an item, a record, a job or a change. */
type Unwrap = (wrapper: Fields, copy: Fields) => unknown;

/** Refuses a promise, and a list with named fields, whose copies look valid. */
export function hidingIn(input: unknown, output: unknown, unwrap: Unwrap): readonly Hiding[] {
  const found: Hiding[] = [];
  const path: string[] = [];
  const visit = (value: unknown, copy: unknown): void => {
    if (typeof copy !== "object" || copy === null || copy === value) return;
    if (isThenable(value)) throw new InvalidArgumentError("the value has a promise; await it");
    const name = Array.isArray(value) && Array.isArray(copy) ? namedFieldOf(value) : undefined;
    if (name !== undefined)
      throw new InvalidArgumentError(`the field ${name} of a list would be lost`);
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(copy)) return;
    const hidden = isRecord(copy) ? hiddenIn(Object(value), copy, unwrap) : undefined;
    if (hidden !== undefined) found.push({ ...hidden, path: [...path] });
    if (hidden !== undefined || path.length === DEPTH_MAX) return;
    for (const [field, part] of Object.entries(copy)) {
      if (typeof part !== "object") continue;
      path.push(field);
      visit(Object(value)[field], part);
      path.pop();
    }
  };
  visit(input, output);
  return found;
}

function hiddenIn(value: Fields, copy: Fields, unwrap: Unwrap): Omit<Hiding, "path"> | undefined {
  if ("get" in value && Symbol.iterator in value) {
    const entries = Array.from<unknown>(Object(value)).filter((entry) => Array.isArray(entry));
    return { value, copy, data: Object.fromEntries(entries), cure: "Object.fromEntries of it" };
  }
  const { toJSON } = value;
  const isModel = typeof toJSON === "function" && !ArrayBuffer.isView(value);
  const inner = isModel ? toJSON.call(value, "") : unwrap(value, copy);
  const isWrapper = !isModel && inner !== undefined;
  const cure = isWrapper ? "its value, if it is an item or a job" : "its content as a plain object";
  if (isRecord(inner)) {
    const lacking = Object.entries(inner).filter(([name]) => !(name in value));
    if (lacking.length === 0) return undefined;
    return {
      value,
      copy,
      data: Object.fromEntries(lacking),
      cure: isModel ? "its toJSON()" : cure,
    };
  }
  if (!isWrapper && !isOpaque(value)) return undefined;
  const isPicked = Object.keys(copy).some((name) => name in value);
  return isPicked ? undefined : { value, copy, data: undefined, cure };
}

/** An error has its data in fields, of which a schema may want none. */
function isOpaque(value: object): boolean {
  if (isRecord(value)) return Symbol.asyncIterator in value || hasPrivateFields(value);
  const { length, size = length } = Object(value);
  return size !== 0 && !(value instanceof Error);
}

/**
 * Runs the schema on other objects in place of the hiding ones. Their data is lost if the schema
 * calls no method, their fields alone give the same output, and the fields with the data do not.
 */
export async function refuseUnread(
  input: unknown,
  hiding: readonly Hiding[],
  parse: ItemUpdate["parse"],
): Promise<void> {
  // A schema that was written for such an input may throw at another object.
  const parseWith = (other: (one: Hiding) => object) =>
    parse(hiding.reduce((whole, one) => replaced(whole, one.path, other(one)), input)).catch(
      String,
    );
  let isCalled = false;
  const first = await parse(input);
  const second = await parseWith(({ value }) =>
    notingCalls(value, () => {
      isCalled = true;
    }),
  );
  if (isCalled || typeof second === "string") return;
  const isSameWith = async (more: (one: Hiding) => Fields | undefined): Promise<boolean> =>
    agrees(await parseWith((one) => ({ ...fieldsOf(one), ...more(one) })), first, second);
  if (!(await isSameWith(() => undefined))) return;
  // A `toJSON` may add derived fields, which a strict or a loose schema would not ignore.
  const strips = await isSameWith(() => ({ "unknown field": 0 }));
  const wantedIn = ({ value, copy, data = {} }: Hiding): Fields =>
    strips || !("toJSON" in value) ? data : picked(data, Object.keys(copy));
  const opaque = hiding.find(({ data }) => data === undefined);
  if (opaque === undefined && (await isSameWith(wantedIn))) return;
  const { path = [], value, cure } = opaque ?? hiding[0] ?? {};
  const place = path.length === 0 ? "" : `${path.join(".")}: `;
  throw new InvalidArgumentError(
    `${place}the schema does not read the data in its input (${shown(value)}); give ${cure}`,
  );
}

function notingCalls(value: Fields, onCall: () => void): object {
  const get = (_: object, name: string): unknown => {
    const part = value[name];
    if (typeof part !== "function" || name === "constructor") return part;
    return (...given: readonly unknown[]) => {
      onCall();
      return part.apply(value, given);
    };
  };
  return new Proxy(value, { get });
}

function fieldsOf({ value, copy }: Hiding): Fields {
  return picked(value, [...(isRecord(value) ? Object.keys(value) : []), ...Object.keys(copy)]);
}

function picked(value: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(names.flatMap((name) => (name in value ? [[name, value[name]]] : [])));
}

function replaced(whole: unknown, [name, ...rest]: Path, part: object): unknown {
  if (name === undefined) return part;
  const inner = replaced(Object(whole)[name], rest, part);
  return Array.isArray(whole)
    ? whole.with(Number(name), inner)
    : { ...Object(whole), [name]: inner };
}

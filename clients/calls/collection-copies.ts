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
  const { toJSON, bodyUsed } = value;
  if ("get" in value && Symbol.iterator in value) {
    const entries = Array.from<unknown>(Object(value)).filter((entry) => Array.isArray(entry));
    return { value, copy, data: Object.fromEntries(entries) };
  }
  const isPicked = (): boolean => Object.keys(copy).some((name) => name in value);
  const inner = typeof toJSON === "function" ? toJSON.call(value, "") : unwrap(value, copy);
  if (!isRecord(inner)) {
    const isSealed = bodyUsed === false || hasPrivateFields(value);
    return isSealed && !isPicked() ? { value, copy, data: undefined } : undefined;
  }
  // A `toJSON` may add derived fields, which a strict or a loose schema would not ignore.
  const takesAll = toJSON === undefined || !isPicked();
  const lacking = Object.entries(inner).filter(
    ([name]) => value[name] === undefined && (takesAll || name in copy),
  );
  return lacking.length === 0 ? undefined : { value, copy, data: Object.fromEntries(lacking) };
}

/**
 * Runs the schema on plain objects in place of the hiding ones. Their data is lost if the fields
 * alone give the same output, and the fields with that data give another.
 */
export async function refuseUnread(
  input: unknown,
  hiding: readonly Hiding[],
  parse: ItemUpdate["parse"],
): Promise<void> {
  const first = await parse(input);
  const second = await parse(input);
  const isSameWith = (plain: (one: Hiding) => Fields): Promise<boolean> =>
    parse(hiding.reduce((whole, one) => replaced(whole, one.path, plain(one)), input)).then(
      (output) => agrees(output, first, second),
      // A schema that was written for such an input may throw at a plain object.
      () => false,
    );
  if (!(await isSameWith(fieldsOf))) return;
  const sealed = hiding.find(({ data }) => data === undefined);
  if (!sealed && (await isSameWith((one) => ({ ...fieldsOf(one), ...one.data })))) return;
  const { path = [], value } = sealed ?? hiding[0] ?? {};
  const place = path.length === 0 ? "" : `${path.join(".")}: `;
  throw new InvalidArgumentError(
    `${place}the schema does not read the data in this ${shown(value)}; give a plain object, such as its value, entries or JSON`,
  );
}

function fieldsOf({ value, copy }: Hiding): Fields {
  const names = new Set([...Object.keys(value), ...Object.keys(copy)]);
  return Object.fromEntries(
    [...names].flatMap((name) => (name in value ? [[name, value[name]]] : [])),
  );
}

function replaced(whole: unknown, [name, ...rest]: Path, part: Fields): unknown {
  if (name === undefined) return part;
  const inner = replaced(Object(whole)[name], rest, part);
  return Array.isArray(whole)
    ? whole.with(Number(name), inner)
    : { ...Object(whole), [name]: inner };
}

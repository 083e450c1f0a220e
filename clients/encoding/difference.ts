/**
 * Compares a value with what a read would return. Only data counts: not the order of fields, a
 * field that is undefined, the sign of zero, or a prototype, which differs between realms.
 */
import { bytesIn } from "./value-body.ts";

type Path = readonly string[];

/** Returns the path to the first difference. `compared` has the pairs so far, for cyclic values. */
export function differenceOf(
  one: unknown,
  other: unknown,
  compared = new Map<object, Set<object>>(),
): Path | undefined {
  if (one === other || Object.is(one, other)) return undefined;
  if (!isObject(one) || !isObject(other) || kindOf(one) !== kindOf(other)) return [];
  const partners = compared.get(one) ?? new Set();
  if (partners.has(other)) return undefined;
  compared.set(one, partners.add(other));
  const some = dataOf(one);
  const others = dataOf(other);
  if (!isObject(some) || !isObject(others)) return Object.is(some, others) ? undefined : [];
  const areLists = Array.isArray(some) && Array.isArray(others);
  if (areLists && some.length !== others.length) return [];
  for (const name of areLists ? some.keys() : Object.keys({ ...some, ...others })) {
    const path = differenceOf(fieldOf(some, name), fieldOf(others, name), compared);
    if (path !== undefined) return [String(name), ...path];
  }
  return undefined;
}

/**
 * For a value whose data JSON keeps: whether it also has no class and no undefined field, whose
 * loss a schema could notice.
 */
export function isPlainJson(value: unknown): boolean {
  if (!isObject(value)) return value !== undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  const isPlain = !prototype || Array.isArray(prototype) || !Object.getPrototypeOf(prototype);
  return isPlain && !("toJSON" in value) && Object.values(value).every(isPlainJson);
}

/** Returns the contents of an object as a list, a record or a primitive value. */
function dataOf(value: object): unknown {
  if (Array.isArray(value)) return value;
  const isRecord = kindOf(value) === "[object Object]";
  const items = Object(bytesIn(value) ?? value);
  if (!isRecord && Symbol.iterator in items) return [...items];
  if ("toJSON" in value && typeof value.toJSON === "function") return value.toJSON();
  return isRecord ? value : String(value);
}

function fieldOf(value: object, name: string | number): unknown {
  return Object.hasOwn(value, name) ? Reflect.get(value, name) : undefined;
}

function kindOf(value: object): string {
  return Object.prototype.toString.call(value);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** Recognises objects with private fields, which no reflection shows, by their class's source. */

/**
 * Matches a use of a private field: native, transpiled or in a WeakMap. Method calls do not count.
 */
const USE =
  /\bthis\.#[\p{ID_Continue}$]+(?![\p{ID_Continue}$(])|private(?:Field)?Get\w*\)?\(this\b|\.get\(this\)/iu;

const known = new WeakMap<object, boolean>();

export function hasPrivateFields(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null) return false;
  let has = known.get(prototype);
  if (has === undefined) {
    const type: unknown = prototype.constructor;
    const source = typeof type === "function" ? Function.prototype.toString.call(type) : "";
    has = USE.test(source) || hasPrivateFields(prototype);
    known.set(prototype, has);
  }
  return has;
}

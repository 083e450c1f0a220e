/** Keeps one client from having two collections of which one would list the other's items. */
import { InvalidArgumentError } from "../errors.ts";

/**
 * Bounds the set, since names can come from data. The first are kept: they include the fixed ones.
 */
const NAMES_MAX = 1_000;

export class CollectionNames {
  readonly #prefixes = new Set<string>();

  add(name: string): void {
    const prefix = `${name}/`;
    if (this.#prefixes.has(prefix)) return;
    for (const other of this.#prefixes) {
      if (prefix.startsWith(other)) refuse(other, prefix);
      if (other.startsWith(prefix)) refuse(prefix, other);
    }
    if (this.#prefixes.size < NAMES_MAX) this.#prefixes.add(prefix);
  }
}

function refuse(...prefixes: readonly [outer: string, inner: string]): never {
  const [outer, inner] = prefixes.map((prefix) => JSON.stringify(prefix.slice(0, -1)));
  throw new InvalidArgumentError(
    `the collection ${outer} would list the items of ${inner}; give one of them a name that is not below the other`,
  );
}

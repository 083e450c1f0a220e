/**
 * Finds the declared path of a request, for Hono's router, the accelerator and the metrics. It
 * reads the target as the client sent it, because a key may contain `..`, `//` and `%2F`: in the
 * URL of a Request, `/v1/kv/../status` would be another route.
 */
import { PathPattern, pathOf } from "./path-pattern.ts";

interface DeclaredPath {
  readonly path: string;
  readonly keyInQueryAt?: string;
}

export class Paths<Declared extends DeclaredPath = DeclaredPath> {
  readonly #fixed = new Map<string, PathPattern>();
  /** Paths with a suffix, such as `/renew`, come first. */
  readonly #withParam: PathPattern[] = [];
  readonly #withKeyInQuery = new Map<string, string>();
  readonly #routes = new Map<string, readonly Declared[]>();

  constructor(routes: readonly Declared[]) {
    for (const route of routes) {
      const { path, keyInQueryAt } = route;
      this.#routes.set(path, [...(this.#routes.get(path) ?? []), route]);
      if (keyInQueryAt !== undefined) this.#withKeyInQuery.set(keyInQueryAt, path);
    }
    for (const path of this.#routes.keys()) {
      const pattern = new PathPattern(path);
      if (pattern.name === undefined) this.#fixed.set(path, pattern);
      else if (pattern.after === "") this.#withParam.push(pattern);
      else this.#withParam.unshift(pattern);
    }
  }

  patternOf(target: string): PathPattern | undefined {
    const path = pathOf(target);
    return (
      this.#fixed.get(path) ??
      this.#withParam.find(
        ({ before, after }) =>
          path.length >= before.length + after.length &&
          path.startsWith(before) &&
          path.endsWith(after),
      )
    );
  }

  /** Returns the declared path whose routes answer; an unknown path stays as it is. */
  resolve(target: string): string {
    const path = this.patternOf(target)?.path ?? pathOf(target);
    const keyed = this.#withKeyInQuery.get(path);
    return keyed !== undefined && /[?&]key(?:=|&|$)/u.test(target) ? keyed : path;
  }

  /** Returns one route for each method that the target accepts. */
  routesOf(target: string): readonly Declared[] {
    return this.#routes.get(this.resolve(target)) ?? [];
  }
}

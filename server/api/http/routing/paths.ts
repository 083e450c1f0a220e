/**
 * Finds the declared path of a request, for Hono's router, the accelerator and the metrics. It
 * reads the target as the client sent it, because a key may contain `..`, `//` and `%2F`: in the
 * URL of a Request, `/v1/kv/../status` would be another route.
 */
import { assert } from "../../../../raft/index.ts";
import type { AddedRoute } from "./resource.ts";

export function pathOf(target: string): string {
  const questionMark = target.indexOf("?");
  return questionMark === -1 ? target : target.slice(0, questionMark);
}

export class PathPattern {
  readonly path: string;
  /** The name of the parameter, if there is one. */
  readonly name: string | undefined;
  readonly before: string;
  readonly after: string;

  constructor(path: string) {
    const [before = "", name, after = "", ...more] = path.split(/:(\w+)/u);
    assert(more.length === 0, "a path has at most one parameter");
    this.path = path;
    this.name = name;
    this.before = before;
    this.after = after;
  }

  paramIn(target: string): string {
    return target.slice(this.before.length, pathOf(target).length - this.after.length);
  }
}

export class Paths {
  readonly #fixed = new Map<string, PathPattern>();
  /** Those that end with an action come first. */
  readonly #withParam: PathPattern[] = [];
  readonly #withKeyInQuery = new Map<string, string>();
  readonly #routes = new Map<string, readonly AddedRoute[]>();

  constructor(routes: readonly AddedRoute[]) {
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
  routesOf(target: string): readonly AddedRoute[] {
    return this.#routes.get(this.resolve(target)) ?? [];
  }
}

/** The path of a target, and a declared path with at most one parameter. */

import { assert } from "../../../../raft/index.ts";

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

/**
 * Says from the calls of one process what a power failure would have spared at each moment. Only
 * the promises of POSIX count: a write needs O_DSYNC or a later flush of its file, and a change of
 * a name needs a later flush of its directory.
 */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import type { Call } from "./system-calls.ts";

type Calls = readonly [Call, ...Call[]];

const OUTPUT = /^(?:socket|pipe):/u;

export class DiskHistory {
  readonly #calls: readonly Call[];

  /** Files outside `home` do not count: they are caches of compiled code, which need no flush. */
  constructor(calls: readonly Call[], home: string) {
    this.#calls = calls.filter(({ path }) => path.startsWith(home) || OUTPUT.test(path));
  }

  /** `path` is a whole path, or a pattern for one. */
  all(kind: Call["kind"], path: string | RegExp): readonly Call[] {
    const fits = (found: string) => (typeof path === "string" ? found === path : path.test(found));
    return this.#calls.filter((call) => call.kind === kind && fits(call.path));
  }

  /** Fails if there is no such call, so that no check passes because it has seen nothing. */
  some(kind: Call["kind"], path: string | RegExp): Calls {
    return atLeastOne(this.all(kind, path), `${kind} of ${path}`);
  }

  /** Returns what the process has sent to others, or printed, with these bytes in it. */
  said(bytes: string | Buffer): readonly Call[] {
    return this.all("write", OUTPUT).filter((call) => call.bytes.includes(bytes));
  }

  firstSaid(text: string): Call {
    return atLeastOne(this.said(text), `output with ${text}`)[0];
  }

  isDurable(change: Call, before: Call): boolean {
    if (change.isSynchronous) return change.ended < before.began;
    const flushes = this.all("flush", change.kind === "write" ? change.path : dirname(change.path));
    return flushes.some(({ began, ended }) => change.ended < began && ended < before.began);
  }

  assertDurable(change: Call, before: Call): void {
    const message = `${describe(change)} is not durable before ${describe(before)}`;
    assert.ok(this.isDurable(change, before), message);
  }

  /** Judges those of the changes that began before the call. */
  assertEarlierDurable(changes: readonly Call[], before: Call): void {
    for (const change of changes) {
      if (change.began < before.began) this.assertDurable(change, before);
    }
  }
}

export function atLeastOne(calls: readonly Call[], what: string): Calls {
  const [first, ...others] = calls;
  assert.ok(first !== undefined, `the process made no ${what}`);
  return [first, ...others];
}

export function describe({ kind, path, began }: Call): string {
  return `the ${kind} of ${path} (line ${began})`;
}

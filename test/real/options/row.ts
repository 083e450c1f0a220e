/**
 * A row of the table: one option of `raft-kv server` or one setting of the cluster, and an effect
 * that is seen from outside. A value that a node only repeats in its status or log is no effect.
 *
 * - A row passes alone, and after the earlier rows of its group.
 * - A row fails with an assertion, or an event that never happens, if the node ignores its subject.
 *   `npm run long -- options` checks that, and that the row passes alone.
 */
import type { Bench, OptionName, Options, SettingName } from "./bench.ts";

interface Observation {
  /** The effect, as a sentence whose subject is the option or the setting. */
  readonly effect: string;
  /** Why this machine cannot show the effect. */
  readonly skip?: string | false;
  readonly observe: (bench: Bench) => Promise<void>;
}

interface OptionRow extends Observation {
  readonly option: OptionName;
  /** What else must change so that a node starts without the option. */
  readonly whenIgnored?: Options;
}

interface SettingRow extends Observation {
  readonly setting: SettingName;
}

export type Row = OptionRow | SettingRow;

/** The rows of a group run one after the other at one bench, so that they can share nodes. */
export interface Group {
  readonly title: string;
  readonly rows: readonly Row[];
}

export function titleOf(row: Row): string {
  const subject = "option" in row ? `The option ${row.option}` : `The setting ${row.setting}`;
  return `${subject} ${row.effect}`;
}

/** Returns a function that starts the nodes for the first row of a bench that asks for them. */
export function shared<Nodes>(
  arrange: (bench: Bench) => Promise<Nodes>,
): (bench: Bench) => Promise<Nodes> {
  const arranged = new WeakMap<Bench, Promise<Nodes>>();
  return (bench) => {
    const nodes = arranged.get(bench) ?? arrange(bench).catch(failToArrange);
    arranged.set(bench, nodes);
    return nodes;
  };
}

/** A failed preparation must not pass for a failed observation. */
function failToArrange(cause: unknown): never {
  throw new Error(`the shared nodes did not start: ${String(cause)}`, { cause });
}

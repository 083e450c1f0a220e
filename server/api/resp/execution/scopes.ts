/** The keys and fields that actions show, which must not be due (../../due/due-reads.ts). */

import { type KvReader, scopesOfOperation } from "../../../kv/index.ts";
import { keyScope, prefixScope, type Scope, wholeKeyScope } from "../../due/shown.ts";
import { type Derived, stringOf } from "../action.ts";
import { inRanges } from "./ranges-of-texts.ts";
import type { Short } from "./runs.ts";

export function scopesOfRun(run: readonly Short[], reader: KvReader): readonly Scope[] {
  return run.flatMap((action) => scopesOf(action, reader));
}

function scopesOf(action: Short, reader: KvReader): readonly Scope[] {
  switch (action.kind) {
    case "read":
      return action.keys.map(keyScope);
    case "ask":
      return action.operations.flatMap((operation) => scopesOfOperation(inRanges(operation)));
    case "derived":
      return scopesOfDerived(action);
    case "look":
      return action.shows(reader);
    case "exec": {
      // The expiry of a watched key aborts the transaction.
      const watched = [...action.watched.revisions.keys()].map(keyScope);
      return [...watched, ...scopesOfRun(action.actions, reader)];
    }
    case "now":
    case "write":
    case "call":
    case "call-transaction":
      return [];
  }
}

/** A command that has a key described may go on to read all of that key. */
export function scopesOfDerived({ reads, prefixes = [] }: Derived): readonly Scope[] {
  const named = reads.flatMap((read) =>
    read.kind === "describe"
      ? wholeKeyScope(stringOf(read.key))
      : scopesOfOperation(inRanges(read)),
  );
  return [...named, ...prefixes.map((prefix) => prefixScope(prefix, true))];
}

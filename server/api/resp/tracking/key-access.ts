/** Finds the keys that commands read and write by their arguments, as Redis does for tracking. */
import { type ByteString, keyIn } from "../../../kv/index.ts";
import { type CommandDescription, keysAmong } from "../commands/description.ts";

/** Returns undefined for an unknown command. */
export type Describe = (name: string) => CommandDescription | undefined;

export interface KeyAccess {
  readonly reads: readonly ByteString[];
  readonly writes: readonly ByteString[] | "all";
}

/** `commands` are one valid command, or those of a transaction that begins in `database`. */
export function keyAccessOf(
  commands: readonly (readonly ByteString[])[],
  database: number,
  describe: Describe,
): KeyAccess {
  const reads: ByteString[] = [];
  const writes: ByteString[] = [];
  let selected = database;
  let isFlush = false;
  for (const words of commands) {
    const name = words[0]?.toLowerCase() ?? "";
    const command = describe(name);
    if (command === undefined) continue;
    if (name === "select") selected = Number(words[1]);
    isFlush ||= name === "flushdb" || name === "flushall";
    const isReadOnly = command.flags.includes("readonly");
    const mayDoBoth = command.group === "scripting" && !isReadOnly;
    for (const key of keysAmong(words, command)) {
      if (mayDoBoth || isReadOnly) reads.push(keyIn(selected, key));
      if (mayDoBoth || command.flags.includes("write")) writes.push(keyIn(selected, key));
    }
  }
  return { reads, writes: isFlush ? "all" : writes };
}

/** The commands with which tools move keys between servers. */
import type { Commands } from "../commands/command.ts";
import { dump } from "./dump.ts";
import { restore } from "./restore.ts";

const generic = { group: "generic", keys: [1, 1, 1] } as const;

export const DUMP_COMMANDS: Commands = {
  dump: {
    ...generic,
    arity: 2,
    flags: ["readonly"],
    summary: "Returns the value of a key in the format of Redis.",
    compile: dump,
  },
  restore: {
    ...generic,
    arity: -4,
    flags: ["write", "denyoom"],
    summary: "Creates a key from the result of DUMP.",
    compile: restore,
  },
};

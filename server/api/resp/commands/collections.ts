/** The commands on collections, and those that are built on their operations. */

import { DUMP_COMMANDS } from "../dump/commands.ts";
import { FIELD_COMMANDS } from "../fields/commands.ts";
import { GEO_COMMANDS } from "../geo/commands.ts";
import { HYPERLOGLOG_COMMANDS } from "../hyperloglog/commands.ts";
import { STREAM_COMMANDS } from "../streams/commands.ts";
import { COMBINED_SORTED_SET_COMMANDS } from "./combined-sorted-sets.ts";
import type { Commands } from "./command.ts";
import { HASH_COMMANDS } from "./hashes.ts";
import { LIST_COMMANDS } from "./lists.ts";
import { SET_COMMANDS } from "./sets.ts";
import { SORT_COMMANDS } from "./sort.ts";
import { SORTED_RANGE_COMMANDS } from "./sorted-ranges.ts";
import { SORTED_SET_COMMANDS } from "./sorted-sets.ts";
import { TAKING_COMMANDS } from "./taking.ts";

export const COLLECTION_COMMANDS: Commands = {
  ...HASH_COMMANDS,
  ...FIELD_COMMANDS,
  ...LIST_COMMANDS,
  ...SET_COMMANDS,
  ...SORTED_SET_COMMANDS,
  ...SORTED_RANGE_COMMANDS,
  ...COMBINED_SORTED_SET_COMMANDS,
  ...TAKING_COMMANDS,
  ...STREAM_COMMANDS,
  ...SORT_COMMANDS,
  ...DUMP_COMMANDS,
  ...GEO_COMMANDS,
  ...HYPERLOGLOG_COMMANDS,
};

/** The command with which a leader below level 13 stored its offset, under `clock=wall`. */
import { withAuthor } from "../2-commands/command/author.ts";
import { encodeSystemWrite } from "../2-commands/command/wide-command.ts";
import { NODE_AUTHOR, type SystemReader, WALL_OFFSET } from "../3-execution/system/system-space.ts";

export function encodeWallOffset(system: SystemReader, offsetMs: number): Uint8Array {
  const compares = [{ name: WALL_OFFSET, revision: system.find(WALL_OFFSET)?.revision ?? 0 }];
  const changes = [{ name: WALL_OFFSET, value: `${offsetMs}`, ttlMs: 0 }];
  return withAuthor(encodeSystemWrite({ compares, changes }), NODE_AUTHOR);
}

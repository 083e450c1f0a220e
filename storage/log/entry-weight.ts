/** Measures how much work it is to apply entries, which decides when a snapshot is due. */
import { commandCount, type Entry } from "../../raft/index.ts";

/** Each command of a list counts like a separate entry, because it takes as long to apply. */
const HEADER_BYTES = 56;

export type Weight = Readonly<Pick<EntryWeight, "entries" | "commands" | "bytes">>;

export class EntryWeight {
  entries = 0;
  commands = 0;
  bytes = 0;

  add(entry: Entry): void {
    const commands = entry.type === "command" ? commandCount(entry.data) || 1 : 1;
    this.entries += 1;
    this.commands += commands;
    this.bytes += (entry.encoded?.length ?? 0) + (commands - 1) * HEADER_BYTES;
  }

  /** Adds writes that shared a command with others, and take as long to apply as separate ones. */
  addWrites(count: number): void {
    this.commands += count;
    this.bytes += count * HEADER_BYTES;
  }

  addAll({ entries, commands, bytes }: Weight): void {
    this.entries += entries;
    this.commands += commands;
    this.bytes += bytes;
  }
}

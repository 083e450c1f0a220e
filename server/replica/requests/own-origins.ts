/** Finds the writes of this process in the entries that it applies (origins.ts). */
import {
  type CommandEntry,
  commandCount,
  type Entry,
  type LogIndex,
  type NodeId,
} from "../../../raft/index.ts";
import { type OriginRecord, originsIn } from "./origins.ts";

export interface OwnWrite {
  readonly id: number;
  /** Set if the write is a call, and the command has its effects. */
  readonly reply: Buffer | undefined;
}

const NONE: readonly OwnWrite[] = [];

export class OwnOrigins {
  readonly #self: { readonly id: NodeId; readonly incarnation: number };
  readonly #isAwaited: (id: number) => boolean;
  /** The entry that was last asked for, and the awaited writes of each of its commands. */
  #index: LogIndex = 0;
  #byOrdinal: (OwnWrite[] | undefined)[] = [];

  constructor(
    self: { readonly id: NodeId; readonly incarnation: number },
    isAwaited: (id: number) => boolean,
  ) {
    this.#self = self;
    this.#isAwaited = isAwaited;
  }

  /** Returns the writes that a command of a committed entry stands for. */
  writesAt(entry: CommandEntry, ordinal: number): readonly OwnWrite[] {
    if (entry.index !== this.#index) this.#read(entry);
    return this.#byOrdinal[ordinal] ?? NONE;
  }

  /** Returns the highest id that one of the entries fences off, or 0. */
  fenceIn(entries: readonly Entry[]): number {
    let through = 0;
    for (const entry of entries) {
      if (entry.type !== "command" || commandCount(entry.data) > 0) continue;
      for (const record of originsIn(entry)) {
        if (record.kind === "fence" && this.#isOwn(record)) through = Math.max(through, record.id);
      }
    }
    return through;
  }

  #read(entry: CommandEntry): void {
    this.#index = entry.index;
    if (this.#byOrdinal.length > 0) this.#byOrdinal = [];
    for (const record of originsIn(entry)) {
      if (record.kind === "fence" || !this.#isOwn(record)) continue;
      const { id, ordinal } = record;
      if (record.kind === "call") this.#add(ordinal, id, record.reply);
      else for (let at = 0; at < record.count; at += 1) this.#add(ordinal + at, id + at, undefined);
    }
  }

  /** The leader's answer has usually come before the entry is applied. */
  #add(ordinal: number, id: number, reply: Buffer | undefined): void {
    if (!this.#isAwaited(id)) return;
    const writes = this.#byOrdinal[ordinal] ?? [];
    writes.push({ id, reply });
    this.#byOrdinal[ordinal] = writes;
  }

  #isOwn({ from, incarnation }: OriginRecord): boolean {
    return from === this.#self.id && incarnation === this.#self.incarnation;
  }
}

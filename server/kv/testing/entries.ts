/** Helpers for tests that write a log by hand. */
import { type CommandEntry, type Entry, encodeCommands } from "../../../raft/index.ts";
import type { KvRecord, ValueType } from "../1-store/records/record.ts";
import { encodeOpenSession } from "../2-commands/command/command.ts";
import type { KvResult } from "../2-commands/results/result.ts";
import type { KvStateMachine } from "../5-machine/kv-state-machine.ts";

export function commandEntry(index: number, time: number, data: Uint8Array): CommandEntry {
  return { type: "command", group: 0, term: 1, index, time, data };
}

function timeEntry(index: number, time: number): Entry {
  return { type: "time", group: 0, term: 1, index, time };
}

/** Applies commands one at a time, each at the next index, and returns their results. */
export class LogWriter {
  readonly machine: KvStateMachine;
  #index: number;
  #time: number;

  constructor(machine: KvStateMachine, time = 1_000, index = 0) {
    this.machine = machine;
    this.#time = time;
    this.#index = index;
  }

  get index(): number {
    return this.#index;
  }

  get time(): number {
    return this.#time;
  }

  wait(durationMs: number): void {
    this.#time += durationMs;
  }

  /**
   * Applies what a leader proposes when a deadline is due. From level 3 on, that is an empty list
   * of commands.
   */
  tick(): void {
    this.#index += 1;
    const { featureLevel } = this.machine;
    const entry =
      featureLevel >= 3
        ? commandEntry(this.#index, this.#time, encodeCommands([], 0))
        : timeEntry(this.#index, this.#time);
    this.machine.apply([entry], () => {});
  }

  /** Applies what a leader proposes when all members know the level. */
  raiseLevel(level: number): void {
    this.#index += 1;
    const place = { group: 0, term: 1, index: this.#index, time: this.#time };
    this.machine.apply([{ ...place, type: "feature-level", level }], () => {});
  }

  /** Applies commands as one entry. From level 3 on. */
  applyTogether(commands: readonly Uint8Array[]): readonly KvResult[] {
    return this.#apply(encodeCommands(commands, 0));
  }

  #apply(data: Uint8Array): readonly KvResult[] {
    this.#index += 1;
    const results: KvResult[] = [];
    this.machine.apply(
      [commandEntry(this.#index, this.#time, data)],
      (_entry, _ordinal, result) => {
        results.push(result);
      },
    );
    return results;
  }

  apply(data: Uint8Array): KvResult {
    const results = this.#apply(data);
    const [result] = results;
    if (result === undefined || results.length !== 1) throw new Error("one command, one answer");
    return result;
  }

  openSession(): string {
    const result = this.apply(encodeOpenSession({ random: new Uint8Array(8).fill(7) }));
    if (result.kind !== "session-opened") throw new Error(`not opened: ${result.kind}`);
    return result.id;
  }
}

export function recordOf(
  value: string,
  type: ValueType,
  revision: number,
  createRevision: number,
  version: number,
): KvRecord {
  return {
    value,
    type,
    revision,
    createRevision,
    version,
    lease: 0,
    expiresAt: 0,
    time: 0,
    principal: 0,
  };
}

/** Returns the chunks of a capture without the pauses between them, and releases it. */
export function captureChunks(machine: KvStateMachine): Uint8Array[] {
  const capture = machine.capture();
  const chunks = [...capture.chunks()].filter(({ length }) => length > 0);
  capture.release();
  return chunks;
}

export function restoreFrom(machine: KvStateMachine, chunks: Iterable<Uint8Array>): void {
  const restore = machine.beginRestore();
  for (const chunk of chunks) restore.chunk(chunk);
  restore.end();
}

/** Converts text to a byte string. Tests use UTF-8. */
export function byteString(text: string): string {
  return Buffer.from(text, "utf8").toString("latin1");
}

export function bytes(text: string): Uint8Array {
  return Buffer.from(text, "utf8");
}

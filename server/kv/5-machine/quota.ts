/**
 * Enforces the size limit of the state: the leader appends no command that would exceed it. Writes
 * that add nothing, such as deletes, are always accepted, so that clients can free space.
 */
import type { KvStateMachine } from "./kv-state-machine.ts";

/** More than the overhead of a record, whose key and value are in the command. */
const RECORD_BYTES_MARGIN = 256;
/**
 * Consumers of a stream help to free space, so their pending entries may exceed the limit, but only
 * by this fraction of it: with many groups, they could be much larger than the stream.
 */
const WORK_PART_MAX = 1 / 4;
/** With this fraction free, the state does not count as full, however large a refused write was. */
const ALARM_PART_MAX = 1 / 10;

type Limited = Pick<KvStateMachine, "stateBytes" | "growthOf" | "notesWork">;

export class StateQuota {
  readonly #machine: Limited;
  readonly #bytesMax: number;
  /** The room that the last refused command needed; undefined once that much is free. */
  #lackedBytes: number | undefined;

  constructor(machine: Limited, bytesMax: number) {
    this.#machine = machine;
    this.#bytesMax = bytesMax;
  }

  /** Whether there is no room, or still too little for a command that was refused. */
  get isFull(): boolean {
    const room = this.#bytesMax - this.#machine.stateBytes;
    if (room >= (this.#lackedBytes ?? 0)) this.#lackedBytes = undefined;
    return room <= 0 || this.#lackedBytes !== undefined;
  }

  /** Uncommitted commands count with their full size, because all of their data may be new. */
  admits(command: Uint8Array, bytesUnderWay: number): boolean {
    const room = this.#bytesMax - this.#machine.stateBytes - bytesUnderWay;
    // In most cases the command need not even be decoded.
    if (command.length + RECORD_BYTES_MARGIN <= room) return true;
    const growth = this.#machine.growthOf(command);
    if (growth > Math.max(0, room)) {
      this.#lackedBytes = Math.min(growth, ALARM_PART_MAX * this.#bytesMax);
      return false;
    }
    const isFarBeyond = room < -WORK_PART_MAX * this.#bytesMax;
    return !isFarBeyond || !this.#machine.notesWork(command);
  }
}

/**
 * Enforces the limit on the state on the leader, which does not append commands that would exceed
 * it. Writes that add nothing, such as deletes, are always accepted, so that clients can free
 * space.
 */
import type { KvStateMachine } from "./kv-state-machine.ts";

/** More than the overhead of a record, whose key and value are in the command. */
const RECORD_BYTES_MARGIN = 256;
/**
 * Whoever works on what is there makes room, so what is noted of them may exceed the limit, but not
 * by more than a part of it: many groups could note much more than a stream has.
 */
const WORK_PART_MAX = 1 / 4;
/** With this part free, the state is not full, whatever was too large for it. */
const ALARM_PART_MAX = 1 / 10;

type Limited = Pick<KvStateMachine, "stateBytes" | "growthOf" | "notesWork">;

export class StateQuota {
  readonly #machine: Limited;
  readonly #bytesMax: number;
  /** The room that the last refused command needed; undefined once there is as much. */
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

  /** Uncommitted commands count completely, because all of their data may be new. */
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

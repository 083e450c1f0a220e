/**
 * Holds writes that must not be forwarded while leadership changes. Shortly afterwards this node
 * leads or knows the leader, so clients need not search for it.
 */

import type { MonotonicMs } from "../../../raft/index.ts";
import { scaled } from "../../platform/memory.ts";
import type { Milestones, WriteOutcome } from "../outcome.ts";

const BYTES_MAX = scaled(64 * 1024 * 1024);

export interface HeldWrite<Result> {
  readonly command: Uint8Array;
  readonly done: (outcome: WriteOutcome<Result>) => void;
  readonly milestones: Milestones | undefined;
  readonly patientUntilMs: MonotonicMs;
}

export class HeldWrites<Result> {
  #writes: HeldWrite<Result>[] = [];
  #bytes = 0;

  get size(): number {
    return this.#writes.length;
  }

  hasRoomFor(command: Uint8Array): boolean {
    return this.size === 0 || this.#bytes + command.length <= BYTES_MAX;
  }

  hold(write: HeldWrite<Result>): void {
    this.#writes.push(write);
    this.#bytes += write.command.length;
  }

  /** Returns all writes in order of arrival. */
  take(): readonly HeldWrite<Result>[] {
    const writes = this.#writes;
    this.#writes = [];
    this.#bytes = 0;
    return writes;
  }

  /** Returns the writes whose time limit has passed. */
  expire(nowMs: MonotonicMs): readonly HeldWrite<Result>[] {
    const late = this.#writes.filter(({ patientUntilMs }) => patientUntilMs <= nowMs);
    if (late.length === 0) return late;
    const rest = this.#writes.filter(({ patientUntilMs }) => patientUntilMs > nowMs);
    this.take();
    for (const write of rest) this.hold(write);
    return late;
  }
}

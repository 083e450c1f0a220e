/**
 * The connections that have asked for a RangeStream. clientv3 never repeats that call, and its
 * chunks are read from the replica one by one. So the replica stops after these connections.
 */
import type { Socket } from "node:net";
import type { Clock } from "../../../raft/index.ts";

/** A part of the grace that the ports have anyway, in which the last writes end, too. */
const WAIT_MS_MAX = 3_000;

export class StreamingSockets {
  readonly #clock: Pick<Clock, "after">;
  readonly #sockets = new Set<Socket>();
  #onEmpty: (() => void) | undefined;

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  add(socket: Socket): void {
    if (socket.destroyed || this.#sockets.has(socket)) return;
    this.#sockets.add(socket);
    // Only the end of the connection shows that the client has the last chunk.
    socket.once("close", () => {
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) this.#onEmpty?.();
    });
  }

  /** Calls `done` once, when all are closed or the time is up. */
  whenClosed(done: () => void): void {
    if (this.#sockets.size === 0) {
      done();
      return;
    }
    const end = (): void => {
      timer.cancel();
      this.#onEmpty = undefined;
      done();
    };
    const timer = this.#clock.after(WAIT_MS_MAX, end);
    this.#onEmpty = end;
  }
}

/** All connections that are served without node:http. */
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { Timer } from "../../../../raft/index.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import { DirectConnection, type DirectParts } from "./direct-connection.ts";

export class DirectConnections {
  readonly #parts: DirectParts;
  readonly #checkMs: number;
  readonly #work: SlicedWork;
  readonly #open = new Set<DirectConnection>();
  #timer: Timer | undefined;

  constructor(parts: Omit<DirectParts, "end" | "left">, checkMs: number, work: SlicedWork) {
    this.#parts = {
      ...parts,
      end: (socket) => this.#end(socket),
      left: (connection) => this.#forget(connection),
    };
    this.#checkMs = checkMs;
    this.#work = work;
  }

  open(socket: Socket): void {
    this.#open.add(new DirectConnection(socket, this.#parts));
    this.#timer ??= this.#nextCheck();
  }

  /** Closes idle connections at once, and the others after their answer. */
  retire(): void {
    for (const connection of this.#open) connection.retire();
  }

  #end(socket: Socket): void {
    this.#work.add(() => {
      // The work of `end` comes later, outside the budget. Only TLS and unsent bytes need it.
      if (socket.writableLength === 0 && !(socket instanceof TLSSocket)) socket.destroy();
      else if (socket.writable) socket.end();
      return true;
    });
  }

  #forget(connection: DirectConnection): void {
    this.#open.delete(connection);
    if (this.#open.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #nextCheck(): Timer {
    const { clock } = this.#parts;
    return clock.after(this.#checkMs, () => {
      this.#timer = this.#nextCheck();
      const nowMs = clock.now();
      const connections = [...this.#open];
      // The work begins after the requests that arrived during long work are read.
      this.#work.add(() => {
        const connection = connections.pop();
        if (connection !== undefined && this.#open.has(connection)) connection.check(nowMs);
        return connections.length === 0;
      });
    });
  }
}

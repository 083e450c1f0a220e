/**
 * Closes a port within a given time. A protocol only knows the connections that have begun to speak
 * it, so this class keeps all sockets, also those that are silent or within a TLS handshake.
 */
import type { Server, Socket } from "node:net";
import type { Clock } from "../../raft/index.ts";

export class PortSockets {
  readonly #server: Server;
  readonly #clock: Pick<Clock, "after">;
  readonly #sockets = new Set<Socket>();

  /** Whoever replaces the server's listeners for connections must have done that before. */
  constructor(server: Server, clock: Pick<Clock, "after">) {
    this.#server = server;
    this.#clock = clock;
    server.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
  }

  /**
   * Accepts no more connections, and closes those that never sent anything. The protocol has
   * `graceMs` to close the others, and then they are cut off. `done` is called once none is left.
   */
  close(graceMs: number, done: () => void): void {
    const deadline = this.#clock.after(graceMs, () => {
      for (const socket of this.#sockets) socket.destroy();
    });
    this.#server.close(() => {
      deadline.cancel();
      done();
    });
    for (const socket of this.#sockets) if (socket.bytesRead === 0) socket.destroy();
  }
}

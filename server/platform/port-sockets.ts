/** Opens a port, limits its sockets, and closes the port, or one of them, within a given time. */
import type { ListenOptions, Server, Socket } from "node:net";
import type { Clock } from "../../raft/index.ts";
import {
  connectionPlaces,
  type PortLimits,
  spareConnections,
  watchesPerAddress,
} from "./places.ts";

/** The time for a client to read the last answers and to close the connection. */
const LINGER_MS = 2_000;

/**
 * A protocol only knows the connections that have begun to speak it, so this class keeps all
 * sockets, also those that are silent or within a TLS handshake.
 */
export class PortSockets {
  readonly #server: Server;
  readonly #clock: Pick<Clock, "after">;
  readonly #sockets = new Set<Socket>();

  /**
   * Whoever replaces the server's listeners for connections must have done that before. The
   * protocol enforces `limits`, and tells its clients why. Sockets beyond the spare ones are closed
   * here at once, so that handshakes cannot use up the open files. `streamsMax` watches have their
   * own sockets.
   */
  constructor(server: Server, clock: Pick<Clock, "after">, limits: PortLimits, streamsMax = 0) {
    this.#server = server;
    this.#clock = clock;
    // A protocol needs one more open connection to decide which one it closes.
    const spare = spareConnections(limits.connectionsMax) + 1;
    const perAddress = spare + watchesPerAddress(streamsMax);
    const places = connectionPlaces(limits, { inAll: Number.POSITIVE_INFINITY, perAddress });
    server.maxConnections = limits.connectionsMax + spare + streamsMax;
    server.on("drop", () => {
      limits.accepted?.();
      places.refuse("inAll");
    });
    server.on("connection", (socket) => {
      limits.accepted?.();
      const free = places.take(socket.remoteAddress ?? "");
      if (typeof free === "string") {
        socket.destroy();
        return;
      }
      this.#sockets.add(socket);
      socket.once("close", () => {
        this.#sockets.delete(socket);
        free();
      });
    });
  }

  /**
   * Accepts no more connections, and closes those that never sent anything. The protocol has
   * `graceMs` to close the others, and then they are cut off. `done` is called once none is left.
   * `clock` measures the grace, which a stopping node pauses during long work.
   */
  close(graceMs: number, done: () => void, clock = this.#clock): void {
    const deadline = clock.after(graceMs, () => {
      for (const socket of this.#sockets) socket.destroy();
    });
    this.#server.close(() => {
      deadline.cancel();
      done();
    });
    for (const socket of this.#sockets) if (socket.bytesRead === 0) socket.destroy();
  }
}

/**
 * Sends the written data, then closes the connection. A client that does not read or close is cut
 * off, since it would use memory and a place, and delay the end of the process. Further input is
 * dropped, because the end of the connection is only noticed after it.
 */
export function endSoon(socket: Socket, clock: Pick<Clock, "after">): void {
  socket.end();
  socket.resume();
  const timer = clock.after(LINGER_MS, () => socket.destroy());
  socket.once("close", () => timer.cancel());
}

/**
 * Handles the timeout of a socket. After long work, timers fire before sockets are read, so a
 * request that arrived in time may still be waiting. Reading it starts the timeout again.
 */
export function closeIfSilent(socket: Socket, clock: Pick<Clock, "soon">): void {
  const { bytesRead } = socket;
  clock.soon(() => {
    if (socket.bytesRead === bytesRead) socket.destroy();
  });
}

const brieflyPaused = new WeakSet<Socket>();

/** Stops reading until `schedule` calls back. That must be soon: `whenUnread` ignores the pause. */
export function pauseBriefly(socket: Socket, schedule: (resume: () => void) => void): void {
  if (socket.isPaused()) return;
  const isScheduled = brieflyPaused.has(socket);
  brieflyPaused.add(socket);
  socket.pause();
  if (isScheduled) return;
  schedule(() => {
    brieflyPaused.delete(socket);
    socket.resume();
  });
}

/**
 * node:http stops reading a socket while pipelined requests pile up, and then cannot notice the end
 * of the connection. Calls `run` in that case, until the returned function is called.
 */
export function whenUnread(
  socket: Socket,
  clock: Pick<Clock, "soon">,
  run: () => void,
): () => void {
  let isWanted = true;
  const stop = (): void => {
    isWanted = false;
    socket.off("pause", look);
  };
  // A socket also pauses for a moment within a large request.
  const look = (): void =>
    clock.soon(() => {
      if (!isWanted || !socket.isPaused() || brieflyPaused.has(socket)) return;
      stop();
      run();
    });
  socket.on("pause", look);
  if (socket.isPaused()) look();
  return stop;
}

/** `done` only gets the first result, and `failed` the later errors of the server. */
export function listenAt(
  server: Server,
  address: ListenOptions,
  done: (error: Error | undefined) => void,
  failed: (error: Error) => void,
): void {
  server.once("error", done);
  server.listen(address, () => {
    server.off("error", done).on("error", failed);
    done(undefined);
  });
}

/**
 * Handles connections without TLS on a port with TLS. A secure server of Node.js would close them
 * without an answer.
 */
import type { Socket } from "node:net";
import type { Server } from "node:tls";
import type { Clock } from "../../../raft/index.ts";
import { closeIfSilent } from "../port-sockets.ts";

/** A handshake begins with this byte; no request of HTTP or Redis does. */
const HANDSHAKE = 0x16;

export interface Sorting {
  /** The time for the first byte. The server's timeout for handshakes only begins after it. */
  readonly silenceMs: number;
  readonly clock: Pick<Clock, "soon">;
  /** Gets connections that do not begin with a TLS handshake, with the first byte still unread. */
  readonly plain: (socket: Socket) => void;
  /** Gets all connections before any byte is read. */
  readonly opened?: (socket: Socket) => void;
}

export function sortByFirstByte(server: Server, sorting: Sorting): void {
  const { silenceMs, clock, plain, opened } = sorting;
  const secure = server.listeners("connection");
  server.removeAllListeners("connection");
  server.on("connection", (socket: Socket) => {
    opened?.(socket);
    // A reset before the first byte is ignored. Later there are other listeners.
    const ignore = (): void => {};
    socket.on("error", ignore);
    const cutOff = (): void => closeIfSilent(socket, clock);
    socket.setTimeout(silenceMs, cutOff);
    socket.once("readable", () => {
      socket.setTimeout(0, cutOff);
      const first: Buffer | null = socket.read(1);
      socket.off("error", ignore);
      if (first === null) {
        socket.destroy();
        return;
      }
      socket.unshift(first);
      if (first[0] !== HANDSHAKE) plain(socket);
      else for (const listener of secure) listener.call(server, socket);
    });
  });
}

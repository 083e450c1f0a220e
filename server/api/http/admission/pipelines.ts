/**
 * The requests that wait behind an unfinished one on their connection. Their size is limited, and a
 * connection with many of them is read in short steps.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { pauseBriefly } from "../../../platform/port-sockets.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";

/** The limit for one connection: 256 small requests, or 28 with the largest URL and headers. */
const WAITING_BYTES_MAX = 512 * 1024;
/** An ordinary pipeline stays below this size, and is read without a pause. */
const UNPACED_BYTES_MAX = 64 * 1024;
/** The memory that node:http needs for a request, besides its strings. */
const REQUEST_BYTES = 2 * 1024;
/** About the time that node:http needs to parse one read of 64 KiB. */
const READ_MS = 0.25;

export class Pipelines {
  readonly #work: SlicedWork;
  /** Only connections with pipelining have an entry. */
  readonly #waitingBytes = new WeakMap<Socket, number>();

  constructor(work: SlicedWork) {
    this.#work = work;
  }

  /** Calls `serve` once all earlier requests are answered, or closes a connection with too many. */
  waitForTurn(incoming: IncomingMessage, outgoing: ServerResponse, serve: () => void): void {
    const { socket } = incoming;
    const bytes = bytesOf(incoming);
    const waiting = (this.#waitingBytes.get(socket) ?? 0) + bytes;
    if (waiting > WAITING_BYTES_MAX) {
      socket.destroy();
      return;
    }
    this.#waitingBytes.set(socket, waiting);
    // node:http resumes the socket at the end of each request, so the pause follows the whole read.
    // Within a body, the tick runs earlier, and the end of that request undoes the pause.
    if (waiting > UNPACED_BYTES_MAX) process.nextTick(() => this.#pause(socket));
    outgoing.once("socket", () => {
      this.#waitingBytes.set(socket, (this.#waitingBytes.get(socket) ?? bytes) - bytes);
      serve();
    });
  }

  /** One pass of the event loop would otherwise parse all that every such connection has sent. */
  #pause(socket: Socket): void {
    pauseBriefly(socket, (resume) =>
      this.#work.add(() => {
        this.#work.charge(READ_MS);
        resume();
        return true;
      }),
    );
  }
}

/** Returns the memory that a waiting request needs. */
function bytesOf({ url, rawHeaders }: IncomingMessage): number {
  let bytes = REQUEST_BYTES + (url ?? "").length;
  for (const text of rawHeaders) bytes += text.length;
  return bytes;
}

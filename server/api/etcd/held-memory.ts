/**
 * The memory for everything that waits on all connections: requests that are not complete, and
 * answers that their clients do not read. Beyond the limit, the connection with the most is closed.
 */
import type { Socket } from "node:net";
import type { Clock } from "../../../raft/index.ts";

const LOOK_MS = 10;
/** A client that reads nothing for so long keeps nobody waiting, and may be closed instead. */
const STALLED_MS = 2_000;
/** A long answer begins only while less than this part of the memory is used. */
const ROOM_PART = 1 / 8;

/** What waits on one connection. */
export interface Held {
  /** `bytes` is negative for what no longer waits. */
  add(bytes: number): void;
}

export class HeldMemory {
  readonly #bytesMax: number;
  readonly #bySocket = new Map<Socket, HeldBytes>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Calls `start`, now or later, when clients have read enough to make room for a long answer. */
  whenRoom(clock: Pick<Clock, "after" | "now">, start: () => void): void {
    let leastBytes = this.#bytes;
    let sinceMs = clock.now();
    const look = (): void => {
      if (this.#bytes < leastBytes) {
        leastBytes = this.#bytes;
        sinceMs = clock.now();
      }
      const isStalled = clock.now() - sinceMs >= STALLED_MS;
      if (isStalled || this.#bytes < ROOM_PART * this.#bytesMax) start();
      else clock.after(LOOK_MS, look);
    };
    look();
  }

  of(socket: Socket): Held {
    const known = this.#bySocket.get(socket);
    if (known !== undefined) return known;
    const held = new HeldBytes((bytes) => this.#add(bytes));
    if (socket.destroyed) return held;
    this.#bySocket.set(socket, held);
    socket.once("close", () => {
      this.#bySocket.delete(socket);
      held.end();
    });
    return held;
  }

  #add(bytes: number): void {
    this.#bytes += bytes;
    if (bytes <= 0 || this.#bytes <= this.#bytesMax) return;
    let most: Socket | undefined;
    let mostBytes = 0;
    for (const [socket, held] of this.#bySocket) {
      if (held.bytes <= mostBytes) continue;
      most = socket;
      mostBytes = held.bytes;
    }
    most?.destroy();
  }
}

class HeldBytes implements Held {
  bytes = 0;
  readonly #added: (bytes: number) => void;
  #isOver = false;

  constructor(added: (bytes: number) => void) {
    this.#added = added;
  }

  add(bytes: number): void {
    if (this.#isOver) return;
    this.bytes += bytes;
    this.#added(bytes);
  }

  /** The connection is closed, with everything that waited. */
  end(): void {
    this.add(-this.bytes);
    this.#isOver = true;
  }
}

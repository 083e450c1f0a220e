/**
 * Limits the connections to the peer port whose other end has not proven the secret, in number and
 * time. If there are too many, the address with the most connections loses its oldest one. So an
 * address that opens thousands only displaces its own, and a member can always connect.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";

export const STRANGERS_MAX = 32;
/** A member sends its proof with its second request, immediately. */
const STRANGER_MS = 5_000;

export interface StrangerSocket {
  readonly remoteAddress?: string | undefined;
  destroy(): void;
}

interface Stranger {
  readonly address: string | undefined;
  readonly timer: Timer;
}

export class Strangers {
  readonly #clock: Pick<Clock, "after">;
  /** The connections, oldest first. */
  readonly #strangers = new Map<StrangerSocket, Stranger>();

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  add(socket: StrangerSocket): void {
    const timer = this.#clock.after(STRANGER_MS, () => this.#end(socket));
    this.#strangers.set(socket, { address: socket.remoteAddress, timer });
    if (this.#strangers.size > STRANGERS_MAX) this.#makeRoom();
  }

  /** Called when the connection has ended, or its other end has proven the secret. */
  remove(socket: StrangerSocket): void {
    this.#strangers.get(socket)?.timer.cancel();
    this.#strangers.delete(socket);
  }

  #end(socket: StrangerSocket): void {
    this.remove(socket);
    socket.destroy();
  }

  #makeRoom(): void {
    const counts = new Map<string | undefined, number>();
    for (const { address } of this.#strangers.values()) {
      counts.set(address, (counts.get(address) ?? 0) + 1);
    }
    const most = Math.max(...counts.values());
    const oldest = [...this.#strangers].find(([, { address }]) => counts.get(address) === most);
    if (oldest !== undefined) this.#end(oldest[0]);
  }
}

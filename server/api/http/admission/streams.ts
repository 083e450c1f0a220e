/**
 * Limits endless answers. They would otherwise use all connections, so they have separate places,
 * of which one machine gets a quarter.
 */
import type { ServerResponse } from "node:http";
import { type Connections, isThisMachine } from "./connections.ts";

export class Streams {
  readonly #max: number;
  readonly #connections: Connections;
  readonly #open = new Set<ServerResponse>();
  readonly #byAddress = new Map<string, number>();

  constructor(max: number, connections: Connections) {
    this.#max = max;
    this.#connections = connections;
  }

  /** Gives the answer a place until it is closed, or returns why that is impossible. */
  admit(answer: ServerResponse): string | undefined {
    // The client has left while its request waited, so no event would free the place again.
    if (answer.destroyed) return "The connection is closed.";
    const address = answer.req.socket.remoteAddress ?? "";
    const held = this.#byAddress.get(address) ?? 0;
    const perAddress = Math.ceil(this.#max / 4);
    if (this.#open.size >= this.#max) {
      return `All ${this.#max} watches of this node are in use (--max-watches).`;
    }
    if (held >= perAddress && !isThisMachine(address)) {
      return `All ${perAddress} watches for one address are in use (a quarter of --max-watches).`;
    }
    this.#connections.leave(answer.req.socket);
    this.#open.add(answer);
    this.#byAddress.set(address, held + 1);
    answer.on("close", () => this.#forget(answer, address));
    return undefined;
  }

  /** Ends all streams gently. Their clients continue at another node. */
  end(): void {
    for (const answer of this.#open) answer.end();
  }

  #forget(answer: ServerResponse, address: string): void {
    this.#open.delete(answer);
    const left = (this.#byAddress.get(address) ?? 1) - 1;
    if (left === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, left);
  }
}

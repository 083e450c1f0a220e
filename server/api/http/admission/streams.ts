/**
 * Limits endless answers. They would otherwise use all connections, so they have separate places,
 * of which one machine gets a quarter.
 */

import type { ServerResponse } from "node:http";
import { LIMITS } from "../../../../clients/contract.ts";
import type { Places } from "../../../platform/places.ts";
import type { Connections } from "./connections.ts";

export class Streams {
  readonly #places: Places;
  readonly #connections: Connections;
  readonly #open = new Set<ServerResponse>();

  constructor(places: Places, connections: Connections) {
    this.#places = places;
    this.#connections = connections;
  }

  /**
   * Gives the answer a place until it is closed, or returns why that is impossible. A stream keeps
   * its keys in memory, so one from a tunnel takes a place for each 8 KiB of its body.
   */
  admit(answer: ServerResponse, bodyBytes: number): string | undefined {
    // The client has left while its request waited, so no event would free the place again.
    if (answer.destroyed) return "The connection is closed.";
    const count = Math.max(1, Math.ceil(bodyBytes / LIMITS.urlBytesMax));
    const free = this.#places.take(answer.req.socket.remoteAddress ?? "", count);
    if (typeof free === "string") return free;
    this.#connections.leave(answer.req.socket);
    this.#open.add(answer);
    answer.on("close", () => {
      this.#open.delete(answer);
      free();
    });
    return undefined;
  }

  /** Ends all streams gently. Their clients continue at another node. */
  end(): void {
    for (const answer of this.#open) answer.end();
  }
}

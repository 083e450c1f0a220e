/** A connection of a gRPC client: HTTP/2 whose requests are calls. */

import type { Clock } from "../../../../raft/index.ts";
import type { SiteCheck } from "../../http/index.ts";
import { Connection, type Port } from "../http2/connection.ts";
import type { Methods } from "../methods.ts";
import type { Client, Visitors } from "../visitors.ts";
import { Call, type Leadership } from "./call.ts";

export interface GrpcConnectionParts {
  readonly port: Port;
  readonly methods: Pick<Methods, "find">;
  readonly visitors: Visitors;
  readonly sites: SiteCheck;
  readonly leadership: Leadership;
  readonly client: Client;
  readonly clock: Pick<Clock, "after">;
  /** The memory that the connection holds has grown by so many bytes, or shrunk. */
  readonly held?: ((bytes: number) => void) | undefined;
}

/** Further calls wait in the client. */
const CALLS_MAX = 4_096;

export class GrpcConnection {
  readonly #connection: Connection;

  constructor({ port, held, ...parts }: GrpcConnectionParts) {
    const released = (): void => this.#connection.released();
    const shared = { ...parts, released };
    this.#connection = new Connection({
      port,
      held,
      streamsMax: CALLS_MAX,
      receive: () => new Call(shared),
    });
  }

  receive(chunk: Buffer): void {
    this.#connection.receive(chunk);
  }

  /** Whether the client must read before more is read from it. */
  get isFull(): boolean {
    return this.#connection.isFull;
  }

  /** Whether the client has completed its greeting. */
  get hasBegun(): boolean {
    return this.#connection.hasBegun;
  }

  get heldBytes(): number {
    return this.#connection.heldBytes;
  }

  drained(): void {
    this.#connection.drained();
  }

  stop(): void {
    this.#connection.stop();
  }

  closed(): void {
    this.#connection.closeAll();
  }
}

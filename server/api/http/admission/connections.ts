/**
 * The connections of clients: their limits, and which one is closed for another.
 *
 * - A connection beyond the limits (places.ts) is spare. It gets a place with its first request,
 *   and the longest idle one is closed for it. A connection with a request in progress is only
 *   closed if its client has stopped sending or reading.
 * - Some spare connections stay open even if none can be closed, so that health checks are always
 *   answered.
 */
import type { Socket } from "node:net";
import type { Clock } from "../../../../raft/index.ts";
import {
  connectionPlaces,
  type Places,
  type PortLimits,
  spareConnections,
} from "../../../platform/places.ts";
import { answerInFlight } from "../response/raw-answer.ts";

/** After a shorter idle time, the next request may already be arriving. */
const REST_MS = 100;
/** The time without any transfer, although the client should send or read. */
const STALLED_MS = 2_000;
/** The interval between checks of all connections, which take a while. */
const LOOK_EVERY_MS = 100;

interface Progress {
  readonly bytes: number;
  readonly sinceMs: number;
}

export class Connections {
  readonly #places: Places;
  readonly #spareMax: number;
  readonly #clock: Clock;
  /** Connections with a place, and their addresses. */
  readonly #placed = new Map<Socket, string>();
  /** The sockets without a request in progress, and since when; longest idle first. */
  readonly #resting = new Map<Socket, number>();
  /** The sockets on which only a part of a request has arrived. */
  readonly #unfinished = new Set<Socket>();
  /** Connections without a place, and since when; oldest first. */
  readonly #spare = new Map<Socket, number>();
  readonly #progress = new WeakMap<Socket, Progress>();
  #lookedAtMs = Number.NEGATIVE_INFINITY;

  constructor(limits: PortLimits, clock: Clock) {
    this.#places = connectionPlaces(limits);
    this.#spareMax = spareConnections(limits.connectionsMax);
    this.#clock = clock;
  }

  get size(): number {
    return this.#placed.size + this.#spare.size;
  }

  /** A client that just received an answer may be sending its next request. */
  get isExpectingMore(): boolean {
    const untilMs = this.#clock.now() - REST_MS;
    for (const sinceMs of this.#resting.values()) if (sinceMs > untilMs) return true;
    return false;
  }

  *all(): IterableIterator<Socket> {
    yield* this.#placed.keys();
    yield* this.#spare.keys();
  }

  open(socket: Socket): void {
    const address = socket.remoteAddress ?? "";
    const nowMs = this.#clock.now();
    socket.on("close", () => this.#forget(socket));
    const limit = this.#places.limitReachedBy(address);
    if (limit === undefined) {
      this.#place(socket, address);
      this.#resting.set(socket, nowMs);
      return;
    }
    this.#spare.set(socket, nowMs);
    if (this.#spare.size <= this.#spareMax) return;
    this.#places.refuse(limit);
    this.#thinOut(nowMs);
  }

  /** The beginning of a request has arrived, but no handler is called before the rest. */
  receive(socket: Socket): void {
    this.#resting.delete(socket);
    this.#unfinished.add(socket);
  }

  /** A request is handled on this connection. */
  begin(socket: Socket): void {
    this.#resting.delete(socket);
    if (this.#unfinished.size > 0) this.#unfinished.delete(socket);
  }

  /** The answer was sent. */
  end(socket: Socket): void {
    if (this.#placed.has(socket)) this.#resting.set(socket, this.#clock.now());
  }

  /** The connection is counted elsewhere from now on. */
  leave(socket: Socket): void {
    this.#forget(socket);
  }

  isSpare(socket: Socket): boolean {
    return this.#spare.size > 0 && this.#spare.has(socket);
  }

  /** Gives a spare connection a place, or returns why that is impossible. */
  admit(socket: Socket): string | undefined {
    const address = socket.remoteAddress ?? "";
    const limit = this.#places.limitReachedBy(address);
    if (limit !== undefined) {
      const isInTheWay = (other: Socket): boolean =>
        limit === "inAll" || this.#placed.get(other) === address;
      const idle = this.#longestResting(isInTheWay) ?? this.#stalled(isInTheWay);
      if (idle === undefined) return this.#places.refuse(limit);
      this.#drop(idle);
    }
    this.#spare.delete(socket);
    this.#place(socket, address);
    return undefined;
  }

  #longestResting(isInTheWay: (socket: Socket) => boolean): Socket | undefined {
    const untilMs = this.#clock.now() - REST_MS;
    for (const [socket, sinceMs] of this.#resting) {
      if (sinceMs > untilMs) return undefined;
      if (isInTheWay(socket)) return socket;
    }
    return undefined;
  }

  /** Progress is measured between two checks, so that requests have no cost. */
  #stalled(isInTheWay: (socket: Socket) => boolean): Socket | undefined {
    const nowMs = this.#clock.now();
    if (nowMs < this.#lookedAtMs + LOOK_EVERY_MS) return undefined;
    this.#lookedAtMs = nowMs;
    let stalled: Socket | undefined;
    for (const socket of this.#placed.keys()) {
      if (this.#resting.has(socket) || !this.#isClientsTurn(socket)) continue;
      const bytes = socket.bytesRead + socket.bytesWritten;
      const before = this.#progress.get(socket);
      if (before?.bytes !== bytes) this.#progress.set(socket, { bytes, sinceMs: nowMs });
      else if (nowMs - before.sinceMs >= STALLED_MS && isInTheWay(socket)) stalled ??= socket;
    }
    return stalled;
  }

  /** Whether a request waits for its client to send the rest of it, or to read the answer. */
  #isClientsTurn(socket: Socket): boolean {
    if (socket.writableLength > 0 || this.#unfinished.has(socket)) return true;
    return answerInFlight(socket)?.req.complete === false;
  }

  #place(socket: Socket, address: string): void {
    this.#placed.set(socket, address);
    this.#places.count(address, 1);
  }

  /**
   * Closes the oldest spare connection, which had time to send a request, or in a burst the newest
   * one.
   */
  #thinOut(nowMs: number): void {
    const spare = [...this.#spare];
    const oldest = spare[0];
    const newest = spare.at(-1);
    const one = oldest !== undefined && nowMs - oldest[1] >= REST_MS ? oldest : newest;
    if (one !== undefined) this.#drop(one[0]);
  }

  /** The place is free at once, although closing takes a moment. */
  #drop(socket: Socket): void {
    this.#forget(socket);
    socket.destroy();
  }

  #forget(socket: Socket): void {
    this.#spare.delete(socket);
    this.#resting.delete(socket);
    this.#unfinished.delete(socket);
    const address = this.#placed.get(socket);
    if (address === undefined) return;
    this.#placed.delete(socket);
    this.#places.count(address, -1);
  }
}

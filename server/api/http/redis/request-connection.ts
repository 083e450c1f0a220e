/**
 * The Redis connection of one HTTP request. Like a socket, it has back pressure in both directions,
 * so unread replies wait in the connection, within the account of memory.
 */

import { assert } from "../../../../raft/index.ts";
import type { ByteString } from "../../../kv/index.ts";
import { inMicrotask } from "../../../platform/clock.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import { EVERYBODY } from "../../access/keyring.ts";
import { Client } from "../../insight/index.ts";
import type { Connection, RespService } from "../../resp/index.ts";
import type { Deps } from "../deps.ts";
import type { RequestView } from "../request/request-view.ts";
import { LARGE_BYTES } from "../response/large-answers.ts";

/** A connection ends between two commands, so those without a reply were not executed. */
const NOT_EXECUTED =
  "-TRYAGAIN this node is stopping, or the token has changed; nothing was done\r\n";
const NOT_EXECUTED_HALF_CLOSED =
  "-ERR a blocking command needs a connection that is open in both directions; nothing was done\r\n";

export class RequestConnection {
  readonly #service: RespService;
  readonly #work: SlicedWork;
  readonly #connection: Connection;
  #state: "open" | "ended" | "closed" = "open";
  #unsent: Iterator<ByteString, ByteString> | undefined;
  #notExecuted = NOT_EXECUTED;
  #isPaused = false;
  #unread = "";
  #isFull = false;
  #wakeReader = (): void => {};

  constructor({ redis, caller, work }: Deps, request: RequestView) {
    assert(redis !== undefined, "every node and every store in memory executes Redis commands");
    this.#service = redis;
    this.#work = work;
    const { record, remoteAddress = "?" } = request;
    // The audit log gets each command that writes, instead of the request.
    if (record !== undefined) record.isWrite = false;
    const address = record?.address ?? `${remoteAddress}:0`;
    const principal = caller === EVERYBODY ? undefined : caller;
    const close = (): void => this.close();
    this.#connection = redis.connect({
      client: { ...redis.newClient(address, "?:0"), principal },
      observed: new Client("http", address, redis.activity.clock.now()),
      forwardedFor: record?.forwardedFor,
      destroy: close,
      port: {
        write: (text) => this.#keep(text),
        end: () => this.#end(),
        cutOff: close,
        pause: () => this.#setPaused(true),
        resume: () => this.#setPaused(false),
      },
    });
    request.whenGone?.(
      (who) => (who === "client" ? close() : this.#stop()),
      () => this.#halfClosed(),
    );
  }

  send(text: ByteString): void {
    if (this.#state !== "open") return;
    this.#connection.receive(Buffer.from(text, "latin1"));
  }

  sendAll(portions: Iterator<ByteString, ByteString>): void {
    this.#unsent = portions;
    if (!this.#sendPortion()) this.#work.add(() => this.#sendPortion());
  }

  /**
   * Resolves with the next part of the replies, which ends after `delimiter` if it has one, or with
   * undefined if the connection is lost. Must only be called while a reply is due.
   */
  async read(delimiter?: string): Promise<ByteString | undefined> {
    while (this.#unread === "" && this.#state === "open") {
      await new Promise<void>((resolve) => {
        this.#wakeReader = resolve;
        if (!this.#isFull) return;
        this.#isFull = false;
        this.#connection.drained();
      });
    }
    if (this.#state === "closed") return undefined;
    if (this.#unread === "") return this.#notExecuted;
    const at = delimiter === undefined ? -1 : this.#unread.indexOf(delimiter);
    const text = this.#unread.slice(0, at === -1 ? LARGE_BYTES : at + 1);
    this.#unread = this.#unread.slice(text.length);
    return text;
  }

  close(): void {
    this.#state = "closed";
    this.#unread = "";
    this.#wakeReader();
    // As with a socket, a connection does not learn of its end in the middle of a command.
    inMicrotask(() => this.#service.closed(this.#connection));
  }

  /** Returns true if nothing more can be sent now. */
  #sendPortion(): boolean {
    if (this.#unsent === undefined || this.#isPaused || this.#state !== "open") return true;
    const { done, value } = this.#unsent.next();
    if (done === true) this.#unsent = undefined;
    this.send(value);
    return done === true;
  }

  #stop(): void {
    this.#notExecuted = NOT_EXECUTED;
    this.#connection.stop();
  }

  #halfClosed(): void {
    if (this.#state === "open") this.#notExecuted = NOT_EXECUTED_HALF_CLOSED;
    this.#connection.halfClosed();
  }

  #setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused) this.#work.add(() => this.#sendPortion());
  }

  #keep(text: ByteString): boolean {
    this.#unread += text;
    this.#isFull = this.#unread.length >= LARGE_BYTES;
    this.#wakeReader();
    return !this.#isFull;
  }

  #end(): void {
    if (this.#state === "open") this.#state = "ended";
    this.#wakeReader();
  }
}

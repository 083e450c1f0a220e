/**
 * Sends requests on the client's own connections (docs/design/clients.md). As with `fetch`, all
 * clients of a process share the connections, and an idle one keeps no process running.
 */
import { SESSION_HEADER } from "../../contract.ts";
import type { Send, SendInit, SendResponse } from "../http-try.ts";
import { Connection, type Outgoing, type Owner } from "./connection.ts";
import type { Bytes, Runtime } from "./runtime.ts";

const READ_BYTES = 64 * 1024;
/** A connection that has answered this recently is taken to be open. */
const FRESH_MS = 5;
/** `fetch` would encode or drop other characters. */
const PLAIN_TARGET = /^[\w.~%/?&=:,;*!()@+$-]*$/u;
const HEADER_VALUE = /^[\t\x20-\x7e\x80-\xff]*$/u;
/** Joining a longer body to the head would cost more than a second piece does. */
const JOINED_BYTES_MAX = 16 * 1024;

let shared: Send | undefined;

export function sharedSend(runtime: Runtime): Send {
  shared ??= sendOn(runtime);
  return shared;
}

export function sendOn(runtime: Runtime): Send {
  const buffer = runtime.Buffer.allocUnsafe(READ_BYTES);
  const pools = new Map<string, Pool>();
  let last: Pool | undefined;
  const poolOf = (url: string): Pool => {
    const root = url.slice(0, url.indexOf("/", "https://".length) + 1);
    const pool = pools.get(root) ?? new Pool(runtime, root, buffer);
    pools.set(root, pool);
    return pool;
  };
  return (url, init) => {
    if (last === undefined || !url.startsWith(last.root)) last = poolOf(url);
    return last.send(url, init);
  };
}

/** The idle connections to one address. The client's slots limit their number. */
class Pool implements Owner {
  readonly runtime: Runtime;
  /** The origin with its slash. */
  readonly root: string;
  readonly origin: URL;
  readonly buffer: Bytes;
  /** The end of the request line, and the headers of every request. */
  readonly #common: string;
  /** The one that was used last is at the end. */
  readonly #idle: Connection[] = [];

  constructor(runtime: Runtime, root: string, buffer: Bytes) {
    this.runtime = runtime;
    this.root = root;
    this.origin = new URL(root);
    this.buffer = buffer;
    this.#common = ` HTTP/1.1\r\nhost: ${this.origin.host}\r\nuser-agent: raft-kv\r\naccept-encoding: identity\r\n`;
  }

  send(url: string, init: SendInit): Promise<SendResponse> {
    const request = this.#encode(url, init);
    if (request instanceof Error) return Promise.reject(request);
    const next = this.#idle.at(-1);
    const isRepeatable =
      init.isRepeatable ?? (init.method === "GET" || SESSION_HEADER in init.headers);
    if (next === undefined || (isRepeatable && this.runtime.now() - next.idleSinceMs < FRESH_MS))
      return this.#sendNow(request);
    return this.#sendAfterPoll(request);
  }

  onIdle(connection: Connection): void {
    this.#idle.push(connection);
  }

  onClosed(connection: Connection): void {
    const at = this.#idle.indexOf(connection);
    if (at >= 0) this.#idle.splice(at, 1);
  }

  /** A gateway that has forgotten this connection has forgotten those that were idle for longer. */
  onUnanswered({ idleSinceMs }: Connection): void {
    for (const older of this.#idle.filter((each) => each.idleSinceMs <= idleSinceMs))
      older.fail(undefined);
  }

  /**
   * A process that was busy or frozen has not seen yet that the other side has closed a connection.
   * The event loop polls all sockets between two of its turns.
   */
  async #sendAfterPoll(request: Outgoing): Promise<SendResponse> {
    await this.runtime.nextTurn();
    await this.runtime.nextTurn();
    const nowMs = this.runtime.now();
    for (const connection of this.#idle.filter((each) => each.isTooOldAt(nowMs)))
      connection.fail(undefined);
    return this.#sendNow(request);
  }

  #sendNow(request: Outgoing): Promise<SendResponse> {
    if (request.cancellation.isCancelled) return Promise.reject(request.cancellation.signal.reason);
    return (this.#idle.pop() ?? new Connection(this)).send(request);
  }

  #encode(url: string, { method, headers, body, cancellation }: SendInit): Outgoing | Error {
    let target = url.slice(this.root.length - 1);
    if (!PLAIN_TARGET.test(target)) {
      const { pathname, search } = new URL(url);
      target = pathname + search;
    }
    let head = `${method} ${target}${this.#common}`;
    for (const name in headers) {
      // A token from a file often ends with a line break, which `fetch` removes, too.
      const value = String(headers[name]).trim();
      if (!HEADER_VALUE.test(value)) return new TypeError(`the header ${name} is invalid`);
      head += `${name}: ${value}\r\n`;
    }
    const isText = typeof body === "string";
    const size = isText ? this.runtime.Buffer.byteLength(body) : (body?.length ?? 0);
    if (method !== "GET") head += `content-length: ${size}\r\n`;
    const isAscii = isText && size === body.length && size <= JOINED_BYTES_MAX;
    return { url, head: `${head}\r\n`, body, isAscii, cancellation };
  }
}

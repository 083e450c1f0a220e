/**
 * Puts the client's own connections in front of a `fetch`, without a network or real time. Each
 * request becomes bytes, and each response comes back as chunks.
 */
import { EventEmitter } from "node:events";
import { CLUSTER_HEADER, VALUE_BYTES_HEADER } from "../contract.ts";
import { Cancellation } from "../transport/cancellation.ts";
import { sendOn } from "../transport/connections/pool.ts";
import type { Runtime, Socket } from "../transport/connections/runtime.ts";
import type { Fetch, FetchResponse, StreamReader } from "../transport/http-try.ts";

type ConnectOptions = Parameters<Runtime["net"]["connect"]>[0];

/** A `FetchResponse` cannot list its headers. */
const HEADERS = [
  CLUSTER_HEADER,
  VALUE_BYTES_HEADER,
  "cache-control",
  "content-type",
  "retry-after",
];

export function overSockets(fetch: Fetch): Fetch {
  const connectBy = (scheme: string) => (options: ConnectOptions) =>
    new FakeSocket(fetch, scheme, options);
  const send = sendOn({
    net: { connect: connectBy("http"), isIP: () => 0 },
    tls: () => ({ connect: connectBy("https") }),
    Buffer,
    now: () => 0,
    nextTurn: async () => {},
  });
  return (url, init) => {
    const cancellation = new Cancellation();
    init.signal.addEventListener("abort", () => cancellation.cancel());
    return send(url, { ...init, cancellation });
  };
}

class FakeSocket extends EventEmitter implements Socket {
  readonly writableLength = 0;
  readonly #fetch: Fetch;
  readonly #scheme: string;
  readonly #onread: ConnectOptions["onread"];
  readonly #destroyed = new AbortController();
  #received = Buffer.alloc(0);
  #reader: StreamReader | undefined;

  constructor(fetch: Fetch, scheme: string, { onread }: ConnectOptions) {
    super();
    this.#fetch = fetch;
    this.#scheme = scheme;
    this.#onread = onread;
    queueMicrotask(() => {
      if (!this.#destroyed.signal.aborted)
        this.emit(scheme === "http" ? "connect" : "secureConnect");
    });
  }

  write(data: string | Uint8Array, encoding?: "latin1"): boolean {
    const bytes = typeof data === "string" ? Buffer.from(data, encoding) : data;
    this.#received = Buffer.concat([this.#received, bytes]);
    const end = this.#received.indexOf("\r\n\r\n");
    const [line = "", ...fields] = this.#received.toString("latin1", 0, end).split("\r\n");
    const all = Object.fromEntries(fields.map((field) => field.split(/: (.*)/u)));
    const { host, "content-length": length = 0, "user-agent": _, ...headers } = all;
    const content = this.#received.subarray(end + 4);
    if (content.length < Number(length)) return true;
    this.#received = Buffer.alloc(0);
    const [method = "", target = ""] = line.split(" ");
    const sent = typeof data === "string" ? content.toString() : new Uint8Array(content);
    const body = content.length === 0 ? null : sent;
    const { signal } = this.#destroyed;
    const init = { method, headers, body, signal, redirect: "manual" } as const;
    this.#fetch(`${this.#scheme}://${host}${target}`, init)
      .then((response) => this.#answer(response, target))
      .catch((error: unknown) => this.emit("error", error));
    return true;
  }

  destroy(): void {
    this.#destroyed.abort();
    this.#reader?.cancel().catch((error: unknown) => this.emit("error", error));
  }

  cork(): void {}
  uncork(): void {}
  pause(): void {}
  resume(): void {}
  ref(): void {}
  unref(): void {}
  setNoDelay(): void {}
  setKeepAlive(): void {}

  async #answer(response: FetchResponse, target: string): Promise<void> {
    const fields = HEADERS.flatMap((name) => {
      const value = response.headers.get(name);
      return value === null ? [] : `${name}: ${value}\r\n`;
    });
    this.#deliver(`HTTP/1.1 ${response.status}\r\n${fields.join("")}`);
    this.#deliver("transfer-encoding: chunked\r\n\r\n");
    // A test may delay `text` alone.
    const reader = /watch|raw=/u.test(target) ? response.body?.getReader() : undefined;
    this.#reader = reader;
    // The client may have destroyed the socket while the response was on its way.
    if (this.#destroyed.signal.aborted) await reader?.cancel();
    if (reader === undefined) this.#deliverChunk(Buffer.from(await response.text()));
    for (let next = await reader?.read(); next?.value; next = await reader?.read())
      this.#deliverChunk(next.value);
    this.#reader = undefined;
    this.#deliver("0\r\n\r\n");
  }

  #deliverChunk(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#deliver(`${bytes.length.toString(16)}\r\n${Buffer.from(bytes).toString("latin1")}\r\n`);
  }

  #deliver(text: string): void {
    const { buffer, callback } = this.#onread;
    for (let at = 0; at < text.length && !this.#destroyed.signal.aborted; at += buffer.length) {
      const piece = Buffer.from(text.slice(at, at + buffer.length), "latin1");
      buffer.set(piece);
      callback(piece.length);
    }
  }
}

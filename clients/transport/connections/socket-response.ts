/** A response on one of the client's connections, whose body may still be arriving. */
import type { SendResponse, StreamReader } from "../http-try.ts";
import type { ResponseHead } from "./response-head.ts";
import type { Bytes, Runtime } from "./runtime.ts";

/** The connection stops reading while more than this waits for a reader. */
const UNREAD_BYTES_MAX = 256 * 1024;

/** The connection, as long as the body has not ended. */
export interface BodySource {
  pause(): void;
  resume(): void;
  fail(error: unknown): void;
}

export class SocketResponse implements SendResponse {
  readonly url: string;
  readonly status: number;
  readonly headers: ResponseHead;
  readonly #runtime: Runtime;
  /** Undefined once the body has ended. */
  #source: BodySource | undefined;
  #failure: { readonly error: unknown } | undefined = undefined;
  #parts: Bytes[] = [];
  #unreadBytes = 0;
  #wake: (() => void) | undefined = undefined;

  constructor(url: string, head: ResponseHead, source: BodySource, runtime: Runtime) {
    this.url = url;
    this.status = head.status;
    this.headers = head;
    this.#source = source;
    this.#runtime = runtime;
  }

  get isComplete(): boolean {
    return this.#source === undefined;
  }

  /** Copies the bytes. */
  add(bytes: Bytes, start: number, end: number): void {
    const part = this.#runtime.Buffer.allocUnsafe(end - start);
    part.set(new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start));
    this.#parts.push(part);
    this.#unreadBytes += part.length;
    if (this.#unreadBytes > UNREAD_BYTES_MAX) this.#source?.pause();
    this.#wake?.();
  }

  /** Only the first end counts. */
  end(failure?: { readonly error: unknown }): void {
    if (this.#source === undefined) return;
    this.#source = undefined;
    this.#failure = failure;
    this.#wake?.();
  }

  async text(): Promise<string> {
    while (this.#source !== undefined) await this.#more();
    return this.#whole().toString("utf8");
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    while (this.#source !== undefined) await this.#more();
    // A small part shares its memory with other buffers of the process.
    return new Uint8Array(this.#whole()).buffer;
  }

  get body(): { getReader(): StreamReader } {
    return { getReader: () => ({ read: () => this.#read(), cancel: async () => this.#cancel() }) };
  }

  async #read(): Promise<{ readonly value?: Uint8Array | undefined }> {
    while (this.#parts.length === 0 && this.#source !== undefined) await this.#more();
    const part = this.#parts.shift();
    if (part === undefined && this.#failure !== undefined) throw this.#failure.error;
    return { value: part && new Uint8Array(part) };
  }

  #cancel(): void {
    const source = this.#source;
    this.#parts = [];
    this.end();
    source?.fail(new Error("the reader has cancelled the response"));
  }

  #whole(): Bytes {
    if (this.#failure !== undefined) throw this.#failure.error;
    const parts = this.#parts;
    return (parts.length === 1 && parts[0]) || this.#runtime.Buffer.concat(parts);
  }

  #more(): Promise<void> {
    if (this.#unreadBytes > UNREAD_BYTES_MAX) this.#source?.resume();
    this.#unreadBytes = 0;
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}

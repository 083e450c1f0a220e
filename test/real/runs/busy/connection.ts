/**
 * Connections that only write values, on bare sockets. The load shares its cores with the nodes,
 * and with a client library it could not offer three times their capacity.
 */
import { connect, type Socket } from "node:net";

/** How long a client waits for the answer to a write that it has sent. */
export const TIMEOUT_MS = 5_000;
const UNSENT_BYTES_MAX = 1024 * 1024;

export type Outcome = "succeeded" | "refused" | "unanswered";

export interface Write {
  readonly key: string;
  readonly value: Buffer;
  readonly sentAtMs: number;
  /** Is called once. */
  readonly end: (outcome: Outcome) => void;
}

export abstract class Connection {
  /** The unanswered writes by their numbers, the oldest first. */
  protected readonly pending = new Map<number, Write>();
  readonly #socket: Socket;

  constructor(address: string) {
    const [host = "", port = ""] = address.split(":");
    this.#socket = connect({ host, port: Number(port), noDelay: true })
      .on("data", (bytes: Buffer) => this.receive(bytes))
      // The writes of a failed connection are counted as unanswered when it closes.
      .on("error", () => {})
      .on("close", () => {
        for (const number of this.pending.keys()) this.end(number, "unanswered");
      });
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  /** False while the server slows this client down. */
  get takesMore(): boolean {
    return this.#socket.writableLength < UNSENT_BYTES_MAX;
  }

  abstract write(write: Write): void;

  expire(nowMs: number): void {
    for (const [number, { sentAtMs }] of this.pending) {
      if (nowMs - sentAtMs < TIMEOUT_MS) return;
      this.cancel(number);
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  protected abstract receive(bytes: Buffer): void;

  /** Clients of HTTP and Redis can only give up a write together with its connection. */
  protected cancel(_number: number): void {
    this.close();
  }

  /** Everything that is sent during one event takes one system call. */
  protected send(...parts: readonly (Buffer | string)[]): void {
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(() => this.#socket.uncork());
    }
    for (const part of parts) this.#socket.write(part, "latin1");
  }

  protected end(number: number, outcome: Outcome): void {
    const write = this.pending.get(number);
    this.pending.delete(number);
    write?.end(outcome);
  }
}

/** A pipeline of `SET`. */
export class RedisConnection extends Connection {
  #sent = 0;
  #answered = 0;
  #rest = "";

  write(write: Write): void {
    const { key, value } = write;
    this.#sent += 1;
    this.pending.set(this.#sent, write);
    this.send(`*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${value.length}\r\n`, value, "\r\n");
  }

  protected receive(bytes: Buffer): void {
    const replies = (this.#rest + bytes.toString("latin1")).split("\r\n");
    this.#rest = replies.pop() ?? "";
    for (const reply of replies) {
      this.#answered += 1;
      this.end(this.#answered, reply === "+OK" ? "succeeded" : "refused");
    }
  }
}

/** One `PUT` at a time. */
export class HttpConnection extends Connection {
  #received = "";

  write(write: Write): void {
    const { key, value } = write;
    this.pending.set(0, write);
    const headers = `Host: 127.0.0.1\r\nContent-Length: ${value.length}`;
    this.send(`PUT /v1/kv/${key} HTTP/1.1\r\n${headers}\r\n\r\n`, value);
  }

  protected receive(bytes: Buffer): void {
    this.#received += bytes.toString("latin1");
    const [head = "", body] = this.#received.split("\r\n\r\n");
    const length = Number(/^content-length: (\d+)/imu.exec(head)?.[1] ?? 0);
    if (body === undefined || body.length < length) return;
    this.#received = "";
    if (/^connection: close/imu.test(head)) this.close();
    this.end(0, head.startsWith("HTTP/1.1 2") ? "succeeded" : "refused");
  }
}

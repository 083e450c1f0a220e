/** All peer traffic towards a node shares one link with one queue, which loses nothing. */
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";

const TICK_MS = 5;
const PACKET_BYTES = 8 * 1024;
/** The default of Linux: a thousand packets. */
const QUEUE_BYTES_MAX = 1_500_000;
const BYTES_PER_MS_OF_MBIT = 125;

export class ThinLink {
  readonly #server: Server;
  readonly #timer = setInterval(() => this.#forward(), TICK_MS);
  readonly #bytesPerMs: number;
  readonly #queue: { readonly to: Socket; readonly bytes: Buffer }[] = [];
  readonly #paused = new Set<Socket>();
  #queuedBytes = 0;
  #creditBytes = 0;
  #forwardedMs = performance.now();

  /** `target` is the address at which the node listens for its peers. */
  constructor(target: string, mbitPerSecond: number) {
    const [host = "", port = ""] = target.split(":");
    this.#bytesPerMs = mbitPerSecond * BYTES_PER_MS_OF_MBIT;
    this.#server = createServer({ noDelay: true }, (from) => {
      const to = connect({ host, port: Number(port), noDelay: true });
      const end = (): void => {
        from.destroy();
        to.destroy();
      };
      for (const socket of [from, to]) socket.on("error", end).on("close", end);
      to.pipe(from);
      from.on("data", (bytes: Buffer) => this.#enqueue(from, to, bytes));
    });
  }

  /** Resolves with the address for the other nodes. */
  async listen(port: number): Promise<string> {
    await once(this.#server.listen(port, "127.0.0.1"), "listening");
    return `127.0.0.1:${port}`;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#server.close();
  }

  #enqueue(from: Socket, to: Socket, bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += PACKET_BYTES) {
      this.#queue.push({ to, bytes: bytes.subarray(at, at + PACKET_BYTES) });
    }
    this.#queuedBytes += bytes.length;
    if (this.#queuedBytes >= QUEUE_BYTES_MAX) this.#paused.add(from.pause());
  }

  #forward(): void {
    const nowMs = performance.now();
    this.#creditBytes += (nowMs - this.#forwardedMs) * this.#bytesPerMs;
    this.#forwardedMs = nowMs;
    for (let [next] = this.#queue; next !== undefined; [next] = this.#queue) {
      if (next.bytes.length > this.#creditBytes) break;
      this.#queue.shift();
      this.#creditBytes -= next.bytes.length;
      this.#queuedBytes -= next.bytes.length;
      next.to.write(next.bytes);
    }
    if (this.#queue.length === 0) this.#creditBytes = Math.min(this.#creditBytes, PACKET_BYTES);
    if (this.#queuedBytes >= QUEUE_BYTES_MAX) return;
    for (const socket of this.#paused) socket.resume();
    this.#paused.clear();
  }
}

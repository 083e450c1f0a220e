/**
 * A response without an end, from a simulated process to a client behind promises. Each piece
 * arrives some time after it was written. Either side may end the response, and so does the end of
 * the process.
 */
import type { StreamReader } from "../../../../clients/transport/http-try.ts";
import type {
  OpenedStream,
  StreamEvents,
} from "../../../../server/api/http/request/request-view.ts";
import type { Process } from "../node/node-parts.ts";
import type { Scheduler } from "./scheduler.ts";

type Piece = { readonly value?: Uint8Array };

const LATENCY_MS = 1;
/** A client with more unsent bytes than this counts as slow. */
const UNSENT_BYTES = 1_000;

export class SimulatedStream implements StreamReader {
  /** Called once, when the stream has ended. */
  onEnd: () => void = () => {};
  readonly #scheduler: Scheduler;
  readonly #process: Process;
  readonly #events: StreamEvents;
  #arrived: Uint8Array[] = [];
  #reading: ((piece: Piece) => void) | undefined;
  #unsentBytes = 0;
  #isSlow = false;
  #isOver = false;

  constructor(scheduler: Scheduler, process: Process, events: StreamEvents) {
    this.#scheduler = scheduler;
    this.#process = process;
    this.#events = events;
  }

  /** The server's side of the stream. */
  get sink(): OpenedStream["sink"] {
    const unsentBytes = () => this.#unsentBytes;
    return {
      get unsentBytes() {
        return unsentBytes();
      },
      write: (bytes) => this.#write(bytes),
      end: () => void this.#scheduler.after(LATENCY_MS, () => this.finish()),
    };
  }

  read(): Promise<Piece> {
    return new Promise((resolve) => {
      const value = this.#arrived.shift();
      if (value !== undefined) resolve({ value });
      else if (this.#isOver) resolve({});
      else this.#reading = resolve;
    });
  }

  cancel(): Promise<void> {
    this.finish();
    return Promise.resolve();
  }

  /** Ends the stream, and drops the pieces that have not arrived yet. */
  finish(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#reading?.({});
    this.#scheduler.wake();
    this.#process.clock.deliver(() => this.#events.closed());
    this.onEnd();
  }

  #write(bytes: Uint8Array): boolean {
    const piece = new Uint8Array(bytes);
    this.#unsentBytes += piece.length;
    this.#scheduler.after(LATENCY_MS, () => this.#arrive(piece));
    this.#isSlow ||= this.#unsentBytes > UNSENT_BYTES;
    return !this.#isSlow;
  }

  #arrive(value: Uint8Array): void {
    this.#unsentBytes -= value.length;
    if (this.#isOver) return;
    const reading = this.#reading;
    this.#reading = undefined;
    if (reading === undefined) this.#arrived.push(value);
    else reading({ value });
    this.#scheduler.wake();
    if (!this.#isSlow || this.#unsentBytes > 0) return;
    this.#isSlow = false;
    this.#process.clock.deliver(() => this.#events.drained());
  }
}

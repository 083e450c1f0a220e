/**
 * Server-sent events (WHATWG HTML, section 9.2), for EventSource and curl. The id of an event is
 * the revision to resume from, and a browser sends the last one when it reconnects. So an event has
 * no id if resuming after it would miss a change.
 */
import { assert } from "../../../raft/index.ts";
import { progressed, stepsFor } from "../../platform/progress.ts";
import { buffersOf, type Chunk, type Format } from "./format.ts";
import type { Subscriber } from "./subscriber.ts";

/** The output of the events. */
export interface EventSink {
  /** Returns false if the writer must wait until it was drained. */
  write(bytes: Uint8Array): boolean;
  end(): void;
  /** Closes the connection at once, if there is one. */
  destroy?(): void;
  readonly unsentBytes: number;
}

/**
 * The last id of a stream that cannot be resumed. A client that returns with it is told to stop.
 */
export const NOT_RESUMABLE = "compacted";

/** Only JSON that was sent with line ends has any, between its tokens. */
const LINE_ENDS = /[\r\n]+/gu;

export const EVENT_FORMAT: Format = {
  name: "events",
  before: (revision) => `${revision === undefined ? "" : `id: ${revision}\n`}event: change\ndata: `,
  after: "\n\n",
  rewrite: (json) => json.replace(LINE_ENDS, " "),
};

const COMMENT = Buffer.from(":\n\n");
/** TLS copies what a socket gets, so a large revision would be in memory once for each watcher. */
const PIECE_BYTES = 64 * 1024;

export class EventStream implements Subscriber {
  /** The messages of which the sink has not got `#rest` yet. */
  held: readonly Chunk[] = [];
  /** How much the sink has got of all messages that were held. */
  writtenBytes = 0;
  #rest: Iterator<Buffer> | undefined;
  readonly #sink: EventSink;

  constructor(sink: EventSink) {
    this.#sink = sink;
  }

  get unsentBytes(): number {
    return this.#sink.unsentBytes;
  }

  changes(messages: readonly Chunk[]): boolean {
    assert(this.held.length === 0, "no message begins within another one");
    const [only] = messages;
    if (messages.length === 1 && Buffer.isBuffer(only) && only.length <= PIECE_BYTES) {
      return this.#sink.write(only);
    }
    this.held = messages;
    this.#rest = piecesOf(messages);
    return this.writeRest();
  }

  /** Must be called when the sink is drained. Returns whether it can take further events. */
  writeRest(): boolean {
    for (let next = this.#rest?.next(); next?.done === false; next = this.#rest?.next()) {
      const piece = next.value;
      this.writtenBytes += piece.length;
      progressed(stepsFor(piece.length));
      if (!this.#sink.write(piece)) return false;
    }
    this.#dropRest();
    return true;
  }

  records(messages: readonly Chunk[]): boolean {
    return this.changes(messages);
  }

  synced(revision: number): boolean {
    return this.#send("synced", { revision }, revision);
  }

  progress(revision: number, hasLeader: boolean): boolean {
    return this.#send("progress", { revision, leader: hasLeader }, revision);
  }

  idle(): boolean {
    return this.#sink.write(COMMENT);
  }

  compacted(oldestRevision: number, isLast: boolean): boolean {
    return this.#send("compacted", { oldestRevision }, isLast ? NOT_RESUMABLE : "");
  }

  reset(): boolean {
    return this.#send("reset", {}, "");
  }

  /** A value is not encoded for a socket that is full. A cut event must not look whole. */
  end(): void {
    if (this.held.every((chunk) => Buffer.isBuffer(chunk))) while (!this.writeRest());
    if (this.#rest !== undefined && this.#sink.destroy !== undefined) this.abort();
    else {
      this.#dropRest();
      this.#sink.end();
    }
  }

  abort(): void {
    this.#dropRest();
    this.#sink.destroy?.();
  }

  #dropRest(): void {
    this.held = [];
    this.#rest = undefined;
  }

  #send(event: string, data: object, id: number | string): boolean {
    const text = `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
    return this.#sink.write(Buffer.from(text));
  }
}

function* piecesOf(chunks: readonly Chunk[]): IterableIterator<Buffer> {
  for (const buffer of buffersOf(chunks)) {
    for (let at = 0; at < buffer.length; at += PIECE_BYTES) {
      yield buffer.subarray(at, at + PIECE_BYTES);
    }
  }
}

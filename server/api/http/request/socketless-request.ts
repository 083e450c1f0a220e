/** What the requests that come without a socket share (fetch-request.ts, local-request.ts). */
import type { OpenedStream, StreamEvents } from "./request-view.ts";

export abstract class SocketlessRequest<Given extends Pick<Request, "method" | "signal">> {
  readonly method: string;
  readonly target: string;
  readonly awaitsContinue = false;
  readonly remoteAddress: string | undefined;
  protected readonly given: Given;

  constructor(given: Given, target: string, remoteAddress?: string) {
    this.method = given.method;
    this.target = target;
    this.remoteAddress = remoteAddress;
    this.given = given;
  }

  /**
   * A server aborts the request of a client that has disconnected, and other callers can do the
   * same.
   */
  whenGone(run: (who: "client" | "server") => void): void {
    this.given.signal.addEventListener("abort", () => run("client"), { once: true });
  }

  /** The body of the answer is a stream. */
  openStream(headers: Record<string, string>, { drained, closed }: StreamEvents): OpenedStream {
    const pipe = new TransformStream<Uint8Array, Uint8Array>();
    const writer = pipe.writable.getWriter();
    writer.closed.then(closed, closed);
    const sink = {
      unsentBytes: 0,
      write(bytes: Uint8Array): boolean {
        // `closed` reports that nobody reads any more.
        writer.write(bytes).catch(() => {});
        sink.unsentBytes = bytes.length;
        writer.ready.then(drained, () => {});
        return false;
      },
      end: () => void writer.close().catch(() => {}),
    };
    return { answer: { status: 200, headers: { ...headers }, body: pipe.readable }, sink };
  }
}

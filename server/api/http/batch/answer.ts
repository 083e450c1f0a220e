/**
 * The response to a batch: one line of JSON for each call. Usually all calls end together, and the
 * response is one short text. Otherwise it is streamed, so that a slow call delays no other.
 *
 * Invariant: a response whose values exceed LARGE_BYTES has reserved them in the memory account.
 */
import { BATCH_TYPE, LIMITS } from "../../../../clients/contract.ts";
import type { Timer } from "../../../../raft/index.ts";
import type { Deps } from "../deps.ts";
import type { AnswerRoom, RequestView } from "../request/request-view.ts";
import { type PlainResponse, plainHeaders } from "../response/answer.ts";
import { type Habits, LARGE_BYTES, LargeAnswer } from "../response/large-answers.ts";
import type { BatchedRequest } from "./calls.ts";

/** The writes of one batch may be in entries that commit a few milliseconds apart. */
const NEIGHBOURS_MS = 10;

/** The answer to a write that has large results. */
interface LargeLine {
  readonly head: string;
  readonly reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly request: BatchedRequest;
}

export class BatchAnswer implements AnswerRoom {
  readonly response: Promise<PlainResponse>;
  readonly #deps: Pick<Deps, "answers" | "clock">;
  readonly #request: RequestView;
  readonly #pieces = this.#inPieces();
  /** Undefined once the answer has begun. */
  #respond: ((response: PlainResponse) => void) | undefined;
  #unanswered: number;
  #lines = "";
  readonly #largeLines: LargeLine[] = [];
  #valueBytes = 0;
  #valueBytesMax = LARGE_BYTES;
  #stream: LargeAnswer | undefined;
  #nextPiece: IteratorResult<Uint8Array, undefined> = { done: true, value: undefined };
  #timer: Timer | undefined;
  #wake: (() => void) | undefined;
  #isOver = false;

  constructor(deps: Pick<Deps, "answers" | "clock">, request: RequestView, calls: number) {
    this.#deps = deps;
    this.#request = request;
    this.#unanswered = calls;
    this.response = new Promise((resolve) => {
      this.#respond = resolve;
    });
  }

  take(bytes: number): boolean {
    const valueBytes = this.#valueBytes + bytes;
    if (valueBytes > LARGE_BYTES && this.#stream === undefined) this.#reserve();
    if (valueBytes > this.#valueBytesMax) return false;
    this.#valueBytes = valueBytes;
    return true;
  }

  #reserve(): void {
    const { batchValueBytesMax: bytes } = LIMITS;
    const stream = this.#deps.answers.begin(this.#request, "value", bytes, this.#habits);
    if (!(stream instanceof LargeAnswer)) return;
    this.#stream = stream;
    this.#valueBytesMax = bytes;
  }

  /** `at` is the position of the call in the batch. */
  add(at: number, request: BatchedRequest, { status, headers, body }: PlainResponse): void {
    request.record?.answered(status);
    const seconds = headers["Retry-After"];
    const retryAfter = seconds === undefined ? "" : `,"retryAfter":${seconds}`;
    const head = `{"call":${at},"status":${status}${retryAfter}`;
    if (body instanceof ReadableStream) {
      this.#largeLines.push({ head, reader: body.getReader(), request });
      if (this.#isOver) this.#cancelLargeLines();
    } else {
      const line = `${head}${memberOf(body)}}\n`;
      this.#lines += line;
      request.complete(line.length);
    }
    this.#unanswered -= 1;
    if (this.#respond === undefined) this.#wake?.();
    else if (this.#unanswered === 0) this.#begin();
    else this.#timer ??= this.#deps.clock.after(NEIGHBOURS_MS, () => this.#begin());
  }

  #begin(): void {
    this.#timer?.cancel();
    const respond = this.#respond;
    this.#respond = undefined;
    const headers: Record<string, string> = { ...plainHeaders(), "Content-Type": BATCH_TYPE };
    const isWhole = this.#unanswered === 0 && this.#largeLines.length === 0;
    if (isWhole && this.#stream === undefined && this.#lines.length <= 2 * LARGE_BYTES) {
      respond?.({ status: 200, headers, body: this.#lines });
      return;
    }
    // nginx would keep the first lines back until its buffer is full.
    if (!isWhole) headers["X-Accel-Buffering"] = "no";
    const { answers } = this.#deps;
    this.#stream ??= answers.beginUnasked(this.#request, "value", this.#lines.length, this.#habits);
    respond?.(this.#stream.send(headers, { next: () => this.#nextPiece }));
  }

  get #habits(): Habits {
    return {
      schedule: (work, create) => {
        const give = (piece: IteratorResult<Uint8Array, undefined>): void => {
          this.#nextPiece = piece;
          work.add(() => {
            create();
            return true;
          });
        };
        // A large result that was aborted leaves its line incomplete, which the client notices.
        this.#pieces.next().then(give, () => give({ done: true, value: undefined }));
      },
      ended: () => {
        this.#isOver = true;
        this.#cancelLargeLines();
      },
    };
  }

  #cancelLargeLines(): void {
    // A stream that has failed has given its memory back already.
    for (const { reader } of this.#largeLines.splice(0)) reader.cancel().catch(() => undefined);
  }

  async *#inPieces(): AsyncGenerator<Uint8Array, undefined> {
    for (;;) {
      const [large] = this.#largeLines;
      if (this.#lines !== "") {
        const piece = Buffer.from(this.#lines);
        this.#lines = "";
        yield piece;
      } else if (large !== undefined) {
        yield* piecesOf(large);
        this.#largeLines.shift();
      } else if (this.#unanswered === 0) return undefined;
      else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}

/** A stored JSON value keeps its line breaks, so an answer with one becomes a string. */
function memberOf(body: string | Uint8Array | null): string {
  if (body === null) return "";
  if (typeof body !== "string") return `,"base64":"${Buffer.from(body).toString("base64")}"`;
  const json = body.slice(0, -1);
  return json.includes("\n") ? `,"text":${JSON.stringify(json)}` : `,"body":${json}`;
}

async function* piecesOf({ head, reader, request }: LargeLine): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder();
  let bytes = 0;
  try {
    yield Buffer.from(`${head},"text":"`);
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      bytes += read.value.length;
      yield Buffer.from(JSON.stringify(decoder.decode(read.value, { stream: true })).slice(1, -1));
    }
    yield Buffer.from('"}\n');
  } finally {
    request.complete(bytes);
  }
}

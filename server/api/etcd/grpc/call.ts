/**
 * One gRPC call on a stream of HTTP/2. Its method is called once the caller is known. What arrives
 * before that waits, within the window of the stream.
 */

import type { Clock, Timer } from "../../../../raft/index.ts";
import type { SiteCheck } from "../../http/index.ts";
import { checkBrowser } from "../browsers.ts";
import type { Receiver, Stream } from "../http2/stream.ts";
import type { Caller, Done, Inlet, Method, Pieces, StreamMethod, UnaryMethod } from "../method.ts";
import type { Methods } from "../methods.ts";
import { CODES, NO_LEADER, OK, REPEAT, Status } from "../status.ts";
import type { Client, Visitor, Visitors } from "../visitors.ts";
import { PROTOBUF } from "../wire/form.ts";
import { deadlineMs } from "./deadline.ts";
import { HEAD, loneHeaders, trailers } from "./headers.ts";
import { MessageReader } from "./message-reader.ts";

export interface CallParts {
  readonly methods: Pick<Methods, "find">;
  readonly visitors: Visitors;
  readonly client: Client;
  readonly sites: SiteCheck;
  readonly leadership: Leadership;
  readonly clock: Pick<Clock, "after">;
  /** Called once, when the call causes no more work. */
  readonly released: () => void;
}

/** For calls that a client only wants while there is a leader. */
export interface Leadership {
  readonly exists: boolean;
  /** Calls `lost` when there is no leader for long. Returns how to stop that. */
  follow(lost: () => void): () => void;
}

/** Messages of a stream that arrive before its caller is known. */
const WAITING_MAX = 1_000;
const TOO_MANY_MESSAGES = new Status(
  CODES.internal,
  "raft-kv: the request has more messages than its method takes",
);
const DEADLINE_EXCEEDED = new Status(CODES.deadlineExceeded, "context deadline exceeded");
const NO_TIMEOUT = new Status(CODES.internal, "malformed grpc-timeout");
const NO_MESSAGE = new Status(CODES.internal, "raft-kv: the request has no message");

export class Call implements Receiver, Caller {
  readonly #parts: CallParts;
  readonly #messages = new MessageReader();
  #path = "";
  #token: string | undefined;
  #needsLeader = false;
  #timeout: string | undefined;
  #deadline: Timer | undefined;
  #stream: Stream | undefined;
  #method: Method | undefined;
  #visitor: Visitor | undefined;
  /** Messages that no method has taken yet. */
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #inlet: Inlet | undefined;
  #isFinished = false;
  /** The caller is looked up, or a unary method is called. */
  #host: string | undefined;
  #origin: string | undefined;
  #isBusy = false;
  #hasHead = false;
  #isOver = false;
  readonly #endings: (() => void)[] = [];

  constructor(parts: CallParts) {
    this.#parts = parts;
    this.#endings.push(parts.released);
  }

  header(name: string, value: string): void {
    if (name === ":path") this.#path = value;
    else if (name === "token" || name === "authorization") this.#token = value;
    else if (name === "hasleader") this.#needsLeader = value === "true";
    else if (name === "grpc-timeout") this.#timeout = value;
    else if (name === ":authority") this.#host = value;
    else if (name === "origin") this.#origin = value;
  }

  opened(stream: Stream): void {
    this.#stream = stream;
    const { methods, visitors, sites, leadership, client } = this.#parts;
    const refusal = checkBrowser(sites, this.#origin, this.#host);
    if (refusal !== undefined) {
      this.#end(refusal);
      return;
    }
    this.#method = methods.find(this.#path);
    if (this.#method === undefined) {
      this.#end(unknownMethod(this.#path));
      return;
    }
    if (this.#needsLeader && !leadership.exists) {
      this.#end(NO_LEADER);
      return;
    }
    if (this.#timeout !== undefined && !this.#setDeadline(this.#timeout)) {
      this.#end(NO_TIMEOUT);
      return;
    }
    if (this.#method.isForStrangers === true) {
      this.#begin(visitors.strangerFrom(client.address));
      return;
    }
    this.#isBusy = true;
    visitors.admit({ token: this.#token, ...client }, (visitor) => {
      this.#isBusy = false;
      if (this.#isOver) this.#release();
      else if (visitor instanceof Status) this.#refuse(visitor);
      else this.#begin(visitor);
    });
  }

  /** Returns false if the text is no time. */
  #setDeadline(text: string): boolean {
    const delayMs = deadlineMs(text);
    if (delayMs === undefined) return false;
    this.#deadline = this.#parts.clock.after(delayMs, () => this.#end(DEADLINE_EXCEEDED));
    return true;
  }

  #begin(visitor: Visitor): void {
    this.#visitor = visitor;
    if (this.#method?.kind === "stream") this.#open(this.#method, visitor);
    if (this.#inlet !== undefined) {
      for (const message of this.#waiting.splice(0)) {
        if (!this.#isOver) this.#inlet.receive(message);
      }
      this.#waitingBytes = 0;
    }
    if (this.#isFinished) this.#finish(visitor);
  }

  data(bytes: Buffer): void {
    const refusal = this.#messages.read(bytes, (message) => {
      if (this.#isOver) return;
      if (this.#inlet === undefined) this.#wait(message);
      else this.#inlet.receive(message);
    });
    if (refusal !== undefined) this.#end(refusal);
  }

  #wait(message: Buffer): void {
    const most = this.#method?.kind === "unary" ? 1 : WAITING_MAX;
    if (this.#waiting.length === most) {
      this.#end(TOO_MANY_MESSAGES);
      return;
    }
    // A short message must not keep the whole chunk in memory that it came in.
    const isShort = message.length < message.buffer.byteLength / 2;
    this.#waiting.push(isShort ? Buffer.from(message) : message);
    this.#waitingBytes += message.length;
  }

  finished(): void {
    this.#isFinished = true;
    if (this.#visitor !== undefined) this.#finish(this.#visitor);
  }

  #finish(visitor: Visitor): void {
    if (this.#method?.kind === "unary") this.#call(this.#method, visitor);
    else this.#inlet?.finished();
  }

  drained(): void {
    this.#inlet?.drained();
  }

  get isWaiting(): boolean {
    return !this.#isOver;
  }

  get heldBytes(): number {
    return this.#messages.pendingBytes + this.#waitingBytes;
  }

  cancelled(): void {
    this.#isOver = true;
    this.#deadline?.cancel();
    if (!this.#isBusy) this.#release();
  }

  #call(method: UnaryMethod, visitor: Visitor): void {
    const [message] = this.#waiting;
    if (message === undefined) {
      this.#end(NO_MESSAGE);
      return;
    }
    this.#isBusy = true;
    const done: Done = (answer) => {
      this.#isBusy = false;
      if (this.#isOver) return this.#release();
      if (answer instanceof Status) return this.#refuse(answer);
      this.#isOver = true;
      this.#release();
      if ("pieces" in answer) this.#answerLong(answer);
      else this.#stream?.answer(HEAD, answer, trailers(OK));
    };
    method.call(visitor, PROTOBUF, message, done, this);
  }

  #answerLong({ pieces }: Pieces): void {
    this.#stream?.respond(HEAD);
    for (const piece of pieces) this.#stream?.write(piece);
    this.#stream?.end(trailers(OK));
  }

  #open(method: StreamMethod, visitor: Visitor): void {
    this.#endings.push(visitor.stay((status) => this.#end(status)));
    if (this.#needsLeader) {
      this.#endings.push(this.#parts.leadership.follow(() => this.#end(NO_LEADER)));
    }
    this.#inlet = method.open(visitor, PROTOBUF, {
      send: (message) => this.#send(message),
      end: (status) => this.#end(status),
    });
    if (this.#isOver) this.#inlet.closed();
  }

  #send(message: Buffer): boolean {
    if (this.#isOver || this.#stream === undefined) return true;
    if (!this.#hasHead) this.#stream.respond(HEAD);
    this.#hasHead = true;
    return this.#stream.write(message);
  }

  #refuse(status: Status): void {
    const canRepeat = status.isPostponed && this.#method?.kind === "unary";
    this.#end(canRepeat ? REPEAT : status);
  }

  #end(status: Status): void {
    if (this.#isOver) return;
    this.#isOver = true;
    // A method that was called still causes work.
    if (!this.#isBusy) this.#release();
    this.#stream?.end(this.#hasHead ? trailers(status) : loneHeaders(status));
  }

  #release(): void {
    this.#deadline?.cancel();
    for (const end of this.#endings.splice(0)) end();
    this.#inlet?.closed();
  }
}

function unknownMethod(path: string): Status {
  return new Status(CODES.unimplemented, `unknown method ${path.slice(0, 100)}`);
}

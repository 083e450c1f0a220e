/** A watcher that records its events. */
import { buffersOf, type Chunk, POLL_FORMAT, type Subscriber, type Watcher } from "../index.ts";

export interface HeardChange {
  readonly type: "put" | "delete";
  readonly cause: string;
  readonly key: string;
  readonly value?: unknown;
  readonly previous?: { readonly value: unknown; readonly revision: number };
  readonly omitted?: string;
}

export interface HeardMessage {
  readonly revision: number;
  readonly part?: number;
  readonly last?: boolean;
  readonly changes: readonly HeardChange[];
}

export class Listener implements Subscriber {
  static readonly format = POLL_FORMAT;
  watcher: Watcher | undefined;
  /** While this is set, it accepts only one message. */
  isSlow = false;
  hasEnded = false;
  unsentBytes = 0;
  /** The revision from which the watcher could resume. */
  revision = 0;
  readonly messages: HeardMessage[] = [];
  present: HeardMessage[] = [];
  readonly said: string[] = [];

  changes(chunks: readonly Chunk[], revision: number, isPart: boolean): boolean {
    const messages = Buffer.concat([...buffersOf(chunks)]);
    this.messages.push(...parse(messages));
    if (!isPart) this.revision = revision;
    return this.#take(messages.length);
  }

  records(chunks: readonly Chunk[]): boolean {
    const messages = Buffer.concat([...buffersOf(chunks)]);
    this.present.push(...parse(messages));
    return this.#take(messages.length);
  }

  synced(revision: number): boolean {
    this.revision = revision;
    return this.#say("synced");
  }

  progress(revision: number, hasLeader: boolean): boolean {
    this.revision = revision;
    return this.#say(hasLeader ? "progress" : "progress without a leader");
  }

  idle(): boolean {
    return this.#say("idle");
  }

  compacted(oldest: number, isLast: boolean): boolean {
    return this.#say(`compacted ${oldest}${isLast ? ", the end" : ""}`);
  }

  reset(): boolean {
    this.present = [];
    return this.#say("reset");
  }

  end(): void {
    this.hasEnded = true;
  }

  abort(): void {
    this.said.push("aborted");
  }

  /** Accepts the unsent messages, and then further ones. */
  drain(): void {
    this.unsentBytes = 0;
    this.watcher?.drained();
  }

  #say(word: string): boolean {
    this.said.push(word);
    return this.#take(word.length);
  }

  #take(byteCount: number): boolean {
    if (this.isSlow) this.unsentBytes += byteCount;
    return !this.isSlow;
  }
}

function parse(messages: Buffer): readonly HeardMessage[] {
  return JSON.parse(`[${messages.toString().slice(0, -1)}]`);
}

/**
 * One watch of a stream: a place in history, and the events that were found after it and are not
 * sent yet. The events of one revision are sent together.
 */
import type { Interest } from "../../watch/index.ts";
import { bytesOfEvents, type Change, type Event } from "./event.ts";
import type { LongResponse } from "./long-response.ts";
import type { WatchStream } from "./watch-stream.ts";

export interface Wishes {
  readonly interest: Interest;
  readonly puts: boolean;
  readonly deletions: boolean;
  readonly previous: boolean;
  /** Long messages may be divided. */
  readonly fragment: boolean;
  readonly progress: boolean;
}

/** Shared by all watches without events, so nothing is added to it. */
const NONE: Event[] = [];

/** Encoding an event takes about as long as encoding so many bytes of values. */
const EVENT_BYTES = 1_000;
const LARGE_BYTES = 8 * 1024 * 1024;

export class Watch {
  readonly id: number;
  readonly stream: WatchStream;
  readonly wishes: Wishes;
  /** The first revision that the client does not know, as far as it is of interest. */
  next: number;
  /** The revision after which the client would resume this watch. */
  toldRevision: number;
  /** Whether the client got nothing since this was last set. */
  isQuiet = true;
  /** The response with the events of the open revision that `takeOpen` has returned. */
  begun: LongResponse | undefined;
  /** Events of complete revisions. */
  #events = NONE;
  /** Events of a revision of which there may be more. */
  #open = NONE;
  /** The size of their keys and values. */
  #openBytes = 0;
  /** The first revision among all of them. */
  #first = 0;

  constructor(id: number, stream: WatchStream, wishes: Wishes, next: number) {
    this.id = id;
    this.stream = stream;
    this.wishes = wishes;
    this.next = next;
    this.toldRevision = next - 1;
  }

  get hasEvents(): boolean {
    return this.#events.length > 0;
  }

  /** Whether encoding the open revision is long work. */
  get isLarge(): boolean {
    return this.openBytes + EVENT_BYTES * this.#open.length > LARGE_BYTES;
  }

  get openBytes(): number {
    return this.#open.length > 0 ? this.#openBytes : 0;
  }

  /** The size of the events that `take` would return. */
  get eventBytes(): number {
    return bytesOfEvents(this.#events);
  }

  /** The key was checked before. */
  wants(change: Change): boolean {
    const { puts, deletions } = this.wishes;
    return (change.isDeletion ? deletions : puts) && change.revision >= this.next;
  }

  /** Returns the size of the event; 0 if it is not wanted. */
  add(change: Change): number {
    if (!this.wants(change)) return 0;
    const { previous } = this.wishes;
    if (this.#events.length + this.#open.length === 0) this.#first = change.revision;
    const event = previous ? change.withPrevious : change.plain;
    const bytes = change.bytesWith(previous);
    this.#openBytes = this.openBytes + bytes;
    // Thousands of watches may get the only event of a revision, so the array has no more room.
    if (this.#open.length === 0) this.#open = [event];
    else this.#open.push(event);
    return bytes;
  }

  endRevision(): void {
    if (this.#events.length === 0) this.#events = this.#open;
    else for (const event of this.#open) this.#events.push(event);
    this.#open = NONE;
  }

  /** Returns the events to send. They count as known from now on. */
  take(): readonly Event[] {
    const events = this.#events;
    this.#events = NONE;
    this.next = Math.max(this.next, (events.at(-1)?.kv?.mod_revision ?? 0) + 1);
    if (this.#open.length > 0) this.#first = this.next;
    return events;
  }

  /** Returns the events of the open revision. The last one stays, to end the response. */
  takeOpen(): readonly Event[] {
    return this.#open.splice(0, this.#open.length - 1);
  }

  /**
   * The client cannot take the events now, so they are read again from the history. Without events,
   * that reading begins at `revision`.
   */
  drop(revision = 0): void {
    const hasEvents = this.#events.length + this.#open.length > 0;
    this.next = Math.max(this.next, hasEvents ? this.#first : revision);
    this.#events = NONE;
    this.#open = NONE;
    this.begun = undefined;
  }
}

/** One stream of a client, with any number of watches. Their messages share its order. */
import type { Places } from "../../../platform/places.ts";
import type { Identity } from "../identity.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { bytesOf, type Encoded, type Inlet, type Outlet, read } from "../method.ts";
import { keysOf, needOf } from "../services/keys.ts";
import {
  COMPACTED,
  PERMISSION_DENIED,
  RIGHTS_CHANGED,
  reasonOf,
  Status,
  TOO_MANY_REQUESTS,
} from "../status.ts";
import type { Visitor } from "../visitors.ts";
import type { Form } from "../wire/form.ts";
import { WATCH_REQUEST, type WatchCreate } from "../wire/watch-messages.ts";
import type { Event } from "./event.ts";
import { interestIn } from "./interest.ts";
import { LongResponse, partsOf } from "./long-response.ts";
import type { Response } from "./shared-message.ts";
import { Watch } from "./watch.ts";
import type { EtcdWatchHub } from "./watch-hub.ts";

export interface WatchStreamParts {
  readonly hub: EtcdWatchHub;
  readonly watches: Places;
  readonly identity: Identity;
  readonly visitor: Visitor;
  readonly form: Form;
  readonly outlet: Outlet;
}

/** The id in messages that concern no watch, or all of them. */
const NO_ID = -1;
const NOPUT = 0;
const NODELETE = 1;
const EMPTY_RANGE = "mvcc: watcher range is empty";
const ID_TAKEN = "mvcc: duplicate watch ID provided on the WatchStream";

export class WatchStream implements Inlet {
  /** Watches that do not know everything up to now. */
  readonly behind = new Set<Watch>();
  readonly #parts: WatchStreamParts;
  readonly #watches = new Map<number, { readonly watch: Watch; readonly forget: () => void }>();
  #nextId = 0;
  #isFull = false;

  constructor(parts: WatchStreamParts) {
    this.#parts = parts;
  }

  /** The client must read before it gets more events. */
  get isFull(): boolean {
    return this.#isFull;
  }

  // ---- From the client --------------------------------------------------------------------------

  receive(message: Buffer): void {
    const { form, outlet, hub } = this.#parts;
    const asked = read(form, WATCH_REQUEST, message);
    if (asked instanceof Status) {
      outlet.end(asked);
      return;
    }
    if (asked.create_request !== undefined) this.#create(asked.create_request);
    else if (asked.cancel_request !== undefined) this.#cancel(asked.cancel_request.watch_id);
    else if (asked.progress_request !== undefined && this.#watches.size > 0) hub.askProgress(this);
  }

  /** The client still reads. */
  finished(): void {}

  drained(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#parts.hub.drained(this);
  }

  closed(): void {
    this.#parts.hub.closed(this);
    for (const id of [...this.#watches.keys()]) this.#remove(id);
  }

  #create(asked: WatchCreate): void {
    const { hub, visitor, identity, outlet } = this.#parts;
    const { start_revision: start, watch_id: wantedId } = asked;
    const named = { key: asked.key === "" ? "\0" : asked.key, range_end: asked.range_end };
    const keys = keysOf(named);
    if (start < 0) {
      this.#refuse(COMPACTED.text);
      return;
    }
    const missing = visitor.gateway.guard?.missing(needOf("read", keys));
    if (missing !== undefined) {
      outlet.refused?.(PERMISSION_DENIED, keys);
      this.#refuse(reasonOf(PERMISSION_DENIED));
      return;
    }
    const isEmpty = "start" in keys && keys.end !== undefined && keys.end <= keys.start;
    if (isEmpty) {
      this.#refuse(EMPTY_RANGE);
      return;
    }
    if (wantedId !== 0 && this.#watches.has(wantedId)) {
      this.#refuse(ID_TAKEN);
      return;
    }
    const forget = this.#watches.size < ETCD_LIMITS.watchesMax ? this.#count() : undefined;
    if (forget === undefined) {
      outlet.refused?.(TOO_MANY_REQUESTS, keys);
      this.#refuse(reasonOf(TOO_MANY_REQUESTS));
      return;
    }
    const id = wantedId === 0 ? this.#freeId() : wantedId;
    const wishes = {
      interest: interestIn(keys),
      puts: !asked.filters.includes(NOPUT),
      deletions: !asked.filters.includes(NODELETE),
      previous: asked.prev_kv,
      fragment: asked.fragment,
      progress: asked.progress_notify,
    };
    const watch = new Watch(id, this, wishes, start === 0 ? identity.revision + 1 : start);
    this.#watches.set(id, { watch, forget });
    this.#send({ header: identity.header(), watch_id: id, created: true });
    hub.join(watch);
  }

  /** The port and the token may each have a limit for watches. */
  #count(): (() => void) | undefined {
    const { watches, outlet, visitor } = this.#parts;
    const free = watches.take(outlet.address);
    if (typeof free === "string") return undefined;
    const { allowance } = visitor;
    if (allowance === undefined) return free;
    const forget = allowance.openWatch();
    if (forget === undefined) {
      free();
      return undefined;
    }
    return () => {
      free();
      forget();
    };
  }

  #freeId(): number {
    while (this.#watches.has(this.#nextId)) this.#nextId += 1;
    this.#nextId += 1;
    return this.#nextId - 1;
  }

  #refuse(reason: string): void {
    const header = this.#parts.identity.header();
    this.#send({ header, watch_id: NO_ID, created: true, canceled: true, cancel_reason: reason });
  }

  #cancel(id: number): void {
    if (!this.#watches.has(id)) return;
    this.#remove(id);
    this.#send({ header: this.#parts.identity.header(), watch_id: id, canceled: true });
  }

  #remove(id: number): void {
    const known = this.#watches.get(id);
    if (known === undefined) return;
    this.#watches.delete(id);
    known.forget();
    this.#parts.hub.leave(known.watch);
  }

  // ---- To the client ----------------------------------------------------------------------------

  /**
   * Sends events, or only says how far the watch is. With `known`, the watch lacks nothing up to
   * that revision. Otherwise the header is that of the last event.
   */
  tell(watch: Watch, events: readonly Event[], known?: number): void {
    watch.isQuiet = false;
    watch.toldRevision = events.at(-1)?.kv?.mod_revision ?? known ?? watch.toldRevision;
    const header = this.#parts.identity.header(known ?? watch.toldRevision);
    const response = { header, watch_id: watch.id, events };
    const { begun } = watch;
    watch.begun = undefined;
    if (begun !== undefined) for (const message of begun.end(events)) this.#write(message);
    else if (!watch.wishes.fragment || events.length <= 1) this.#send(response);
    else for (const part of partsOf(response)) this.#send(part);
  }

  /** Encodes the first events of a large revision. `tell` sends them with the others. */
  prepare(watch: Watch, events: readonly Event[], revision: number): void {
    const { form, identity } = this.#parts;
    const head = { header: identity.header(revision), watch_id: watch.id };
    watch.begun ??= new LongResponse(form, head, watch.wishes.fragment);
    watch.begun.add(events);
  }

  /** Whether the connection can hold a response with so many bytes of keys and values. */
  canHold(bytes: number): boolean {
    return bytes * this.#parts.form.growth <= ETCD_LIMITS.connectionBytesMax;
  }

  /** Whether the client knows everything up to this revision. */
  isLevelAt(revision: number): boolean {
    if (this.behind.size > 0) return false;
    for (const { watch } of this.#watches.values()) if (watch.next > revision + 1) return false;
    return true;
  }

  tellProgress(revision: number): void {
    this.#send({ header: this.#parts.identity.header(revision), watch_id: NO_ID });
  }

  /** The history does not go back far enough for this watch. */
  compacted(watch: Watch, oldest: number): void {
    this.#remove(watch.id);
    const header = this.#parts.identity.header(0);
    this.#send({ header, watch_id: watch.id, canceled: true, compact_revision: oldest });
  }

  end(status: Status): void {
    this.#parts.outlet.end(status);
  }

  #send(response: Response): void {
    const { form, hub } = this.#parts;
    this.#write(hub.messages.encode(form, response));
  }

  #write(message: Encoded): void {
    const { outlet, visitor } = this.#parts;
    if (!visitor.isAllowed) {
      // The hub may be in the middle of its watches.
      queueMicrotask(() => outlet.end(RIGHTS_CHANGED));
      return;
    }
    visitor.spend(bytesOf(message));
    if (!outlet.send(message)) this.#isFull = true;
  }
}

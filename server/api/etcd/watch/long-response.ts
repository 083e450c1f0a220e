/**
 * The response for one large revision. Its events are encoded as they are found, so that the node
 * holds their values only once.
 */
import { ETCD_LIMITS } from "../limits.ts";
import type { Encoded } from "../method.ts";
import type { Form, LongMessage } from "../wire/form.ts";
import { WATCH_RESPONSE } from "../wire/watch-messages.ts";
import { bytesOfEvents, type Event } from "./event.ts";
import type { Response } from "./shared-message.ts";

/**
 * Divides a long response into one for each revision, and those into fragments. Fragments of
 * several revisions could have no true header: Go's client gives them all that of the first.
 */
export function partsOf(response: Response): readonly Response[] {
  const { header, events = [] } = response;
  if (bytesOfEvents(events) <= ETCD_LIMITS.requestBytesMax) return [response];
  const parts: Response[] = [];
  let from = 0;
  for (const [at, { kv }] of events.entries()) {
    const revision = kv?.mod_revision ?? 0;
    if (events[at + 1]?.kv?.mod_revision === revision) continue;
    const own = { header: { ...header, revision }, events: events.slice(from, at + 1) };
    parts.push(...fragmentsOf({ ...response, ...own }));
    from = at + 1;
  }
  return parts;
}

/** Divides a response so that each message is short, unless a single event is long. */
function fragmentsOf(response: Response): readonly Response[] {
  const { events = [] } = response;
  const fragments: Response[] = [];
  let from = 0;
  let bytes = 0;
  for (const [at, event] of events.entries()) {
    const more = bytesOfEvents([event]);
    if (at > from && bytes + more > ETCD_LIMITS.requestBytesMax) {
      fragments.push({ ...response, events: events.slice(from, at), fragment: true });
      from = at;
      bytes = 0;
    }
    bytes += more;
  }
  return [...fragments, { ...response, events: events.slice(from) }];
}

export class LongResponse {
  readonly #form: Form;
  readonly #head: Response;
  /** Undefined if the client takes fragments. */
  readonly #whole: LongMessage<(typeof WATCH_RESPONSE)["message"]> | undefined;
  readonly #fragments: Encoded[] = [];

  constructor(form: Form, head: Response, takesFragments: boolean) {
    this.#form = form;
    this.#head = head;
    this.#whole = takesFragments ? undefined : form.begin(WATCH_RESPONSE);
    this.#whole?.add(head);
  }

  add(events: readonly Event[], isLast = false): void {
    if (this.#whole !== undefined) {
      this.#whole.add({ events });
      return;
    }
    for (const fragment of fragmentsOf({ ...this.#head, events, fragment: !isLast })) {
      this.#fragments.push(this.#form.encode(WATCH_RESPONSE, fragment));
    }
  }

  /** Adds the last events, and returns the messages. No other message may come between them. */
  end(events: readonly Event[]): readonly Encoded[] {
    this.add(events, true);
    return this.#whole === undefined ? this.#fragments : [{ pieces: this.#whole.end() }];
  }
}

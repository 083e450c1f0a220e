/**
 * The newest message with events, encoded once for all watches that get the same. Most do: each
 * watches the changed key in a stream of its own, where it has the same number.
 */

import { SMALL_BYTES } from "../limits.ts";
import type { Encoded } from "../method.ts";
import type { Form } from "../wire/form.ts";
import type { Given } from "../wire/message.ts";
import { WATCH_RESPONSE } from "../wire/watch-messages.ts";
import { bytesOfEvents, type Event } from "./event.ts";

export type Response = Given<(typeof WATCH_RESPONSE)["message"]>;

interface Shared {
  readonly form: Form;
  readonly response: Response;
  readonly bytes: Encoded;
}

export class SharedMessage {
  #last: Shared | undefined;

  encode(form: Form, response: Response): Encoded {
    if (response.events === undefined) return form.encode(WATCH_RESPONSE, response);
    const last = this.#last;
    if (last?.form === form && isSame(last.response, response)) return last.bytes;
    const bytes = encodeEvents(form, response);
    this.#last = { form, response, bytes };
    return bytes;
  }

  /** No more watches get it, so its memory is free. */
  forget(): void {
    this.#last = undefined;
  }
}

/** A long message is encoded in pieces, because one buffer would be copied as it grows. */
function encodeEvents(form: Form, response: Response): Encoded {
  if (bytesOfEvents(response.events ?? []) <= SMALL_BYTES) {
    return form.encode(WATCH_RESPONSE, response);
  }
  const { events = [], ...head } = response;
  const message = form.begin(WATCH_RESPONSE);
  message.add(head);
  const some: Event[] = [];
  let bytes = 0;
  for (const event of events) {
    some.push(event);
    bytes += bytesOfEvents([event]);
    if (bytes <= SMALL_BYTES && event !== events.at(-1)) continue;
    message.add({ events: some.splice(0) });
    bytes = 0;
  }
  return { pieces: message.end() };
}

/** An event is one object for all watches that get it (event.ts). */
function isSame(one: Response, other: Response): boolean {
  const { events = [] } = one;
  return (
    one.watch_id === other.watch_id &&
    one.fragment === other.fragment &&
    one.header?.revision === other.header?.revision &&
    one.header?.raft_term === other.header?.raft_term &&
    events.length === other.events?.length &&
    events.every((event, at) => event === other.events?.[at])
  );
}

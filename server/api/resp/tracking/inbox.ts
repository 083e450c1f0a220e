/** Where a connection gets invalidations: its own, or those that other connections redirect. */
import { type ByteString, nameOf } from "../../../kv/index.ts";
import { INVALIDATIONS } from "../channels/names.ts";
import type { Subscriptions } from "../channels/subscriptions.ts";
import type { Account } from "../connection/accounts.ts";
import { Reply } from "../wire/reply.ts";

/** The keys that one message names. */
export type Invalidation = readonly ByteString[] | "all";

interface InboxParts {
  readonly account: Account;
  /** That of the connection, which knows the protocol version. */
  readonly reply: Pick<Reply, "protocol">;
  readonly subscriptions: Pick<Subscriptions, "size">;
  readonly send: (text: ByteString) => void;
  readonly quit: () => void;
}

export class Inbox {
  readonly #parts: InboxParts;
  #hasQuit = false;

  constructor(parts: InboxParts) {
    this.#parts = parts;
  }

  /** Whether this connection is open, and has the same token as `source`. */
  accepts(source: Inbox): boolean {
    return !this.#hasQuit && this.#parts.account.hasTokenOf(source.#parts.account);
  }

  /** In RESP2, only a subscriber can tell a message from a reply. Any other client gets nothing. */
  invalidate(invalidations: readonly Invalidation[], isRedirected: boolean): void {
    const { reply, subscriptions, send } = this.#parts;
    if (reply.protocol !== 3 && !(isRedirected && subscriptions.size > 0)) return;
    const head = reply.protocol === 3 ? ["invalidate"] : ["message", INVALIDATIONS];
    const messages = new Reply();
    messages.protocol = reply.protocol;
    let text = "";
    for (const keys of invalidations) {
      messages.push(head.length + 1);
      for (const word of head) messages.bulk(word);
      if (keys === "all") messages.none();
      else messages.bulks(keys.map(nameOf));
      text += messages.take();
    }
    send(text);
  }

  tellBrokenRedirect(id: number): void {
    if (this.#parts.reply.protocol !== 3) return;
    const message = new Reply();
    message.protocol = 3;
    message.push(2);
    message.bulk("tracking-redir-broken");
    message.integer(id);
    this.#parts.send(message.take());
  }

  /** Closes the connection. */
  quit(): void {
    this.#hasQuit = true;
    this.#parts.quit();
  }
}

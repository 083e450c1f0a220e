/** Where a connection gets invalidations: its own, or those that other connections redirect. */
import { type ByteString, nameOf } from "../../../kv/index.ts";
import { INVALIDATIONS } from "../channels/names.ts";
import type { Subscriptions } from "../channels/subscriptions.ts";
import type { Account } from "../connection/accounts.ts";
import { Reply } from "../wire/reply.ts";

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
  invalidate(keys: readonly ByteString[] | "all", isRedirected: boolean): void {
    const { reply, subscriptions, send } = this.#parts;
    const message = new Reply();
    message.protocol = reply.protocol;
    if (reply.protocol === 3) {
      message.push(2);
      message.bulk("invalidate");
    } else if (isRedirected && subscriptions.size > 0) {
      message.push(3);
      message.bulk("message");
      message.bulk(INVALIDATIONS);
    } else return;
    if (keys === "all") message.none();
    else message.bulks(keys.map(nameOf));
    send(message.take());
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

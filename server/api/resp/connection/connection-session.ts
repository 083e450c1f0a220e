/** Creates the state that the commands of a connection see and change. */
import type { ByteString } from "../../../kv/index.ts";
import { type SubscriptionSources, Subscriptions } from "../channels/subscriptions.ts";
import type { CommandTable } from "../command-table.ts";
import { Inbox } from "../tracking/inbox.ts";
import { Tracking } from "../tracking/tracking.ts";
import type { Accounts } from "./accounts.ts";
import { ChosenDatabase } from "./chosen-database.ts";
import type { ClientInfo, NodeView, Session } from "./session.ts";
import { TransactionState } from "./transaction.ts";

export interface SessionParts extends SubscriptionSources {
  readonly table: CommandTable;
  readonly accounts: Accounts;
  readonly client: ClientInfo;
  readonly node: NodeView;
}

interface OfConnection extends Pick<Session, "account" | "quit" | "reply" | "setReplies"> {
  /** Queues a message, which is sent at the end of the callback, or by `sendTold`. */
  readonly tell: (text: ByteString) => void;
  readonly sendTold: () => void;
  readonly isSilent: () => boolean;
}

export function connectionSession(parts: SessionParts, connection: OfConnection): Session {
  const { client, node, channels, accounts, table: commands } = parts;
  const { account, reply, quit, setReplies, tell } = connection;
  const send = (invalidation: ByteString): void => {
    tell(invalidation);
    connection.sendTold();
  };
  const subscriptions = new Subscriptions(parts, account, reply, tell, connection.isSilent);
  const inbox = new Inbox({ account, reply, subscriptions, send, quit });
  const session: Session = {
    client,
    account,
    node,
    channels,
    reply,
    setReplies,
    quit: () => {
      session.setTracking(undefined);
      inbox.quit();
    },
    transaction: new TransactionState(node, accounts.watched),
    subscriptions,
    inbox,
    database: new ChosenDatabase(client, (number) => account.sees(number)),
    tracking: undefined,
    setTracking: (options) => {
      const table = accounts.tracked;
      const describe = (name: string) => commands.named(name);
      if (options === undefined) {
        session.tracking?.close();
        session.tracking = undefined;
      } else if (!table.hasRoomFor(options.prefixes)) return false;
      else if (session.tracking !== undefined) session.tracking.configure(options);
      else session.tracking = new Tracking(options, { table, describe, account, inbox, node });
      return true;
    },
    reset: () => {
      session.transaction.reset();
      session.database.select(0);
      session.subscriptions.clear();
      session.setTracking(undefined);
      account.leave();
      account.touchesKeys = true;
      reply.protocol = 2;
      client.name = "";
      setReplies("on");
    },
  };
  client.session = session;
  return session;
}

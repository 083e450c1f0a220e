/** Creates the state that the commands of a connection see and change. */
import type { ByteString } from "../../../kv/index.ts";
import { type SubscriptionSources, Subscriptions } from "../channels/subscriptions.ts";
import type { CommandTable } from "../command-table.ts";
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
    // After HELLO 2, the client would take the message for a reply.
    if (reply.protocol === 3) tell(invalidation);
    connection.sendTold();
  };
  const session: Session = {
    client,
    account,
    node,
    channels,
    reply,
    setReplies,
    quit,
    transaction: new TransactionState(node),
    subscriptions: new Subscriptions(parts, account, reply, tell, connection.isSilent),
    database: new ChosenDatabase(client, (number) => account.sees(number)),
    tracking: undefined,
    setTracking: (mode) => {
      if (mode === session.tracking?.mode) return;
      session.tracking?.close();
      const table = accounts.tracked;
      const describe = (name: string) => commands.named(name);
      session.tracking =
        mode && new Tracking(mode, { table, describe, account, send, limits: node.limits });
    },
    reset: () => {
      session.transaction.reset();
      session.database.select(0);
      session.subscriptions.clear();
      session.setTracking(undefined);
      account.leave();
      reply.protocol = 2;
      client.name = "";
      setReplies("on");
    },
  };
  client.session = session;
  return session;
}

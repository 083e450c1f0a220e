/** What commands find instead of a connection when a script calls them. */
import { type Clocks, type CommandLimits, largestValueOf } from "../../../kv/index.ts";
import type { PublishChannels } from "../channels/outbox.ts";
import type { Subscriptions } from "../channels/subscriptions.ts";
import { scriptInfoText } from "../commands/info.ts";
import type { ChosenDatabase } from "../connection/chosen-database.ts";
import type { NodeLimits } from "../connection/request-size.ts";
import type { Session } from "../connection/session.ts";
import { TransactionState } from "../connection/transaction.ts";
import { ClockOffset } from "../keys/clock-offset.ts";
import { REDIS_VERSION } from "../version.ts";
import { Reply } from "../wire/reply.ts";

/** Commands that need more than this are not allowed in scripts. */
function absent(): never {
  throw new Error("a script has no connection");
}

/** Getters in the session would be defined anew for each script. */
const ABSENT = new Proxy({}, { get: absent, set: absent }) as never;

/** Scripts cannot call MULTI or WATCH, so all of them can share this state. */
const NO_TRANSACTION = new TransactionState(ABSENT);

export function scriptSession(
  clocks: Clocks,
  { budget, limits }: NodeLimits,
  channels: PublishChannels,
  database: ChosenDatabase,
  commandLimits: CommandLimits,
  hasLegacyXinfo = (): boolean => false,
): Session {
  return {
    reply: new Reply(),
    transaction: NO_TRANSACTION,
    isOnDraft: true,
    database,
    node: {
      clocks,
      clockOffset: new ClockOffset(),
      version: REDIS_VERSION,
      hasLegacyXinfo,
      commandLimits,
      limits,
      budget,
      valueBytesMax: Math.min(largestValueOf(budget), budget.valueBytesMax ?? Infinity),
      clients: [],
      replicas: 0,
      hasLeader: true,
      runId: "",
      info: scriptInfoText,
      kill: absent,
    },
    client: ABSENT,
    account: ABSENT,
    channels,
    // PING reads the number of subscriptions.
    subscriptions: { size: 0 } as unknown as Subscriptions,
    inbox: ABSENT,
    setTracking: absent,
    setReplies: absent,
    quit: absent,
    reset: absent,
  };
}

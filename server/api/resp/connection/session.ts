/** The state of a connection, apart from its commands. */
import type { EvictionPolicy } from "../../../../clients/contract.ts";
import type { Clocks, CommandLimits } from "../../../kv/index.ts";
import type { HostPort } from "../../../platform/address.ts";
import type { Principal } from "../../access/principal.ts";
import type { Activity } from "../../insight/index.ts";
import type { OtherPort } from "../channels/other-nodes.ts";
import type { PublishChannels } from "../channels/outbox.ts";
import type { Subscriptions } from "../channels/subscriptions.ts";
import type { ClockOffset } from "../keys/clock-offset.ts";
import type { Inbox } from "../tracking/inbox.ts";
import type { Tracking, TrackingOptions } from "../tracking/tracking.ts";
import type { Reply } from "../wire/reply.ts";
import type { Account } from "./accounts.ts";
import type { ChosenDatabase } from "./chosen-database.ts";
import type { NodeLimits } from "./request-size.ts";
import type { TransactionState } from "./transaction.ts";

export interface ClientInfo {
  readonly id: number;
  readonly address: string;
  readonly localAddress: string;
  readonly sinceMs: number;
  /** Set if the client has shown its token before the connection began, as over HTTP. */
  readonly principal?: Principal | undefined;
  name: string;
  /** Absent until the first SELECT. */
  database?: number;
  library: string;
  libraryVersion: string;
  /** Whether the client is at the Sentinel port. */
  readonly isAtSentinel?: boolean;
  /** How often the client has sent SENTINEL SENTINELS. */
  sentinelPolls?: number;
  /** Set by the connection, for the commands that concern other clients. */
  session?: Pick<Session, "account" | "inbox" | "subscriptions" | "tracking" | "transaction">;
}

export type ReplyMode = "on" | "off" | "skip";

export interface Sentinel extends OtherPort {
  readonly runId: string;
  readonly isLeader: boolean;
}

/** What commands can see of the node. */
export interface NodeView extends NodeLimits {
  readonly clocks: Clocks;
  readonly clockOffset: ClockOffset;
  /** Returns the text of `INFO` for these sections. */
  info(
    sections: readonly string[],
    isVisible: (database: number) => boolean,
    selected: number,
  ): string;
  readonly clients: readonly ClientInfo[];
  /** Closes a connection at once. Returns false if there is none with this id. */
  kill(id: number): boolean;
  /** The number of followers that have everything that is applied here. */
  readonly replicas: number;
  readonly version: string;
  /** See execution/reply-settings.ts. */
  readonly hasLegacyXinfo: () => boolean;
  /** The limits of commands that have no budget, such as the parts of a large removal. */
  readonly commandLimits: CommandLimits;
  /** The limit for a value that a client sends. */
  readonly valueBytesMax: number;
  readonly hasLeader: boolean;
  /** See `Outage`. */
  readonly isStuck?: () => boolean;
  /** 40 characters, which stay the same while the node is a member. */
  readonly runId: string;
  /** `activity` and `stateBytesMax` are undefined in a script. */
  readonly activity?: Pick<Activity, "slow" | "forgetSlow"> | undefined;
  readonly stateBytesMax?: number | undefined;
  /** The other nodes whose Redis port is known; undefined in a script. */
  readonly sentinels?: () => readonly Sentinel[];
  /** Notes that the client has asked the Redis port for its master. */
  readonly askedForMaster?: (client: ClientInfo) => void;
  /** Returns the policy of a quota that covers all of the database. Undefined in a script. */
  readonly evictionIn?: ((database: number) => EvictionPolicy | undefined) | undefined;
  /** Returns where clients find this node. The default is the address that was reached. */
  readonly advertised?: ((reached: HostPort) => HostPort) | undefined;
}

export interface Session {
  readonly client: ClientInfo;
  readonly account: Account;
  readonly reply: Reply;
  readonly node: NodeView;
  readonly channels: PublishChannels;
  readonly transaction: TransactionState;
  /** The leader executes the commands on a draft: those of a script, or of a transaction. */
  readonly isOnDraft?: true;
  readonly subscriptions: Subscriptions;
  readonly database: ChosenDatabase;
  /** Undefined unless CLIENT TRACKING is on. */
  tracking?: Tracking | undefined;
  readonly inbox: Inbox;
  /** Returns false, and changes nothing, if the node has no room for the prefixes. */
  setTracking(options: TrackingOptions | undefined): boolean;
  /** Chooses which replies are sent. `skip` omits that of the next command. */
  setReplies(mode: ReplyMode): void;
  /** Closes the connection after all replies were sent. */
  quit(): void;
  reset(): void;
}

/** Returns the database of the next command. */
export function databaseOfSession({ transaction, database }: Session): number {
  return transaction.selected ?? database.number;
}

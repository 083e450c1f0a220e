/**
 * What the connections of the Sentinel port share: the node that each client is told, and the
 * events that announce another one. Accounts, limits and memory are those of the Redis port.
 */
import type { Clock } from "../../../../raft/index.ts";
import type { HostPort } from "../../../platform/address.ts";
import type { NodeGateway } from "../../gateway.ts";
import { Channels } from "../channels/channels.ts";
import { Push } from "../channels/push.ts";
import type { SubscriptionSources } from "../channels/subscriptions.ts";
import { CommandTable } from "../command-table.ts";
import { runIdOf } from "../commands/info.ts";
import { MASTER_NAME, NO_LEADER, reachedAddress, type SentinelView } from "../commands/sentinel.ts";
import type { ClientInfo } from "../connection/session.ts";
import { matches } from "../keys/glob.ts";
import { sentinelPortCommands } from "./commands.ts";
import {
  DOWN_AFTER_MS,
  MasterChoice,
  type MasterChoiceParts,
  type SentinelNode,
} from "./master-choice.ts";
import { Waking } from "./waking.ts";

/**
 * The libraries, by their names in CLIENT SETINFO, that depend on one Sentinel. They would not
 * learn that the master hangs if that Sentinel hung with it, so they are told the deputy.
 */
const DEPENDS_ON_ONE = /^(?:node-redis|go-redis|rueidis|lettuce)/iu;

/** A pattern such as `*` gets no keyspace events at this port. */
const NO_NOTIFICATIONS: SubscriptionSources["notifications"] = {
  setting: "",
  choose: () => {},
  subscribe: () => {},
  unsubscribe: () => {},
};

type Named = "master" | "deputy";

export interface SentinelServiceOptions extends Omit<MasterChoiceParts, "changed"> {
  readonly gateway: NodeGateway;
  readonly clock: Pick<Clock, "after" | "every" | "now">;
  /** Returns the clients of all ports. */
  readonly clients: () => readonly ClientInfo[];
}

export class SentinelService implements SubscriptionSources {
  readonly table: CommandTable;
  /** No other node and no client of the Redis port shares these channels. */
  readonly channels: Channels;
  readonly notifications = NO_NOTIFICATIONS;
  readonly choice: MasterChoice;
  readonly #waking: Waking;
  readonly #options: SentinelServiceOptions;
  /** The addresses that clients may have been told. */
  readonly #named: Record<Named, HostPort>;

  constructor(options: SentinelServiceOptions) {
    const { gateway, clock, own } = options;
    this.#options = options;
    this.channels = new Channels(clock);
    this.#named = { master: own.redis, deputy: own.redis };
    this.choice = new MasterChoice({ ...options, changed: () => this.#announce() });
    this.#waking = new Waking(gateway, clock);
    const commands = sentinelPortCommands(own.sentinel.port, (client) => this.#viewOf(client));
    this.table = new CommandTable(() => gateway.reader.featureLevel, commands);
  }

  /** Whether other Sentinels may have sent the clients of this node to another one. */
  mayHaveLostClients(): boolean {
    const { choice } = this;
    if (!choice.isUsed) return false;
    return (choice.mayBeLeft || this.#waking.hasJustWoken()) && choice.others.length > 0;
  }

  close(): void {
    this.choice.close();
    this.#waking.close();
  }

  #viewOf(client: ClientInfo): SentinelView {
    const { choice } = this;
    choice.isUsed = true;
    const { clusterId } = this.#options.gateway.status();
    const shown = ({ id, isDown }: SentinelNode, { host, port }: HostPort) => ({
      // A node that knows no address of its own is on the host that the client has reached.
      host: host === "0.0.0.0" || host === "::" ? reachedAddress(client).host : host,
      port,
      runId: runIdOf({ clusterId, nodeId: id }),
      isDown,
    });
    const named = choice[namedTo(client)];
    return {
      refusal: choice.isCutOff ? NO_LEADER : undefined,
      epoch: choice.epoch,
      downAfterMs: DOWN_AFTER_MS,
      master: shown(named, named.redis),
      sentinels: choice.others.map((other) => shown(other, other.sentinel)),
    };
  }

  /** node-redis reacts only to `+sdown`, and the other libraries only to `+switch-master`. */
  #announce(): void {
    for (const named of ["master", "deputy"] as const) {
      const from = wordsOf(this.#named[named]);
      this.#named[named] = this.choice[named].redis;
      const to = wordsOf(this.#named[named]);
      if (from === to) continue;
      this.#publish(named, "+sdown", `master ${MASTER_NAME} ${from}`);
      this.#publish(named, "+switch-master", `${MASTER_NAME} ${from} ${to}`);
    }
  }

  /** An event makes some libraries reconnect, so only the clients of that node get it. */
  #publish(named: Named, channel: string, text: string): void {
    const patterns = [...this.channels.names.of("pattern").keys()];
    const pushes = [
      new Push("channel", channel, channel, text),
      ...patterns
        .filter((pattern) => matches(pattern, channel))
        .map((pattern) => new Push("pattern", pattern, channel, text)),
    ];
    for (const client of this.#options.clients()) {
      if (client.isAtSentinel !== true || namedTo(client) !== named) continue;
      for (const push of pushes) client.session?.subscriptions.tell(push);
    }
  }
}

function namedTo({ library }: ClientInfo): Named {
  return DEPENDS_ON_ONE.test(library) ? "deputy" : "master";
}

function wordsOf({ host, port }: HostPort): string {
  return `${host} ${port}`;
}

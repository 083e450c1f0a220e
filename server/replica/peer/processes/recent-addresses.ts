/**
 * The IP addresses from which members have called lately, for as long as DNS may not know them. A
 * restarted pod has a new address, and caches keep the old answer for half a minute.
 *
 * The name is tried first, because a proxy or NAT may have changed the source of a call. After an
 * attempt has missed the member, the next one goes to the other of the two. A wrong address only
 * costs an attempt, since each handshake proves who answers.
 */
import { isIP } from "node:net";
import type { Clock } from "../../../../raft/index.ts";
import { formatHostPort, parseHostPort } from "../../../platform/address.ts";

export const RECENT_MS = 60_000;
/** Keeps the list within the limit for headers. */
export const RECENT_MAX = 16;

export interface RecentAddress {
  /** The member's peer address, with a host name. */
  readonly name: string;
  readonly ip: string;
  readonly leftMs: number;
}

interface Known {
  readonly ip: string;
  readonly untilMs: number;
  isPreferred: boolean;
}

export class RecentAddresses {
  readonly #clock: Pick<Clock, "now">;
  /** By name; the one that was learned last comes last. */
  readonly #known = new Map<string, Known>();

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  get all(): readonly RecentAddress[] {
    const nowMs = this.#clock.now();
    return [...this.#known]
      .map(([name, { ip, untilMs }]) => ({ name, ip, leftMs: Math.floor(untilMs - nowMs) }))
      .filter(({ leftMs }) => leftMs > 0);
  }

  /** Keeps the newer of two addresses for a name. */
  learn({ name, ip, leftMs }: RecentAddress): void {
    const host = parseHostPort(name)?.host;
    if (host === undefined || host === "localhost" || isIP(host) !== 0 || isIP(ip) === 0) return;
    const untilMs = this.#clock.now() + leftMs;
    const before = this.#recent(name);
    if (before !== undefined && before.untilMs > untilMs) return;
    this.#known.delete(name);
    this.#known.set(name, { ip, untilMs, isPreferred: before?.isPreferred ?? false });
    const [oldest = name] = this.#known.keys();
    if (this.#known.size > RECENT_MAX) this.#known.delete(oldest);
  }

  /** Returns the address for the next attempt to reach `name`. */
  choose(name: string): string {
    const known = this.#recent(name);
    const port = parseHostPort(name)?.port;
    if (known?.isPreferred !== true || port === undefined) return name;
    return formatHostPort({ host: known.ip, port });
  }

  missed(name: string, chosen: string): void {
    const known = this.#recent(name);
    if (known !== undefined) known.isPreferred = chosen === name;
  }

  #recent(name: string): Known | undefined {
    const known = this.#known.get(name);
    return known !== undefined && known.untilMs > this.#clock.now() ? known : undefined;
  }
}

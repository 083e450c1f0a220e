/**
 * The limits on connections and watches, which are the same at every port. Places are limited in
 * total and for each address, so that no single machine can block the others. This machine only
 * counts for the total, because a proxy there may represent many clients.
 */
import { isLoopback } from "./address.ts";

export interface PortLimits {
  /** Called for each new connection, also for one that is refused. */
  readonly accepted?: (() => void) | undefined;
  readonly connectionsMax: number;
  /** These two are undefined for no limit. */
  readonly connectionsPerAddressMax?: number | undefined;
  readonly watchesMax?: number | undefined;
  /** Called for each client that a limit turns away, so that the operator learns of it. */
  readonly refused?: ((reason: string) => void) | undefined;
}

type Limit = "inAll" | "perAddress";

const SPARE_MAX = 64;

/** Returns how many connections may be open beyond `connectionsMax`, to be told the reason. */
export function spareConnections(connectionsMax: number): number {
  return Math.min(SPARE_MAX, Math.ceil(connectionsMax / 4));
}

export class Places {
  readonly #maxima: Readonly<Record<Limit, number>>;
  readonly #reasons: Readonly<Record<Limit, string>>;
  readonly #refused: PortLimits["refused"];
  readonly #byAddress = new Map<string, number>();
  #size = 0;

  constructor(
    maxima: Readonly<Record<Limit, number>>,
    reasons: Readonly<Record<Limit, string>>,
    refused: PortLimits["refused"],
  ) {
    this.#maxima = maxima;
    this.#reasons = reasons;
    this.#refused = refused;
  }

  limitReachedBy(address: string): Limit | undefined {
    const { inAll, perAddress } = this.#maxima;
    const held = this.#byAddress.get(address) ?? 0;
    if (held >= perAddress && !isLoopback(address)) return "perAddress";
    return this.#size >= inAll ? "inAll" : undefined;
  }

  /** Reports a refusal, and returns its reason. */
  refuse(limit: Limit): string {
    this.#refused?.(this.#reasons[limit]);
    return this.#reasons[limit];
  }

  /** Returns a function that frees the places, or why there is none. One free place is enough. */
  take(address: string, count = 1): (() => void) | string {
    const limit = this.limitReachedBy(address);
    if (limit !== undefined) return this.refuse(limit);
    this.count(address, count);
    return () => this.count(address, -count);
  }

  count(address: string, change: number): void {
    this.#size += change;
    const held = (this.#byAddress.get(address) ?? 0) + change;
    if (held === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, held);
  }
}

/** `more` are allowed beyond each limit. */
export function connectionPlaces(limits: PortLimits, more = { inAll: 0, perAddress: 0 }): Places {
  const { connectionsMax: inAll, connectionsPerAddressMax: perAddress = Number.POSITIVE_INFINITY } =
    limits;
  const reasons = {
    inAll: `All ${inAll} connections of this node are in use (--max-connections).`,
    perAddress: `All ${perAddress} connections for one address are in use (--max-connections-per-address).`,
  };
  const maxima = { inAll: inAll + more.inAll, perAddress: perAddress + more.perAddress };
  return new Places(maxima, reasons, limits.refused);
}

export function watchesPerAddress(watchesMax: number): number {
  return Math.ceil(watchesMax / 4);
}

export function watchPlaces({
  watchesMax: inAll = Number.POSITIVE_INFINITY,
  refused,
}: Pick<PortLimits, "watchesMax" | "refused">): Places {
  const perAddress = watchesPerAddress(inAll);
  const reasons = {
    inAll: `All ${inAll} watches of this node are in use (--max-watches).`,
    perAddress: `All ${perAddress} watches for one address are in use (a quarter of --max-watches).`,
  };
  return new Places({ inAll, perAddress }, reasons, refused);
}

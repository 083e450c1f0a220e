/**
 * Resolves host names without the thread pool. `dns.lookup` blocks one of libuv's four threads
 * while a name server does not answer, and writes of the log use the same threads. So c-ares is
 * asked first, and `lookup` only for names that c-ares does not know, such as those in the hosts
 * file. IP addresses never get here, because `net.connect` handles them itself.
 *
 * c-ares is asked for a name as it stands. So a name with fewer dots than `ndots` of resolv.conf,
 * to which the search list applies first, goes only to `lookup`: a server outside the cluster would
 * be asked for it otherwise, and its answer believed. A name has one question under way at most.
 */
import { type LookupAddress, lookup, Resolver } from "node:dns";
import { readFileSync } from "node:fs";
import type { LookupFunction } from "node:net";
import type { Clock } from "../../../../raft/index.ts";

const CACHE_MS = 5_000;
const RESOLV_CONF = "/etc/resolv.conf";
const LOOPBACK: readonly LookupAddress[] = [
  { address: "127.0.0.1", family: 4 },
  { address: "::1", family: 6 },
];

type Resolved = (error: Error | null, addresses: readonly LookupAddress[]) => void;

interface CachedHost {
  readonly addresses: readonly LookupAddress[];
  readonly until: number;
}

export class HostResolver {
  readonly #clock: Clock;
  readonly #resolver = new Resolver({ timeout: 500, tries: 2 });
  readonly #cache = new Map<string, CachedHost>();
  readonly #waiting = new Map<string, Resolved[]>();
  readonly #dotsMin: number;
  #isClosed = false;

  /** `settings` has the form of resolv.conf. */
  constructor(clock: Clock, settings = systemSettings()) {
    this.#clock = clock;
    const options = [...settings.matchAll(/^options\s.*\bndots:(\d+)/gmu)];
    this.#dotsMin = Number(options.at(-1)?.[1] ?? 1);
  }

  /** For the `lookup` option of a connection. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    this.#resolve(host, (error, addresses) => {
      const first = addresses[0];
      if (error !== null || first === undefined) {
        callback(error ?? new Error(`no address for ${host}`), "", 0);
      } else if (options.all === true) {
        callback(null, [...addresses]);
      } else {
        callback(null, first.address, first.family);
      }
    });
  };

  close(): void {
    this.#isClosed = true;
    this.#resolver.cancel();
  }

  #resolve(host: string, done: Resolved): void {
    const known = host === "localhost" ? LOOPBACK : this.#cached(host);
    if (known !== undefined) {
      process.nextTick(done, null, known);
      return;
    }
    const others = this.#waiting.get(host);
    if (others !== undefined) {
      others.push(done);
      return;
    }
    const waiting = [done];
    this.#waiting.set(host, waiting);
    this.#ask(host, (error, addresses) => {
      this.#waiting.delete(host);
      if (error === null) this.#cache.set(host, { addresses, until: this.#clock.now() + CACHE_MS });
      for (const each of waiting) each(error, addresses);
    });
  }

  #ask(host: string, keep: Resolved): void {
    const askSystem = (): void =>
      lookup(host, { all: true }, (error, found) => keep(error, error === null ? found : []));
    if (!host.endsWith(".") && host.split(".").length - 1 < this.#dotsMin) {
      askSystem();
      return;
    }
    this.#resolver.resolve4(host, (error4, found4) => {
      if (error4 === null && found4.length > 0) {
        keep(null, withFamily(found4, 4));
        return;
      }
      this.#resolver.resolve6(host, (error6, found6) => {
        if (error6 === null && found6.length > 0) keep(null, withFamily(found6, 6));
        else if (this.#isClosed) keep(error6, []);
        else askSystem();
      });
    });
  }

  #cached(host: string): readonly LookupAddress[] | undefined {
    const cached = this.#cache.get(host);
    return cached !== undefined && cached.until > this.#clock.now() ? cached.addresses : undefined;
  }
}

function systemSettings(): string {
  try {
    return readFileSync(RESOLV_CONF, "utf8");
  } catch {
    // Without a readable file, as on Windows, resolvers use their defaults.
    return "";
  }
}

function withFamily(addresses: readonly string[], family: 4 | 6): LookupAddress[] {
  return addresses.map((address) => ({ address, family }));
}

/**
 * Resolves host names without the thread pool. `dns.lookup` blocks one of libuv's four threads
 * while a name server does not answer, and writes of the log use the same threads. So c-ares is
 * asked first, and `lookup` only for names that c-ares does not know, such as those in the hosts
 * file, or if nobody answers at the addresses from c-ares.
 *
 * c-ares is asked for a name as it stands. So a name with fewer dots than `ndots` of resolv.conf,
 * to which the search list applies first, goes only to `lookup`: a server outside the cluster would
 * be asked for it otherwise, and its answer believed. Equal questions share one answer.
 */
import { lookup, Resolver } from "node:dns";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import type { Clock } from "../../../../raft/index.ts";

const CACHE_MS = 5_000;
const RESOLV_CONF = "/etc/resolv.conf";
const LOOPBACK: readonly string[] = ["127.0.0.1", "::1"];

/**
 * Where addresses come from. `preferred` is the first of these that knows the name: IPv4 in DNS,
 * IPv6 in DNS, and the system's resolver, by which a node also finds the address to listen at.
 */
export type Source = "preferred" | "ipv6" | "system";

type Resolved = (error: Error | null, addresses: readonly string[]) => void;

interface CachedHost {
  readonly error: Error | null;
  readonly addresses: readonly string[];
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

  /** Returns the sources that may know other addresses than the preferred one. */
  furtherSources(host: string): readonly Source[] {
    return fixedAddresses(host) !== undefined || this.#isShort(host) ? [] : ["ipv6", "system"];
  }

  find(host: string, source: Source, done: Resolved): void {
    const question = `${source} ${host}`;
    const cached = this.#cached(question);
    const known = fixedAddresses(host) ?? cached?.addresses;
    if (known !== undefined) {
      process.nextTick(done, cached?.error ?? null, known);
      return;
    }
    const others = this.#waiting.get(question);
    if (others !== undefined) {
      others.push(done);
      return;
    }
    const waiting = [done];
    this.#waiting.set(question, waiting);
    this.#ask(host, source, (error, addresses) => {
      this.#waiting.delete(question);
      // An unknown name may appear at any moment, but most names never have further addresses.
      if (error === null || source !== "preferred") {
        this.#cache.set(question, { error, addresses, until: this.#clock.now() + CACHE_MS });
      }
      for (const each of waiting) each(error, addresses);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#resolver.cancel();
  }

  #ask(host: string, source: Source, keep: Resolved): void {
    if (this.#isClosed) {
      process.nextTick(keep, new Error("the resolver is closed"), []);
    } else if (source === "system" || this.#isShort(host)) {
      lookup(host, { all: true }, (error, found) => {
        keep(error, error === null ? found.map(({ address }) => address) : []);
      });
    } else if (source === "ipv6") {
      this.#resolver.resolve6(host, (error, found) => keep(error, error === null ? found : []));
    } else {
      this.#resolver.resolve4(host, (error, found4) => {
        if (error === null && found4.length > 0) {
          keep(null, found4);
          return;
        }
        this.#ask(host, "ipv6", (_error, found6) => {
          if (found6.length > 0) keep(null, found6);
          else this.#ask(host, "system", keep);
        });
      });
    }
  }

  #isShort(host: string): boolean {
    return !host.endsWith(".") && host.split(".").length - 1 < this.#dotsMin;
  }

  #cached(question: string): CachedHost | undefined {
    const cached = this.#cache.get(question);
    return cached !== undefined && cached.until > this.#clock.now() ? cached : undefined;
  }
}

function fixedAddresses(host: string): readonly string[] | undefined {
  if (isIP(host) !== 0) return [host];
  return host === "localhost" ? LOOPBACK : undefined;
}

function systemSettings(): string {
  try {
    return readFileSync(RESOLV_CONF, "utf8");
  } catch {
    // Without a readable file, as on Windows, resolvers use their defaults.
    return "";
  }
}

/** The `PeerNetwork` of a real process: HTTP on sockets, in both directions. */
import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import type { Clock } from "../../../raft/index.ts";
import { formatHostPort, type HostPort, parseHostPort } from "../../platform/address.ts";
import type { PeerDoor, PeerNetwork, Repeat } from "./inbound/peer-door.ts";
import { PeerServer } from "./inbound/peer-server.ts";
import { HttpConnection } from "./outbound/http-connection.ts";
import { HostResolver } from "./outbound/resolve-host.ts";
import type { BareClaim } from "./security/bare-claim.ts";
import {
  callerOptions,
  type PeerEncryption,
  type PresharedOptions,
  presharedOptions,
} from "./security/encryption.ts";
import { type ThreadCall, VouchThread } from "./vouching/vouch-thread.ts";
import type { WireConnection } from "./wire.ts";

export interface HttpNetworkOptions {
  readonly encryption: PeerEncryption;
  readonly secrets: readonly string[];
}

export class HttpNetwork implements PeerNetwork {
  readonly #clock: Clock;
  readonly #options: HttpNetworkOptions;
  /** The options for each secret; none without encryption. */
  readonly #keys: readonly ConnectionOptions[];
  readonly #preshared: readonly PresharedOptions[];
  /**
   * The position of the key to use next, by address, because a member may know only one of two
   * secrets.
   */
  readonly #turns = new Map<string, number>();
  /** The addresses of members without encryption. */
  readonly #plain = new Set<string>();
  /** How each address was last reached. */
  readonly #routes = new Map<string, Pick<ThreadCall, "host" | "port" | "encryption">>();
  readonly #resolver: HostResolver;
  #thread: VouchThread | undefined;
  #server: PeerServer | undefined;

  constructor(clock: Clock, options: HttpNetworkOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#keys = options.encryption === "off" ? [] : options.secrets.map(callerOptions);
    this.#preshared = options.secrets.map(presharedOptions);
    this.#resolver = new HostResolver(clock);
  }

  /** Where the peer port is bound; undefined before `listen` is done. */
  get address(): HostPort | undefined {
    return this.#server?.address;
  }

  connect(address: string, claim: BareClaim): WireConnection | undefined {
    const parsed = parseHostPort(address);
    if (parsed === undefined) return undefined;
    const turn = this.#turns.get(address) ?? 0;
    const encryption = this.#plain.has(address) ? undefined : this.#keys[turn];
    const misunderstood = (): void => {
      if (this.#options.encryption !== "accepted") return;
      if (encryption === undefined) this.#plain.delete(address);
      else this.#plain.add(address);
    };
    const unknown = (): void => void this.#turns.set(address, (turn + 1) % this.#keys.length);
    const preshared = encryption && this.#preshared[turn];
    const reached = (host = parsed.host): void =>
      void this.#routes.set(address, { host, port: parsed.port, encryption: preshared });
    const parts = { lookup: this.#resolver.lookup, encryption, claim, misunderstood, unknown };
    return new HttpConnection({ address: parsed, reached, ...parts });
  }

  repeater(failed: (error: Error) => void): Repeat {
    const thread = new VouchThread(failed);
    this.#thread = thread;
    return (order) => {
      const calls = order.calls.flatMap((call) => {
        const route = this.#routes.get(call.address);
        if (route === undefined) return [];
        return { ...call, ...route, headers: { ...call.headers, host: call.address } };
      });
      thread.order({ ...order, calls });
    };
  }

  /** Finds all addresses of a name, of one family, since a node may listen for only one. */
  resolve(name: string, done: (addresses: readonly string[]) => void): void {
    const parsed = parseHostPort(name);
    if (parsed === undefined || isIP(parsed.host) !== 0) {
      process.nextTick(done, [name]);
      return;
    }
    this.#resolver.lookup(parsed.host, { all: true }, (_error, found) => {
      const all = typeof found === "string" ? [] : found;
      const family = Math.min(...all.map((each) => each.family));
      const hosts = all.filter((each) => each.family === family);
      done(hosts.map(({ address: host }) => formatHostPort({ host, port: parsed.port })));
    });
  }

  listen(address: string, door: PeerDoor, done: (error: Error | undefined) => void): void {
    this.#server = new PeerServer(door, this.#clock, this.#options);
    this.#server.listen(address, done);
  }

  afterCallback(run: () => void): void {
    process.nextTick(run);
  }

  close(done: () => void): void {
    this.#resolver.close();
    this.#thread?.close();
    if (this.#server === undefined) process.nextTick(done);
    else this.#server.close(done);
  }
}

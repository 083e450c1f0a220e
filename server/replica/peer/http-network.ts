/** The `PeerNetwork` of a real process: HTTP on sockets, in both directions. */
import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import type { Clock } from "../../../raft/index.ts";
import { formatHostPort, type HostPort, parseHostPort } from "../../platform/address.ts";
import type { PeerDoor, PeerNetwork, Repeat } from "./inbound/peer-door.ts";
import { PeerServer } from "./inbound/peer-server.ts";
import { Connector } from "./outbound/connector.ts";
import { HttpConnection } from "./outbound/http-connection.ts";
import { HostResolver, type Source } from "./outbound/resolve-host.ts";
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
  readonly #connector: Connector;
  #thread: VouchThread | undefined;
  #server: PeerServer | undefined;

  constructor(clock: Clock, options: HttpNetworkOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#keys = options.encryption === "off" ? [] : options.secrets.map(callerOptions);
    this.#preshared = options.secrets.map(presharedOptions);
    this.#resolver = new HostResolver(clock);
    this.#connector = new Connector(clock, this.#resolver);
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
    const parts = { connector: this.#connector, encryption, claim, misunderstood, unknown };
    return new HttpConnection({ clock: this.#clock, address: parsed, reached, ...parts });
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

  /**
   * Finds the addresses of a name from one source and of one family, since a node may listen for
   * only one. The first `skipped` such lists are left out. `done` gets no address behind the last.
   */
  resolve(name: string, skipped: number, done: (addresses: readonly string[]) => void): void {
    const parsed = parseHostPort(name);
    if (parsed === undefined) {
      process.nextTick(done, skipped === 0 ? [name] : []);
      return;
    }
    const lists: (readonly string[])[] = [];
    const ask = (source: Source, [next, ...rest]: readonly Source[]): void =>
      this.#resolver.find(parsed.host, source, (_error, found) => {
        for (const family of [4, 6]) {
          const ips = found.filter((ip) => isIP(ip) === family);
          if (ips.some((ip) => !lists.flat().includes(ip))) lists.push(ips);
        }
        const wanted = lists[skipped];
        if (wanted === undefined && lists.length > 0 && next !== undefined) ask(next, rest);
        else done((wanted ?? []).map((host) => formatHostPort({ host, port: parsed.port })));
      });
    ask("preferred", this.#resolver.furtherSources(parsed.host));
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

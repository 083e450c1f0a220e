/** What all calls of etcd's clients to one state share. etcd-server.ts has the sockets. */
import type { Clock } from "../../../raft/index.ts";
import type { Logger } from "../../platform/logger.ts";
import { MemoryAccount } from "../../platform/memory-account.ts";
import { type PortLimits, watchPlaces } from "../../platform/places.ts";
import { SlicedWork } from "../../platform/sliced-work.ts";
import { Keyring } from "../access/keyring.ts";
import { StateGate } from "../access/state-gate.ts";
import type { NodeGateway } from "../gateway.ts";
import { SiteCheck, type SiteOptions } from "../http/index.ts";
import { Activity } from "../insight/index.ts";
import { Identity } from "./identity.ts";
import { LeaderWatch } from "./leadership.ts";
import { Methods } from "./methods.ts";
import { Opening } from "./opening.ts";
import type { RequestLimitOptions } from "./request-limits.ts";
import type { RestParts } from "./rest/json-request.ts";
import { StatusPages } from "./rest/pages.ts";
import type { EtcdMember } from "./services/cluster.ts";
import { ETCD_VERSION } from "./version.ts";
import { type CertificateTokens, Visitors } from "./visitors.ts";
import { EtcdWatchHub } from "./watch/watch-hub.ts";

export interface EtcdServiceOptions extends SiteOptions, PortLimits, RequestLimitOptions {
  readonly gateway: NodeGateway;
  /** By default, the rights depend on the gateway's state. */
  readonly keyring?: Keyring | undefined;
  readonly gate?: StateGate | undefined;
  readonly clock: Clock;
  /** The interval of progress for quiet watches. */
  readonly progressMs?: number | undefined;
  readonly logger: Logger;
  /** The version of this software. */
  readonly version: string;
  readonly etcdVersion?: string | undefined;
  /** Which tokens the name in a certificate can stand for; all by default. */
  readonly certificateTokens?: CertificateTokens | undefined;
  /** Where calls are counted. */
  readonly activity?: Activity | undefined;
  /** By default, the service has an account of its own. */
  readonly memory?: MemoryAccount | undefined;
  readonly members: (done: (members: readonly EtcdMember[]) => void) => void;
  /** The metrics of the node as text; undefined before it serves. */
  readonly metrics: () => Promise<string | undefined>;
}

export class EtcdService {
  readonly gateway: NodeGateway;
  readonly memory: MemoryAccount;
  readonly callParts: Omit<RestParts, "client" | "sender">;
  readonly #hub: EtcdWatchHub;
  readonly #opening: Opening;

  constructor(options: EtcdServiceOptions) {
    const { gateway, clock, members, metrics, logger, version, progressMs } = options;
    const { memory = new MemoryAccount(clock), activity = new Activity(clock) } = options;
    const { keyring = new Keyring(gateway), etcdVersion = ETCD_VERSION } = options;
    const { gate = new StateGate({ gateway, keyring, clock }) } = options;
    const work = new SlicedWork(clock);
    const hub = new EtcdWatchHub({ gateway, clock, work, memory, progressMs });
    this.gateway = gateway;
    this.memory = memory;
    this.#hub = hub;
    this.#opening = new Opening(gateway, clock);
    const visitors = new Visitors({ ...options, gate, keyring, opening: this.#opening });
    const identity = new Identity(gateway, clock);
    const watches = watchPlaces(options);
    const parts = { gateway, identity, work, memory, members, hub, watches, visitors };
    const sites = new SiteCheck(options);
    this.callParts = {
      methods: new Methods({ ...parts, clock, logger, version, etcdVersion }, activity),
      visitors,
      sites,
      clock,
      activity,
      leadership: new LeaderWatch(gateway, clock),
      pages: new StatusPages({ gateway, metrics, logger, visitors, sites, etcdVersion }),
      released: () => {},
    };
  }

  get watchCount(): number {
    return this.#hub.size;
  }

  /** Ends all streams, after the watches have learnt where to resume at another node. */
  dismiss(): void {
    this.#hub.tellLastProgress();
    this.callParts.visitors.dismiss();
  }

  /** Ends all streams and timers, because the node stops or has given up this state. */
  end(): void {
    this.#opening.stop();
    this.callParts.visitors.dismiss();
  }
}

/**
 * Tells the operator why members do not meet: where this node listens for them, and why its dials
 * fail. Nothing but the log and the advice of `doctor` depends on this file.
 */
import { createSocket } from "node:dgram";
import { isIP } from "node:net";
import type { Advice } from "../api/insight/index.ts";
import { formatHostPort, isLoopback, parseHostPort } from "../platform/address.ts";
import type { Logger } from "../platform/logger.ts";
import type { HttpNetwork, PeerTransport } from "../replica/peer/index.ts";
import type { ServerConfig } from "./settings/config.ts";

const WILDCARDS = ["0.0.0.0", "::"];
const LOOPBACK_HELP =
  "Give --peer-listen and --listen an IP address that other machines can reach, or correct the name in /etc/hosts.";
const GONE_HELP =
  "Give the address back to the machine, or restart the node at its new address. A node that listens at 0.0.0.0 needs no restart.";

type Settings = Pick<ServerConfig, "peerListen" | "discover"> &
  Partial<Pick<ServerConfig, "listen" | "redisListen" | "sentinelListen" | "etcdListen">>;

/** The peer port of the node's present mode. */
interface OpenPort {
  readonly network: Pick<HttpNetwork, "address" | "resolve">;
  readonly transport: Pick<PeerTransport, "dialErrors">;
}

export class Reachability {
  readonly #log: Pick<Logger, "info" | "warn">;
  /** The name for which the system chooses the bound address; undefined if the settings do. */
  readonly #name: string | undefined;
  /** The addresses of members that may be on other machines. */
  readonly #unchecked: Set<string>;
  readonly #clientHosts: readonly string[];
  readonly #isMissing: typeof isAddressMissing;
  /** For each address that the machine has had, whether the address is gone. */
  readonly #gone = new Map<string, boolean>();
  #port: OpenPort | undefined;
  #isHiddenByLoopback = false;

  constructor(
    settings: Settings,
    log: Pick<Logger, "info" | "warn">,
    isMissing = isAddressMissing,
  ) {
    const { peerListen, discover = [], listen, redisListen, sentinelListen, etcdListen } = settings;
    const { host } = peerListen;
    const ports = [listen, redisListen, sentinelListen, etcdListen];
    this.#clientHosts = ports.flatMap((port) => port?.host ?? []);
    this.#isMissing = isMissing;
    this.#log = log;
    this.#name = isIP(host) === 0 && !isLoopback(host) ? host : undefined;
    this.#unchecked = new Set(discover.map(formatHostPort));
  }

  listening(port: OpenPort): void {
    this.#port = port;
    this.#isHiddenByLoopback = false;
    this.#gone.clear();
    this.checkAddresses();
    if (this.#name === undefined) return;
    this.#log.info(
      { event: "peer-address", host: this.#name, address: this.#bound },
      "listening for members",
    );
    this.#checkLoopback();
  }

  dialling(peerAddress: string): void {
    this.#unchecked.add(peerAddress);
    this.#checkLoopback();
  }

  /** A socket stays bound to an address that its machine has lost, and reports no error. */
  checkAddresses(): void {
    for (const address of new Set([
      this.#port?.network.address?.host ?? "",
      ...this.#clientHosts,
    ])) {
      if (isIP(address) === 0 || isLoopback(address) || WILDCARDS.includes(address)) continue;
      this.#isMissing(address, (isMissing) => {
        if (isMissing && this.#gone.get(address) !== false) return;
        this.#gone.set(address, isMissing);
        if (!isMissing) return;
        const fields = { event: "address-gone", address, help: GONE_HELP } as const;
        this.#log.warn(fields, "this node listens at an address that its machine no longer has");
      });
    }
  }

  advice(nodeId: number, hasLeader: boolean): readonly Advice[] {
    if (this.#port === undefined || this.#bound === undefined) return [];
    const listens = `Node ${nodeId} listens for members at ${this.#bound}`;
    const all: Advice[] = [];
    for (const [address, isGone] of this.#gone) {
      const text = `Node ${nodeId} listens at ${address}, which its machine no longer has.`;
      if (isGone) all.push({ code: "address-gone", text, advice: GONE_HELP });
    }
    const errors = this.#port.transport.dialErrors.map(
      ({ id, reason }) => `node ${id} (${reason})`,
    );
    if (this.#isHiddenByLoopback) {
      const text = `${listens}, because ${this.#name} means loopback on its machine. Other machines cannot reach that address.`;
      all.push({ code: "loopback-name", text, advice: LOOPBACK_HELP });
    } else if (this.#name !== undefined && !hasLeader && errors.length === 0) {
      // The dials of a node that nobody reaches may well succeed.
      const text = `${listens}, an address of ${this.#name}, and hears no leader.`;
      const advice =
        "If the other members cannot reach that address, choose one with --peer-listen.";
      all.push({ code: "peer-address", text, advice });
    }
    if (errors.length > 0) {
      const text = `${listens}, and cannot connect to ${errors.join(" or ")}.`;
      const advice = "If such a member runs, check its --peer-listen, its name and the firewall.";
      all.push({ code: "dial-failed", text, advice });
    }
    return all;
  }

  get #bound(): string | undefined {
    const address = this.#port?.network.address;
    return address && formatHostPort(address);
  }

  /** A name without an address counts as elsewhere, because a machine knows its own names. */
  #checkLoopback(): void {
    const network = this.#port?.network;
    if (network === undefined || this.#name === undefined || !isLocal(this.#bound)) return;
    const check = (member: string, skipped: number): void =>
      network.resolve(member, skipped, (found) => {
        if (found.length === 0) this.#warnOfLoopback(member);
        else if (!found.every(isLocal)) check(member, skipped + 1);
      });
    for (const member of this.#unchecked) check(member, 0);
    this.#unchecked.clear();
  }

  #warnOfLoopback(member: string): void {
    // A port that has closed meanwhile resolves no name.
    if (this.#isHiddenByLoopback || !isLocal(this.#bound)) return;
    this.#isHiddenByLoopback = true;
    this.#log.warn(
      {
        event: "loopback-name",
        host: this.#name,
        address: this.#bound,
        member,
        help: LOOPBACK_HELP,
      },
      "the name of this node means loopback here, so members on other machines cannot reach it",
    );
  }
}

/**
 * Binds a socket for a moment, and sends nothing. The list of interfaces would need AF_NETLINK,
 * which the systemd unit forbids. Other errors, such as EMFILE, say nothing about the address.
 */
export function isAddressMissing(address: string, done: (isMissing: boolean) => void): void {
  const socket = createSocket(isIP(address) === 6 ? "udp6" : "udp4");
  const end = (error?: NodeJS.ErrnoException): void => {
    socket.close();
    done(error?.code === "EADDRNOTAVAIL");
  };
  socket.once("error", end).bind({ address, port: 0, exclusive: true }, end);
}

function isLocal(address = ""): boolean {
  return isLoopback(parseHostPort(address)?.host ?? "");
}

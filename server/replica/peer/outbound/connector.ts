/**
 * Opens a TCP connection to whichever address of a name accepts first. A member listens at only one
 * address of its name, and its own machine chooses which (docs/design/members.md).
 *
 * The attempts begin one after another, and none is given up before one has succeeded (RFC 8305).
 * `autoSelectFamily` of Node.js drops an attempt after 250 ms, which a distant member or a starved
 * process never meets. The caller is responsible for the timeout.
 */
import { connect, type Socket } from "node:net";
import type { Clock, Timer } from "../../../../raft/index.ts";
import { formatHostPort, type HostPort } from "../../../platform/address.ts";
import type { HostResolver, Source } from "./resolve-host.ts";

/** How long a silent address or resolver delays the next one. */
const HEAD_START_MS = 250;
const MISSED_MAX = 8;
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 1_000 } as const;

export type ConnectOutcome =
  | { readonly kind: "connected"; readonly socket: Socket; readonly ip: string }
  | { readonly kind: "failed"; readonly reason: string };

export class Connector {
  readonly #clock: Clock;
  readonly #resolver: HostResolver;
  /** The IP addresses that are tried last, by peer address. The latest miss comes last. */
  readonly #missed = new Map<string, readonly string[]>();

  constructor(clock: Clock, resolver: HostResolver) {
    this.#clock = clock;
    this.#resolver = resolver;
  }

  /** Returns a function that cancels the attempts without calling `done`. */
  connect(address: HostPort, done: (outcome: ConnectOutcome) => void): () => void {
    const name = formatHostPort(address);
    const attempts = new Attempts({
      clock: this.#clock,
      resolver: this.#resolver,
      address,
      missed: this.#missed.get(name) ?? [],
      done: (outcome) => {
        if (outcome.kind === "connected") this.#missed.set(name, this.#missedBut(name, outcome.ip));
        done(outcome);
      },
    });
    return () => attempts.cancel();
  }

  /** Something has accepted a connection at `ip`, but has not proven that it is the member. */
  missed(address: HostPort, ip: string): void {
    const name = formatHostPort(address);
    this.#missed.set(name, [...this.#missedBut(name, ip), ip].slice(-MISSED_MAX));
  }

  #missedBut(name: string, ip: string): readonly string[] {
    return this.#missed.get(name)?.filter((other) => other !== ip) ?? [];
  }
}

interface AttemptsParts {
  readonly clock: Clock;
  readonly resolver: HostResolver;
  readonly address: HostPort;
  readonly missed: readonly string[];
  readonly done: (outcome: ConnectOutcome) => void;
}

class Attempts {
  readonly #parts: AttemptsParts;
  /** The sources that have not been asked yet. */
  readonly #sources: Source[];
  readonly #untried = new Set<string>();
  readonly #sockets = new Map<string, Socket>();
  readonly #errors: string[] = [];
  /** The number of questions and sockets without an outcome. */
  #pending = 0;
  #headStart: Timer | undefined;
  #isOver = false;

  constructor(parts: AttemptsParts) {
    const { resolver, address } = parts;
    this.#parts = parts;
    this.#sources = [...resolver.furtherSources(address.host)];
    this.#ask("preferred");
  }

  cancel(): void {
    this.#isOver = true;
    this.#headStart?.cancel();
    for (const socket of this.#sockets.values()) socket.destroy();
  }

  #goOn(): void {
    if (this.#isOver) return;
    this.#headStart?.cancel();
    if (this.#beginNext()) {
      this.#headStart = this.#parts.clock.after(HEAD_START_MS, () => this.#goOn());
    } else if (this.#pending === 0) {
      this.#end({ kind: "failed", reason: this.#errors.join("; ") });
    }
  }

  /** Returns false if no address and no source is left. */
  #beginNext(): boolean {
    const { missed } = this.#parts;
    const fresh = [...this.#untried].find((ip) => !missed.includes(ip));
    const source = fresh === undefined ? this.#sources.shift() : undefined;
    const next = fresh ?? missed.find((ip) => this.#untried.has(ip));
    if (source !== undefined) this.#ask(source);
    else if (next !== undefined) this.#try(next);
    else return false;
    return true;
  }

  #ask(source: Source): void {
    const { resolver, address } = this.#parts;
    this.#pending += 1;
    resolver.find(address.host, source, (error, found) => {
      this.#pending -= 1;
      for (const ip of found) if (!this.#sockets.has(ip)) this.#untried.add(ip);
      // The preferred source only fails if no source knows the name.
      if (error !== null && source === "preferred")
        this.#end({ kind: "failed", reason: error.message });
      else this.#goOn();
    });
  }

  #try(ip: string): void {
    const socket = connect({ ...SOCKET_OPTIONS, host: ip, port: this.#parts.address.port });
    this.#untried.delete(ip);
    this.#sockets.set(ip, socket);
    this.#pending += 1;
    socket.on("error", ({ message }) => {
      this.#pending -= 1;
      this.#errors.push(message);
      this.#goOn();
    });
    socket.once("connect", () => {
      this.#sockets.delete(ip);
      this.#end({ kind: "connected", socket, ip });
    });
  }

  #end(outcome: ConnectOutcome): void {
    if (this.#isOver) return;
    this.cancel();
    this.#parts.done(outcome);
  }
}

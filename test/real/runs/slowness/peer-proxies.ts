/**
 * A proxy before each peer port. The connections are encrypted or of a foreign protocol, so the
 * kernel is asked which process has opened each one.
 */
import { execFileSync } from "node:child_process";
import { Link, type LinkState, TcpProxy } from "../../support/proxy/tcp-proxy.ts";

interface Connection {
  readonly link: Link;
  /** The position of the called node. */
  readonly to: number;
  readonly sourcePort: number;
}

export interface SlowNode {
  readonly pid: number;
  /** The position of the node's proxy, in the order of `standBefore`. */
  readonly at: number;
}

const OPEN: LinkState = { kind: "open" };

export class PeerProxies {
  readonly #proxies: TcpProxy[] = [];
  readonly #connections: Connection[] = [];
  #stateOf: (connection: Connection) => LinkState = () => OPEN;

  /** Resolves with the address for the other nodes. */
  async standBefore(listen: string): Promise<string> {
    const to = this.#proxies.length;
    const proxy = new TcpProxy({
      target: { host: "127.0.0.1", port: Number(listen.split(":")[1]) },
      linkOf: (_head, _source, sourcePort) => {
        const connection = { link: new Link(), to, sourcePort };
        connection.link.set(this.#stateOf(connection));
        this.#connections.push(connection);
        return connection.link;
      },
    });
    this.#proxies.push(proxy);
    return `127.0.0.1:${await proxy.listen()}`;
  }

  /** Delays the connections from and to these nodes. */
  slowDown(nodes: readonly SlowNode[], roundTripMs: number): void {
    const isSlow = ({ to, sourcePort }: Connection): boolean =>
      nodes.some(({ at }) => at === to) || nodes.some(({ pid }) => owns(pid, sourcePort));
    this.#set((each) => (isSlow(each) ? { kind: "slow", delayMs: roundTripMs / 2 } : OPEN));
  }

  /** Changes only the connections that others have opened to this node. */
  setInbound(at: number, state: LinkState): void {
    this.#set(({ to }) => (to === at ? state : OPEN));
  }

  #set(stateOf: (connection: Connection) => LinkState): void {
    this.#stateOf = stateOf;
    for (const each of this.#connections) each.link.set(this.#stateOf(each));
  }

  reset(): void {
    for (const { link } of this.#connections.splice(0)) link.reset();
  }

  close(): void {
    for (const proxy of this.#proxies) proxy.close();
  }
}

function owns(pid: number, port: number): boolean {
  return execFileSync("ss", ["-Htnp", `sport = :${port}`]).includes(`pid=${pid},`);
}

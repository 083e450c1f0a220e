/** The connections of a load to one node. A connection that has closed is replaced when needed. */
import { type Connection, HttpConnection, RedisConnection, type Write } from "./connection.ts";
import { GrpcConnection } from "./grpc-connection.ts";

export const PROTOCOLS = ["grpc", "http", "redis"] as const;
export type Protocol = (typeof PROTOCOLS)[number];

const EXPIRE_EVERY_MS = 100;
/** In that time. Thousands at once would hold this process, with its bystanders, for seconds. */
const CONNECTS_MAX = 50;
const CONNECTIONS = { grpc: GrpcConnection, http: HttpConnection, redis: RedisConnection } as const;

export class Pool {
  readonly #protocol: Protocol;
  readonly #address: string;
  readonly #size: number;
  readonly #open = new Set<Connection>();
  /** The connections that may get the next write, in turn. */
  readonly #available: Connection[] = [];
  #connects = 0;
  readonly #timer = setInterval(() => this.#expire(), EXPIRE_EVERY_MS);

  /** Has up to `size` connections. Over HTTP, each write needs one to itself. */
  constructor(protocol: Protocol, address: string, size: number) {
    this.#protocol = protocol;
    this.#address = address;
    this.#size = size;
  }

  /** Returns false, and sends nothing, if the server has slowed the client down. */
  write(write: Write): boolean {
    return this.#protocol === "http" ? this.#writeAlone(write) : this.#writeShared(write);
  }

  close(): void {
    clearInterval(this.#timer);
    for (const connection of this.#open) connection.close();
  }

  #writeShared(write: Write): boolean {
    const next = this.#available.length < this.#size ? undefined : this.#available.shift();
    const connection = this.#reuseOrConnect(next);
    this.#available.push(connection);
    if (!connection.takesMore) return false;
    connection.write(write);
    return true;
  }

  #writeAlone(write: Write): boolean {
    const idle = this.#available.pop();
    const mayConnect = this.#open.size < this.#size && this.#connects < CONNECTS_MAX;
    if (idle === undefined && !mayConnect) return false;
    const connection = this.#reuseOrConnect(idle);
    connection.write({
      ...write,
      end: (outcome) => {
        if (!connection.isClosed) this.#available.push(connection);
        write.end(outcome);
      },
    });
    return true;
  }

  #reuseOrConnect(used: Connection | undefined): Connection {
    if (used?.isClosed === false) return used;
    const connection = new CONNECTIONS[this.#protocol](this.#address);
    this.#open.add(connection);
    this.#connects += 1;
    return connection;
  }

  #expire(): void {
    const nowMs = performance.now();
    this.#connects = 0;
    for (const connection of this.#open) {
      if (connection.isClosed) this.#open.delete(connection);
      else connection.expire(nowMs);
    }
  }
}

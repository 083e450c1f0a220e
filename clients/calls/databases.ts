/** The clients of one program for the databases 0 to 15. They are closed together. */
import { LIMITS } from "../contract.ts";
import { ClientClosedError, InvalidArgumentError } from "../errors.ts";
import type { KvClientOptions } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import type { Fetch } from "../transport/http-try.ts";

/** A watch is among them, because it must be refused and not show database 0. */
const OF_KEYS =
  /^(?:(?!\/v1\/).)*\/v1\/(?:kv|txn|keys|export|collections|queues|jobs|watch|tunnel)\b/u;

export class Databases<Client> {
  readonly #options: KvClientOptions;
  readonly #clients: Map<number, Client>;
  #closed: Promise<void> | undefined;

  constructor(options: KvClientOptions, zero: Client) {
    this.#options = options;
    this.#clients = new Map([[0, zero]]);
  }

  close(callerOf: (client: Client) => ClusterCaller): Promise<void> {
    const callers = [...this.#clients.values()].map(callerOf);
    this.#closed ??= Promise.all(callers.map((caller) => caller.close(callers))).then(() => {});
    return this.#closed;
  }

  get(db: number, open: (options: KvClientOptions) => Client): Client {
    if (!Number.isInteger(db) || db < 0 || db >= LIMITS.databases) {
      throw new InvalidArgumentError(`a database is a number from 0 to ${LIMITS.databases - 1}`);
    }
    if (this.#closed !== undefined) throw new ClientClosedError();
    const { fetch: ask = (url, init) => fetch(url, init) } = this.#options;
    const inDatabase: Fetch = (url, init) =>
      ask(OF_KEYS.test(url) ? `${url}${url.includes("?") ? "&" : "?"}db=${db}` : url, init);
    const client = this.#clients.get(db) ?? open({ ...this.#options, fetch: inDatabase });
    this.#clients.set(db, client);
    return client;
  }
}

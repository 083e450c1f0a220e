/**
 * Backups at `s3://BUCKET/PREFIX`, on any S3-compatible service. An object appears only once it is
 * complete, because its parts are combined at the end.
 *
 * The S3 client is large, so it is loaded at the first use.
 */
import type { ObjectService, ServiceSettings } from "./objects/object-service.ts";
import { hasScheme, type Place, type Sink } from "./place.ts";

const SCHEME = "s3://";

/** Refuses any other scheme, whose backups would stay on this machine unnoticed. */
export function isObjectAddress(address: string): boolean {
  if (address.startsWith(SCHEME)) return true;
  if (!hasScheme(address)) return false;
  const advice =
    "write s3://BUCKET/… for S3 or a compatible service, or begin a local path with / or ./";
  throw new Error(
    `${address} is a pipe, has an unknown scheme or host, or was not expanded by a shell; ${advice}`,
  );
}

/** A bucket and the prefix of all names in it. */
export class ObjectStore implements Place {
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #settings: ServiceSettings;
  #service: Promise<ObjectService> | undefined;

  /** `settings` are for tests; otherwise the usual AWS variables and files apply. */
  constructor(address: string, settings: ServiceSettings = {}) {
    const [bucket = "", ...folders] = address.slice(SCHEME.length).split("/");
    if (!/^[\w.-]{3,63}$/u.test(bucket)) throw new Error(`${address} has no valid bucket name`);
    const prefix = folders.filter((folder) => folder !== "").join("/");
    this.#bucket = bucket;
    this.#prefix = prefix === "" ? "" : `${prefix}/`;
    this.#settings = settings;
  }

  get address(): string {
    return this.addressOf("").replace(/\/$/u, "");
  }

  addressOf(name: string): string {
    return `${SCHEME}${this.#bucket}/${this.#prefix}${name}`;
  }

  async create(name: string, stateBytes = 0): Promise<Sink> {
    return (await this.#open()).upload(`${this.#prefix}${name}`, stateBytes);
  }

  async list(): Promise<readonly string[]> {
    const keys = await (await this.#open()).list(this.#prefix);
    return keys.map((key) => key.slice(this.#prefix.length));
  }

  async remove(name: string): Promise<void> {
    await (await this.#open()).remove(`${this.#prefix}${name}`);
  }

  /** Returns the bytes of an object. */
  async *read(name: string): AsyncGenerator<Uint8Array, void, undefined> {
    yield* (await this.#open()).read(`${this.#prefix}${name}`);
  }

  #open(): Promise<ObjectService> {
    this.#service ??= import("./objects/object-service.ts").then(
      ({ ObjectService }) => new ObjectService(this.#bucket, this.#settings),
    );
    return this.#service;
  }
}

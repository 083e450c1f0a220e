/**
 * The interface of places for backups. In every place, a backup gets its name only when it is
 * complete and durable.
 */
import { type Archive, ArchiveParser } from "../../kv/5-machine/snapshot/archive.ts";

/**
 * Also true for the address of scp, for what a shell has not expanded, and for the dash of a pipe.
 * One letter is a drive of Windows, and a colon before a digit may be part of a time.
 */
export function hasScheme(address: string): boolean {
  return /^(?:s3:|-$|[~$]|[\w.-]+@[\w.-]+:|[\w+.-]{2,}:(?!\d))/iu.test(address);
}

/** A backup that is being written. */
export interface Sink {
  write(bytes: Uint8Array): Promise<void>;
  /**
   * Makes the backup durable and gives it its name. Resolves with the new path of a file that had
   * this name before, if the place kept it.
   */
  publish(): Promise<string | undefined>;
  /** Removes everything that was written. */
  abandon(): Promise<void>;
}

export interface Place {
  /** The address of the place, for people on other machines. */
  readonly address: string;
  /** The address of a backup in messages. */
  addressOf(name: string): string;
  /** `stateBytes` says roughly how much will be written. */
  create(name: string, stateBytes?: number): Promise<Sink>;
  list(): Promise<readonly string[]>;
  remove(name: string): Promise<void>;
}

/** A complete backup. `previous` is the new path of the file that it replaced. */
export interface Written extends Archive {
  readonly name: string;
  readonly previous?: string;
}

/** Checks a backup while it is written, so that a damaged one gets no name. */
export class BackupWriter {
  readonly #place: Place;
  readonly #nameOf: (archive: Archive) => string;
  readonly #parser = new ArchiveParser("the backup as it was received");
  /** The data that arrived before the name was known. */
  #early: Uint8Array[] = [];
  #name = "";
  #sink: Sink | undefined;

  constructor(place: Place, nameOf: (archive: Archive) => string) {
    this.#place = place;
    this.#nameOf = nameOf;
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.#parser.feed(bytes);
    if (this.#sink === undefined) {
      this.#early.push(bytes);
      await this.#open();
    } else {
      await this.#sink.write(bytes);
    }
  }

  async finish(): Promise<Written> {
    const archive = this.#parser.end();
    const previous = await this.#sink?.publish();
    const kept = previous === undefined ? {} : { previous };
    return { ...archive, ...kept, name: this.#place.addressOf(this.#name) };
  }

  async abandon(): Promise<void> {
    await this.#sink?.abandon();
  }

  async #open(): Promise<void> {
    const { description } = this.#parser;
    if (description === undefined) return;
    this.#name = this.#nameOf(description);
    this.#sink = await this.#place.create(this.#name, description.stateBytes);
    for (const bytes of this.#early) await this.#sink.write(bytes);
    this.#early = [];
  }
}

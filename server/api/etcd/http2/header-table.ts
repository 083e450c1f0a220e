/** The headers that both sides refer to by numbers (RFC 7541, section 2.3). */
import { CompressionError } from "./errors.ts";

export interface HeaderField {
  readonly name: string;
  readonly value: string;
}

const GIVEN: readonly HeaderField[] = [
  ":authority",
  ":method GET",
  ":method POST",
  ":path /",
  ":path /index.html",
  ":scheme http",
  ":scheme https",
  ":status 200",
  ":status 204",
  ":status 206",
  ":status 304",
  ":status 400",
  ":status 404",
  ":status 500",
  "accept-charset",
  "accept-encoding gzip, deflate",
  "accept-language",
  "accept-ranges",
  "accept",
  "access-control-allow-origin",
  "age",
  "allow",
  "authorization",
  "cache-control",
  "content-disposition",
  "content-encoding",
  "content-language",
  "content-length",
  "content-location",
  "content-range",
  "content-type",
  "cookie",
  "date",
  "etag",
  "expect",
  "expires",
  "from",
  "host",
  "if-match",
  "if-modified-since",
  "if-none-match",
  "if-range",
  "if-unmodified-since",
  "last-modified",
  "link",
  "location",
  "max-forwards",
  "proxy-authenticate",
  "proxy-authorization",
  "range",
  "referer",
  "refresh",
  "retry-after",
  "server",
  "set-cookie",
  "strict-transport-security",
  "transfer-encoding",
  "user-agent",
  "vary",
  "via",
  "www-authenticate",
].map((text) => {
  const [name = "", ...value] = text.split(" ");
  return { name, value: value.join(" ") };
});

/** What an entry counts besides its texts. */
const ENTRY_BYTES = 32;
/** The size that both sides begin with, and that this side never raises. */
const TABLE_BYTES = 4_096;

export function sizeOf({ name, value }: HeaderField): number {
  return name.length + value.length + ENTRY_BYTES;
}

export class HeaderTable {
  /** The newest one is the last. */
  readonly #entries: HeaderField[] = [];
  #bytes = 0;
  #bytesMax = TABLE_BYTES;
  #changes = 0;

  /** How often an entry was added, or the size was set. */
  get changes(): number {
    return this.#changes;
  }

  /** `index` begins at 1 with the given headers, followed by the newest entry. */
  at(index: number): HeaderField {
    const field =
      index <= GIVEN.length
        ? GIVEN[index - 1]
        : this.#entries[this.#entries.length - (index - GIVEN.length)];
    if (field === undefined) throw new CompressionError("a header refers to an unknown entry");
    return field;
  }

  add(field: HeaderField): void {
    this.#changes += 1;
    this.#entries.push(field);
    this.#bytes += sizeOf(field);
    this.#shrink();
  }

  resize(bytesMax: number): void {
    if (bytesMax > TABLE_BYTES) throw new CompressionError("the table of headers is too large");
    this.#changes += 1;
    this.#bytesMax = bytesMax;
    this.#shrink();
  }

  /** An entry that is larger than the table empties it. */
  #shrink(): void {
    while (this.#bytes > this.#bytesMax) {
      const oldest = this.#entries.shift();
      if (oldest === undefined) return;
      this.#bytes -= sizeOf(oldest);
    }
  }
}

/**
 * Static files of a node: the dashboard, the API document with its page, and the playground. The
 * build creates them, and they contain no data of the cluster.
 */
import { plainHeaders } from "./response/answer.ts";
import { respondError } from "./response/error-response.ts";

/** Returns the bytes of a file; undefined if this build does not have it. */
export type ReadPage = (name: string) => Uint8Array | undefined;

/** Only scripts and styles of this node may run, and no text may become markup. */
const POLICY = [
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'",
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
].join("; ");

export class StaticPages {
  readonly #read: ReadPage;
  readonly #kept = new Map<string, Uint8Array>();

  constructor(read: ReadPage) {
    this.#read = read;
  }

  has(name: string): boolean {
    return this.#bytesOf(name) !== undefined;
  }

  respond(name: string, type: string): Response {
    const bytes = this.#bytesOf(name);
    if (bytes === undefined) {
      return respondError("NO_SUCH_ROUTE", "This node was built without its web pages.");
    }
    const headers = {
      ...plainHeaders(),
      "Content-Type": type,
      "Content-Security-Policy": POLICY,
      "X-Content-Type-Options": "nosniff",
      "Referrer-Policy": "no-referrer",
    };
    return new Response(bytes, { headers });
  }

  /** Reads each file once. */
  #bytesOf(name: string): Uint8Array | undefined {
    const bytes = this.#kept.get(name) ?? this.#read(name);
    if (bytes !== undefined) this.#kept.set(name, bytes);
    return bytes;
  }
}

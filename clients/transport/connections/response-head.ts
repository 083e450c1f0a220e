/** The status line and the headers of an HTTP/1.1 response (RFC 9112), checked once. */

/** Folded lines and bare line feeds are refused, since two programs could read them differently. */
const HEAD =
  /^HTTP\/1\.[01] [1-5]\d\d(?: [^\0\r\n]*)?\r\n(?:[\w!#$%&'*+.^`|~-]+:[^\0\r\n]*\r\n)*$/u;
const LENGTH = /^\d{1,15}$/u;
const NO_CONTENT = 204;
const NOT_MODIFIED = 304;

export class MalformedResponse extends Error {}

export class ResponseHead {
  readonly status: number;
  readonly #text: string;
  /** Latin-1 keeps its length in lower case, so both texts have the same positions. */
  readonly #lowerCase: string;

  /** `text` is in Latin-1, and ends with the line break of the last header. */
  constructor(text: string) {
    if (!HEAD.test(text)) throw new MalformedResponse("the response is not HTTP/1.1");
    this.status = Number(text.slice(9, 12));
    this.#text = text;
    this.#lowerCase = text.toLowerCase();
  }

  /** Like `Headers.get`, this joins the values of a repeated header. */
  get(name: string): string | null {
    const start = lineStartOf(name);
    let values: string | null = null;
    for (let at = this.#lowerCase.indexOf(start); at >= 0; ) {
      const end = this.#text.indexOf("\r", at);
      const value = this.#text.slice(at + start.length, end).trim();
      values = values === null ? value : `${values}, ${value}`;
      at = this.#lowerCase.indexOf(start, end);
    }
    return values;
  }

  /** The size of the body, or how else its end is known. */
  framing(): number | "chunked" | "until-close" {
    if (this.status === NO_CONTENT || this.status === NOT_MODIFIED) return 0;
    // The request offers no compression, and compressed bytes must not pass for a value.
    if ((this.get("content-encoding") ?? "identity").toLowerCase() !== "identity")
      throw new MalformedResponse("the response is compressed");
    const coding = this.get("transfer-encoding");
    const length = this.get("content-length");
    if (coding === null && length === null) return "until-close";
    if (coding === null && length !== null && LENGTH.test(length)) return Number(length);
    if (length === null && coding?.toLowerCase() === "chunked") return "chunked";
    throw new MalformedResponse("the length of the response is unclear");
  }

  get keepsConnection(): boolean {
    const isOld = this.#text.startsWith("HTTP/1.0");
    return !isOld && !this.get("connection")?.toLowerCase().includes("close");
  }
}

/** The client asks for a few fixed names, so each text to search for is built only once. */
const LINE_STARTS = new Map<string, string>();

function lineStartOf(name: string): string {
  const known = LINE_STARTS.get(name);
  if (known !== undefined) return known;
  const start = `\n${name.toLowerCase()}:`;
  LINE_STARTS.set(name, start);
  return start;
}

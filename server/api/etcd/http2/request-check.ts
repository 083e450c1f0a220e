/** Checks the headers of a request while they are read (RFC 9113, section 8). */

const REQUIRED: Readonly<Record<string, number>> = { ":method": 1, ":scheme": 2, ":path": 4 };
const ALL_REQUIRED = 7;
const AUTHORITY = 8;
/** These belong to HTTP/1.1. */
const FORBIDDEN: ReadonlySet<string> = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);
const COLON = 0x3a;
const CAPITAL = /[A-Z]/u;

export class RequestCheck {
  /** One bit for each header that begins with a colon. */
  #found = 0;
  #hasOthers = false;
  #isBroken = false;

  see(name: string, value: string): void {
    if (name.charCodeAt(0) === COLON) {
      const bit = name === ":authority" ? AUTHORITY : (REQUIRED[name] ?? 0);
      const isWrong = bit === 0 || (this.#found & bit) !== 0 || this.#hasOthers;
      if (isWrong || (name === ":path" && value === "")) this.#isBroken = true;
      this.#found |= bit;
      return;
    }
    this.#hasOthers = true;
    const isWrong = FORBIDDEN.has(name) || (name === "te" && value !== "trailers");
    if (isWrong || CAPITAL.test(name)) this.#isBroken = true;
  }

  get isRequest(): boolean {
    return !this.#isBroken && (this.#found & ALL_REQUIRED) === ALL_REQUIRED;
  }

  get areTrailers(): boolean {
    return !this.#isBroken && this.#found === 0;
  }
}

/**
 * The replies of a Redis server as values. This parser of the protocol (RESP2) is separate from the
 * production one.
 */

/** Strings begin with the type of the reply: `+OK`, `-ERR …`, `:1`, and `$` before a value. */
export type Reply = string | null | readonly Reply[];

export type Words = readonly string[];

export function encodeWords(words: Words): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

/** Whether the server says that the command has no effect, now or later. */
export function isRefusal(reply: Reply): boolean {
  return typeof reply === "string" && /^-(?:CLUSTERDOWN|TRYAGAIN|LOADING|MISCONF):? /u.test(reply);
}

export function isUnknown(reply: Reply): boolean {
  return typeof reply === "string" && /^-(?:UNCERTAIN|ERR) outcome unknown/u.test(reply);
}

/** Reads a stream that may be divided anywhere, with one character per byte. */
export class ReplyReader {
  #text = "";
  #at = 0;

  /** Returns all replies that are complete. */
  take(text: string): readonly Reply[] {
    this.#text += text;
    const replies: Reply[] = [];
    for (;;) {
      this.#at = 0;
      const reply = this.#next();
      if (reply === undefined) return replies;
      replies.push(reply);
      this.#text = this.#text.slice(this.#at);
    }
  }

  #next(): Reply | undefined {
    const end = this.#text.indexOf("\r\n", this.#at);
    if (end === -1) return undefined;
    const line = this.#text.slice(this.#at, end);
    this.#at = end + 2;
    const [mark] = line;
    if (mark === "+" || mark === "-" || mark === ":") return line;
    const length = Number(line.slice(1));
    if ((mark !== "$" && mark !== "*") || !Number.isInteger(length)) {
      throw new Error(`no reply begins with ${JSON.stringify(line.slice(0, 50))}`);
    }
    if (length === -1) return null;
    return mark === "$" ? this.#value(length) : this.#list(length);
  }

  #value(length: number): string | undefined {
    const from = this.#at;
    this.#at += length + 2;
    if (this.#text.length < this.#at) return undefined;
    if (!this.#text.startsWith("\r\n", from + length)) throw new Error("a value is too long");
    return `$${this.#text.slice(from, from + length)}`;
  }

  #list(length: number): readonly Reply[] | undefined {
    const items: Reply[] = [];
    while (items.length < length) {
      const item = this.#next();
      if (item === undefined) return undefined;
      items.push(item);
    }
    return items;
  }
}

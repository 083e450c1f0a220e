/**
 * Keeps JSON values as text. Parsing and printing a value would lose digits of large numbers, turn
 * `1e400` into null and drop repeated keys. So callers such as the command line can get each value
 * as the text in the answer.
 *
 * Only JSON answers matter; other answers fail to parse in any case.
 */
import type { FetchResponse, Send, StreamReader } from "../transport/http-try.ts";

/** Wraps `send` so that JSON values in records are replaced with their text. */
export function keepingJsonText(send: Send): Send {
  return async (url, init) => {
    const response = await send(url, init);
    return {
      url: response.url,
      status: response.status,
      headers: response.headers,
      text: async () => withValuesQuoted(await response.text()),
      arrayBuffer: () => response.arrayBuffer(),
      body: bodyOf(response),
    };
  };
}

/** Replaces each JSON value of a record, a change or a job in an answer with a string. */
export function withValuesQuoted(answer: string): string {
  return new Records(answer).withValuesQuoted();
}

/** Exports and backups are already exact. */
const EXACT: readonly unknown[] = ["application/x-ndjson", "application/vnd.raft-kv.backup"];

function bodyOf(response: FetchResponse): { getReader(): StreamReader } | null {
  const isExact = EXACT.includes(response.headers.get("content-type"));
  if (isExact || !response.body) return response.body ?? null;
  return { getReader: () => new EventLines(response) };
}

/** Converts the data lines of an event stream like other answers. */
class EventLines implements StreamReader {
  readonly #reader: StreamReader | undefined;
  readonly #decoder = new TextDecoder();
  readonly #encoder = new TextEncoder();
  #rest = "";

  constructor({ body }: FetchResponse) {
    this.#reader = body?.getReader();
  }

  async read(): Promise<{ readonly value?: Uint8Array | undefined }> {
    const { value } = (await this.#reader?.read()) ?? {};
    if (value === undefined) return {};
    const text = this.#decoder.decode(value, { stream: true });
    this.#rest += text;
    // A long line is searched once, and not again for each of its chunks.
    if (!text.includes("\n")) return { value: new Uint8Array() };
    const lines = this.#rest.split("\n");
    this.#rest = lines.pop() ?? "";
    return { value: this.#encoder.encode(lines.map((line) => `${keptLine(line)}\n`).join("")) };
  }

  async cancel(): Promise<void> {
    await this.#reader?.cancel();
  }
}

function keptLine(line: string): string {
  const isData = line.startsWith(DATA);
  return isData ? DATA + withValuesQuoted(line.slice(DATA.length)) : line;
}

const DATA = "data: ";

interface Span {
  readonly start: number;
  readonly end: number;
}

/** Searches an answer for the values of records, which contain no other records. */
class Records {
  readonly #text: string;
  readonly #parts: string[] = [];
  #copied = 0;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  withValuesQuoted(): string {
    this.#walk();
    this.#parts.push(this.#text.slice(this.#copied));
    return this.#parts.join("");
  }

  #walk(): void {
    const first = this.#next();
    if (first === "{") this.#walkObject();
    else if (first === "[") this.#walkArray();
    else this.#skip();
  }

  #walkArray(): void {
    this.#at += 1;
    while (this.#next() !== "]" && this.#at < this.#text.length) {
      this.#walk();
      if (this.#next() === ",") this.#at += 1;
    }
    this.#at += 1;
  }

  #walkObject(): void {
    this.#at += 1;
    let value: Span | undefined;
    let type: string | undefined;
    while (this.#next() !== "}" && this.#at < this.#text.length) {
      const name = this.#textOf(this.#skip());
      if (this.#next() === ":") this.#at += 1;
      if (name === '"value"') value = this.#skip();
      // In a change, the type has another name and comes after the value.
      else if (name === '"type"' || name === '"valueType"') type = this.#textOf(this.#skip());
      else this.#walk();
      if (this.#next() === ",") this.#at += 1;
    }
    this.#at += 1;
    if (value !== undefined && type === '"json"') this.#quote(value);
  }

  #quote(value: Span): void {
    this.#parts.push(this.#text.slice(this.#copied, value.start));
    this.#parts.push(JSON.stringify(this.#textOf(value)));
    this.#copied = value.end;
  }

  /** Skips one value of any kind, and at least one character. */
  #skip(): Span {
    this.#next();
    const start = this.#at;
    let depth = 0;
    do {
      const character = this.#next();
      if (character === '"') this.#skipString();
      else this.#at += 1;
      if (character === "{" || character === "[") depth += 1;
      if (character === "}" || character === "]") depth -= 1;
      if (depth === 0 && !/["{}[\]]/u.test(character)) this.#skipWord();
    } while (depth > 0 && this.#at < this.#text.length);
    return { start, end: this.#at };
  }

  #skipString(): void {
    for (this.#at += 1; this.#at < this.#text.length; this.#at += 1) {
      const character = this.#text[this.#at];
      if (character === "\\") this.#at += 1;
      else if (character === '"') break;
    }
    this.#at += 1;
  }

  /** Skips the rest of a number, of `true`, `false` or `null`. */
  #skipWord(): void {
    while (/[\w.+-]/u.test(this.#text[this.#at] ?? "")) this.#at += 1;
  }

  /** Returns the next character that is not white space, without moving beyond it. */
  #next(): string {
    while (/[ \n\r\t]/u.test(this.#text[this.#at] ?? "")) this.#at += 1;
    return this.#text[this.#at] ?? "";
  }

  #textOf({ start, end }: Span): string {
    return this.#text.slice(start, end);
  }
}

/**
 * Consul and etcd write values in base64, and people often keep only the fields key and value. Such
 * a file looks like one of plain text, so it is refused until its format is named. So is a file
 * with the fields of Consul whose values may have been decoded.
 *
 * Invariant: no record is passed on before the first records have shown which kind the file is.
 */
import { fromBase64, toBase64 } from "../encoding/bytes.ts";
import { badPlace, type ReadItem, type ReadItems, textOrBytes } from "./record.ts";

/** So many values in a row are not base64 by chance. */
const VALUES_MAX = 100;
const CHARACTERS_MAX = 1024 * 1024;
const ITEMS_MAX = 10_000;
const AMBIGUOUS =
  "its value looks like base64, and so do the others. --format consul decodes the values, " +
  "--format etcd also the keys, and --format plain stores them as they are";
const DECODED =
  "its value is base64 of binary data, or decoded already. --format consul decodes the values, " +
  "and --format plain stores them as they are";
/** The base64 of binary data mixes the cases, or has a run of A for its zeros. */
const WORD = /^(?!.*AAA)(?:[A-Z]?[a-z\d/]+|[A-Z\d/]+)$/u;
const UNPRINTABLE = /[^\P{C}\t\n\r]/u;

/** Accepts only canonical, padded base64, because many plain words would match otherwise. */
export function fromExactBase64(text: string): Uint8Array | undefined {
  const joined = text.replaceAll(/[\r\n]/gu, "");
  const bytes = joined.length % 4 === 0 ? fromBase64(joined) : undefined;
  if (bytes === undefined || joined.length !== 4 * Math.ceil(bytes.length / 3)) return undefined;
  const last = bytes.subarray(bytes.length - (bytes.length % 3));
  return joined.endsWith(toBase64(last)) ? bytes : undefined;
}

/** Words such as `true`, and hexadecimal ids, are valid base64 too, but decode to random bytes. */
function lookOf(text: string, bytes: Uint8Array): Look {
  const decoded = textOrBytes(bytes);
  const isText = typeof decoded === "string" && !UNPRINTABLE.test(decoded) && /\D/u.test(text);
  if (isText || text.includes("=")) return "base64";
  return WORD.test(text) ? "word" : "either";
}

type Look = "base64" | "word" | "either";

class Beginning {
  readonly items: ReadItem[] = [];
  /** The first item of each look. */
  readonly #first: { [Each in Look]?: ReadItem } = {};
  #isDecoded = false;
  #values = 0;
  #characters = 0;

  /** Returns whether the file has turned out to be what it is read as. */
  take(item: ReadItem): boolean {
    this.items.push(item);
    const { untyped = "", record } = item;
    if (item.untyped === undefined && typeof record === "object") return true;
    if (untyped !== "") {
      const bytes = fromExactBase64(untyped);
      if (bytes === undefined) return true;
      this.#first[lookOf(untyped, bytes)] ??= item;
      this.#isDecoded = item.isDecoded === true;
      this.#values += 1;
      this.#characters += untyped.length;
    }
    const isEnough =
      this.#values >= VALUES_MAX ||
      this.#characters >= CHARACTERS_MAX ||
      this.items.length >= ITEMS_MAX;
    if (isEnough) this.end();
    return isEnough;
  }

  end(): void {
    const { base64, word, either } = this.#first;
    const doubtful = this.#isDecoded ? (word ?? (base64 ? undefined : either)) : (base64 ?? either);
    if (doubtful !== undefined)
      throw badPlace(doubtful.place, this.#isDecoded ? DECODED : AMBIGUOUS);
  }
}

export async function* withoutUnmarkedBase64(chunks: ReadItems): ReadItems {
  const beginning = new Beginning();
  let isClear = false;
  function* checked(items: Iterable<ReadItem>): Generator<ReadItem> {
    for (const item of items) {
      if (isClear) yield item;
      else if (beginning.take(item)) {
        isClear = true;
        yield* beginning.items.splice(0);
      }
    }
  }
  for await (const items of chunks) yield isClear ? items : checked(items);
  if (isClear) return;
  beginning.end();
  yield beginning.items;
}

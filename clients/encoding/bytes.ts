/** Converts between bytes and text. The client also runs in web pages, which have no Buffer. */

/** One character, from U+0000 to U+00FF, for each byte. Such strings compare like their bytes. */
export type ByteString = string;

/** The number of arguments of a call is limited. */
const CHARACTERS_PER_CALL = 4_096;

const decoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Returns a copy of all chunks. */
export function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((length, chunk) => length + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}

export function latin1Of(bytes: Uint8Array): ByteString {
  let text = "";
  for (let at = 0; at < bytes.length; at += CHARACTERS_PER_CALL) {
    const part =
      bytes.length > CHARACTERS_PER_CALL ? bytes.subarray(at, at + CHARACTERS_PER_CALL) : bytes;
    // Spreading is far slower.
    text += Reflect.apply(String.fromCharCode, undefined, part);
  }
  return text;
}

export function bytesOf(text: ByteString): Uint8Array {
  // `Uint8Array.from` would first collect every character in an array.
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** Returns undefined if the bytes are not UTF-8. A byte order mark is part of the text. */
export function asText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(latin1Of(bytes));
}

/** Returns undefined if the text is not base64. */
export function fromBase64(text: string): Uint8Array | undefined {
  try {
    return bytesOf(atob(text));
  } catch {
    return undefined;
  }
}

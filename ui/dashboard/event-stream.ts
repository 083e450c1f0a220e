/**
 * Parses server-sent events from an answer, because a browser's own EventSource cannot send a
 * token.
 */
export interface Message {
  readonly event: string;
  readonly id: string;
  readonly data: string;
}

export async function* messagesOf(body: ReadableStream<Uint8Array>): AsyncGenerator<Message> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const text = decoder.decode(value, { stream: true });
    rest += text;
    // Searching all of a large value again for each chunk would freeze the page.
    if (!text.includes("\n")) continue;
    const parts = rest.split("\n\n");
    rest = parts.pop() ?? "";
    for (const part of parts) {
      const message = messageOf(part);
      if (message.data !== "") yield message;
    }
  }
}

/**
 * A line contains a field and its value. One that begins with a colon only keeps the connection
 * alive.
 */
export function messageOf(text: string): Message {
  const fields = { event: "message", id: "", data: "" };
  for (const line of text.split("\n")) {
    const colon = line.indexOf(":");
    const name = line.slice(0, colon);
    const value = line.slice(colon + 1).replace(/^ /u, "");
    if (name === "event" || name === "id" || name === "data") fields[name] = value;
  }
  return fields;
}

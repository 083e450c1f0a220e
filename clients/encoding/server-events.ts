/**
 * Parses server-sent events in the format of the nodes, with one line of data for each. The client
 * and the dashboard need their own parser, because a browser's EventSource cannot send a token.
 */

export interface EventText {
  readonly name: string;
  /** Empty if the event has none. */
  readonly id: string;
  readonly data: string;
}

export class EventParser {
  readonly #decoder = new TextDecoder();
  #gathered = "";

  /** Returns the events that end in these bytes. */
  take(bytes: Uint8Array): readonly EventText[] {
    const text = this.#decoder.decode(bytes, { stream: true });
    this.#gathered += text;
    // Most chunks are a part of a long event, which must not be searched again for each of them.
    if (!text.startsWith("\n") && !text.includes("\n\n")) return [];
    const blocks = this.#gathered.split("\n\n");
    this.#gathered = blocks.pop() ?? "";
    return blocks.flatMap((block) => eventIn(block) ?? []);
  }
}

/** A regular expression would end a line at U+2028, and overflow its stack on a large value. */
function eventIn(block: string): EventText | undefined {
  const lines = block.split("\n");
  const field = (start: string) =>
    lines.find((line) => line.startsWith(start))?.slice(start.length);
  const name = field("event: ");
  const data = field("data: ");
  if (name === undefined || data === undefined) return undefined;
  return { name, id: field("id: ") ?? "", data };
}

/**
 * Parses server-sent events in the format of the nodes, with one line of data for each. A node
 * sends something at least every ten seconds, so a connection that is silent for longer is dead.
 */

import type { ClientClock } from "../clock.ts";
import { parseAnswer } from "../encoding/rounded-numbers.ts";
import { onAbort } from "./aborts.ts";
import type { StreamReader } from "./http-try.ts";

export interface ServerEvent {
  readonly name: string;
  readonly data: unknown;
}

const SILENCE_MS = 15_000;
/**
 * The limit for the first event: a node that cannot begin keeps its clients waiting, while another
 * one may answer.
 */
const PATIENCE_MS = 5_000;
const COMMENT = ":";

/** Ends with the connection, for any reason. */
export async function* readEvents(
  reader: StreamReader,
  clock: ClientClock,
  signal: AbortSignal,
): AsyncGenerator<ServerEvent, void, undefined> {
  const stop = () => void reader.cancel().catch(() => {});
  const ignore = onAbort(signal, stop);
  const decoder = new TextDecoder();
  let gathered = "";
  let patienceMs = PATIENCE_MS;
  try {
    while (!signal.aborted) {
      const startMs = clock.now();
      const bytes = await readWithin(reader, clock, patienceMs, stop);
      if (bytes === undefined) return;
      const text = decoder.decode(bytes, { stream: true });
      // Most chunks are a comment, or a part of a long event.
      const endsLine = text.startsWith("\n") || text.includes("\n\n");
      gathered += text;
      const blocks = endsLine ? gathered.split("\n\n") : [];
      if (endsLine) gathered = blocks.pop() ?? "";
      const events = blocks.map(parseEvent).filter((event) => event !== undefined);
      // A large event may take long to arrive. Only comments use up the patience.
      if (events.length > 0 || !text.startsWith(COMMENT)) patienceMs = SILENCE_MS;
      else if (patienceMs < SILENCE_MS) patienceMs -= clock.now() - startMs;
      yield* events;
    }
  } finally {
    ignore();
    stop();
  }
}

/** Returns undefined at the end. */
async function readWithin(
  reader: StreamReader,
  clock: ClientClock,
  timeoutMs: number,
  stop: () => void,
): Promise<Uint8Array | undefined> {
  const cancel = clock.after(timeoutMs, stop);
  try {
    const { value } = await reader.read();
    return value;
  } catch {
    // The connection was lost. The caller continues with another one.
    return undefined;
  } finally {
    cancel();
  }
}

/** A regular expression would end a line at U+2028, and overflow its stack on a large value. */
function parseEvent(block: string): ServerEvent | undefined {
  const lines = block.split("\n");
  const field = (start: string) =>
    lines.find((line) => line.startsWith(start))?.slice(start.length);
  const name = field("event: ");
  const data = field("data: ");
  if (name === undefined || data === undefined) return undefined;
  try {
    return { name, data: parseAnswer(data) };
  } catch {
    return undefined;
  }
}

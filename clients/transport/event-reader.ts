/**
 * Reads the events of a node. A node sends something at least every ten seconds, so a connection
 * that is silent for longer is dead.
 */

import type { ClientClock } from "../clock.ts";
import { parseAnswer } from "../encoding/rounded-numbers.ts";
import { EventParser, type EventText } from "../encoding/server-events.ts";
import { onAbort } from "./aborts.ts";
import type { StreamReader } from "./http-try.ts";
import { readWithin, SILENCE_MS } from "./read-within.ts";

export interface ServerEvent {
  readonly name: string;
  readonly data: unknown;
}

/**
 * The limit for the first event: a node that cannot begin keeps its clients waiting, while another
 * one may answer.
 */
const PATIENCE_MS = 5_000;
/** A colon begins a comment. */
const COMMENT = 0x3a;

/** Ends with the connection, for any reason. */
export async function* readEvents(
  reader: StreamReader,
  clock: ClientClock,
  signal: AbortSignal,
): AsyncGenerator<ServerEvent, void, undefined> {
  const stop = () => void reader.cancel().catch(() => {});
  const ignore = onAbort(signal, stop);
  const parser = new EventParser();
  let patienceMs = PATIENCE_MS;
  try {
    while (!signal.aborted) {
      const startMs = clock.now();
      const bytes = await readWithin(reader, clock, patienceMs);
      // The caller continues with another connection.
      if (bytes === undefined || bytes === "broken") return;
      const events = parser.take(bytes).flatMap((event) => parsed(event) ?? []);
      // A large event may take long to arrive. Only comments use up the patience.
      if (events.length > 0 || bytes[0] !== COMMENT) patienceMs = SILENCE_MS;
      else if (patienceMs < SILENCE_MS) patienceMs -= clock.now() - startMs;
      yield* events;
    }
  } finally {
    ignore();
    stop();
  }
}

function parsed({ name, data }: EventText): ServerEvent | undefined {
  try {
    return { name, data: parseAnswer(data) };
  } catch {
    return undefined;
  }
}

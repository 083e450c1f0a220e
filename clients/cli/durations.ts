/**
 * Times on a command line. Some options take a number without a unit as milliseconds, as they did
 * in earlier releases. Somebody who means seconds must hear of it at once, not when a key is gone.
 */
import { A_DURATION, durationMs } from "../contract/duration.ts";
import { UsageError } from "./arguments.ts";
import { type Context, say } from "./context.ts";

/** No timer can run longer. */
const LONGEST_MS = 24 * 86_400_000;
const LONE_NUMBER = /^\d{1,15}$/u;

/** The value of the option `name`. */
export function timeMs(name: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const ms = LONE_NUMBER.test(text) ? Number(text) : durationMs(text);
  if (ms !== undefined) return ms;
  throw new UsageError(`${name} is ${A_DURATION}, or a number of milliseconds, not ${text}`);
}

/**
 * A lock that expires within a second is lost before its program has begun, so a small number
 * without a unit is refused here.
 */
export function lockTtlMs(text: string | undefined): number | undefined {
  if (text !== undefined && LONE_NUMBER.test(text) && Number(text) < 1_000) {
    throw new UsageError(`--ttl ${text} is ${text} ms; write ${text}s for seconds`);
  }
  return timeMs("ttl", text);
}

/** Between things that are done again and again, or for how long something is kept. */
export function intervalMs(text: string): number {
  const ms = durationMs(text) ?? 0;
  if (ms >= 1_000 && ms <= LONGEST_MS) return ms;
  throw new UsageError(`a time must be like 30m, 6h or 1d, up to 24d, not ${text}`);
}

/** Who means milliseconds types whole seconds of them, mostly. */
export async function tellOfMilliseconds(
  { io, isJson }: Pick<Context, "io" | "isJson">,
  ttl: string | undefined,
): Promise<void> {
  if (ttl === undefined || isJson || !LONE_NUMBER.test(ttl) || Number(ttl) % 1_000 === 0) return;
  await say(io, `expires in ${ttl} ms; for seconds, write --ttl ${ttl}s`);
}

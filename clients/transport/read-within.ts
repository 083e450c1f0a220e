/** Reads a long answer, with a limit for the silence of a node. */
import type { ClientClock } from "../clock.ts";
import type { StreamReader } from "./http-try.ts";

/** A healthy node sends more data as soon as it is requested. */
export const SILENCE_MS = 15_000;

/** Returns undefined at the end. */
export async function readWithin(
  reader: StreamReader,
  clock: ClientClock,
  silenceMs = SILENCE_MS,
): Promise<Uint8Array | undefined | "broken"> {
  const cancel = clock.after(silenceMs, () => void reader.cancel().catch(() => undefined));
  const startMs = clock.now();
  try {
    const { value } = await reader.read();
    const isSilent = value === undefined && clock.now() - startMs >= silenceMs;
    return isSilent ? "broken" : value;
  } catch {
    return "broken";
  } finally {
    cancel();
  }
}

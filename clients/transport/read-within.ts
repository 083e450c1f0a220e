/** Reads a long answer, with a limit for the silence of a node. */
import type { ClientClock } from "../clock.ts";
import { AbortedError } from "../errors.ts";
import { unlessAborted } from "./aborts.ts";
import type { StreamReader } from "./http-try.ts";
import type { Operation } from "./operation.ts";

/** A healthy node sends more data as soon as it is requested. */
const SILENCE_MS = 15_000;

/** Lets the caller's signal end a response after it has begun, which the time limit must not. */
export function abortable(reader: StreamReader, operation: Operation): StreamReader {
  const { signal } = operation;
  const errorOf = () => operation.abortedError();
  const read: StreamReader["read"] = () =>
    signal?.aborted
      ? Promise.reject(errorOf())
      : unlessAborted(signal, () => reader.read(), errorOf);
  return { read, cancel: () => reader.cancel() };
}

/** Returns undefined at the end. */
export async function readWithin(
  reader: StreamReader,
  clock: ClientClock,
): Promise<Uint8Array | undefined | "broken"> {
  const cancel = clock.after(SILENCE_MS, () => void reader.cancel().catch(() => undefined));
  const startMs = clock.now();
  try {
    const { value } = await reader.read();
    const isSilent = value === undefined && clock.now() - startMs >= SILENCE_MS;
    return isSilent ? "broken" : value;
  } catch (error) {
    if (error instanceof AbortedError) throw error;
    return "broken";
  } finally {
    cancel();
  }
}

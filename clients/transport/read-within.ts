/** Reads a long answer, with a limit for the silence of a node. */
import type { ClientClock } from "../clock.ts";
import { warnOnce } from "../encoding/warnings.ts";
import type { StreamReader } from "./http-try.ts";

/** A healthy node sends more data as soon as it is requested. */
const SILENCE_MS = 15_000;

/** Programs of earlier releases give a long download a short `AbortSignal.timeout`, and finish. */
export function warningOfSignal(reader: StreamReader, signal?: AbortSignal): StreamReader {
  const subject = "a backup or an export ignores its signal once it has begun";
  const read: StreamReader["read"] = () => {
    if (signal?.aborted) warnOnce(subject, "leave its loop instead");
    return reader.read();
  };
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
  } catch {
    return "broken";
  } finally {
    cancel();
  }
}

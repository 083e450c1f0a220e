/**
 * Applies a write once, however often the user repeats it. While the outcome of a write is unknown,
 * an equal write gets the same Idempotency-Key. After an answer, an equal write is a new one.
 */
import { type CallOptions, call, type Refused, refusalIn } from "./api.ts";

interface Unanswered {
  readonly head: string;
  readonly body: CallOptions["body"];
  readonly key: string;
}

const unanswered = new Set<Unanswered>();

/** For the routes that take an Idempotency-Key. */
export async function writeOnce(path: string, options: CallOptions): Promise<Refused | undefined> {
  const { method, headers, body } = options;
  const head = JSON.stringify([method, path, headers]);
  const earlier = [...unanswered].find((write) => write.head === head && write.body === body);
  const write = earlier ?? { head, body, key: idempotencyKey() };
  const all = { ...headers, "Idempotency-Key": write.key };
  const refused = await refusalIn(call(path, { ...options, headers: all }));
  // A repetition that is turned away says nothing about the earlier try.
  const isTurnedAway = refused !== undefined && (refused.retryable || refused.status === 401);
  if (refused?.outcome === "unknown" || (isTurnedAway && earlier !== undefined)) {
    unanswered.add(write);
    return { ...refused, outcome: "unknown" };
  }
  unanswered.delete(write);
  return refused;
}

/** Without HTTPS, a page has no randomUUID. */
function idempotencyKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return `page-${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}

/**
 * Applies a write once if the user repeats it directly after a lost answer. Only that repetition
 * gets the same Idempotency-Key: any later equal write is a new one, which the node must not drop.
 */
import { type CallOptions, call, type Refused, refusalIn } from "./api.ts";

export interface Unanswered {
  readonly head: string;
  readonly body: CallOptions["body"];
  readonly key: string;
}

/** Sends the writes of one click, to routes that take an Idempotency-Key. */
export class Once {
  #unanswered: Unanswered | undefined;
  #earlier: Unanswered | undefined;

  /** `earlier` is the write about which the form warned at the click. */
  constructor(earlier: Unanswered | undefined) {
    this.#earlier = earlier;
  }

  /** The write of this click whose outcome is unknown. */
  get unanswered(): Unanswered | undefined {
    return this.#unanswered;
  }

  async write(path: string, options: CallOptions): Promise<Refused | undefined> {
    const { method, headers, body } = options;
    const head = JSON.stringify([method, path, headers]);
    const earlier = this.#earlier;
    this.#earlier = undefined;
    const isRepeated = earlier?.head === head && earlier.body === body;
    const write = isRepeated ? earlier : { head, body, key: idempotencyKey() };
    const all = { ...headers, "Idempotency-Key": write.key };
    const refused = await refusalIn(call(path, { ...options, headers: all }));
    if (refused === undefined) return undefined;
    // A repetition that is turned away says nothing about the earlier try.
    const isTurnedAway = refused.retryable || refused.status === 401;
    if (refused.outcome !== "unknown" && !(isTurnedAway && isRepeated)) return refused;
    this.#unanswered = write;
    return { ...refused, outcome: "unknown" };
  }
}

/** Without HTTPS, a page has no randomUUID. */
function idempotencyKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return `page-${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}

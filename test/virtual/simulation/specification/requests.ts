/**
 * Writes with a request key that the client chose, implemented a second time. Each key is executed
 * once.
 */
import type { RequestKey } from "../../../../server/kv/2-commands/command/request-key.ts";
import type { KvResult } from "../../../../server/kv/index.ts";

interface Remembered {
  /** Undefined if the request was settled, and so is never executed. */
  readonly answer: Answer | undefined;
  readonly body: string;
  readonly expiresAt: number;
}

export type Answer = Extract<KvResult, { readonly kind: "keyed" }>["answer"];

const DEADLINE_STEP_MS = 1_000;

export class PlainRequests {
  readonly #known = new Map<string, Remembered>();

  /** `remember` returns the part of an answer that is kept. */
  once(
    key: RequestKey,
    body: string,
    time: number,
    { execute, remember }: { execute: () => KvResult; remember: (answer: Answer) => Answer },
  ): KvResult {
    const known = this.#find(key, time);
    if (known !== undefined) {
      if (known.answer !== undefined && known.body !== body) return { kind: "request-conflict" };
      return fateOf(known, time);
    }
    const answer = execute();
    if (answer.kind === "keyed" || answer.kind === "request-settled") return answer;
    const expiresAt = this.#keep(key, { answer: remember(answer), body }, time);
    return { kind: "keyed", answer, keys: [], leftMs: expiresAt - time };
  }

  /** Ensures that a request that has not been executed yet never will be. */
  settle(key: RequestKey, time: number): KvResult {
    const known = this.#find(key, time);
    if (known !== undefined) return fateOf(known, time);
    const expiresAt = this.#keep(key, { answer: undefined, body: "" }, time);
    return { kind: "request-settled", leftMs: expiresAt - time };
  }

  #find({ name }: RequestKey, time: number): Remembered | undefined {
    const known = this.#known.get(name);
    return known !== undefined && known.expiresAt > time ? known : undefined;
  }

  #keep(
    { name, keepMs }: RequestKey,
    what: Pick<Remembered, "answer" | "body">,
    time: number,
  ): number {
    const expiresAt = Math.ceil((time + keepMs) / DEADLINE_STEP_MS) * DEADLINE_STEP_MS;
    this.#known.set(name, { ...what, expiresAt });
    return expiresAt;
  }
}

function fateOf({ answer, expiresAt }: Remembered, time: number): KvResult {
  const leftMs = expiresAt - time;
  return answer === undefined
    ? { kind: "request-settled", leftMs }
    : { kind: "keyed", answer, keys: [], leftMs };
}

/**
 * Joins the attempts of short calls that are ready at the same time (docs/design/clients.md). Only
 * attempts are joined: each call keeps its sequence number, and decides about its own retry.
 *
 * Invariant: where the runtime can drop a call, a batch has only calls of one tick, which belong to
 * one serverless request.
 */
import type { KvClientOptions } from "../options.ts";
import { type Attempt, Batch, type BatchParts, sendAlone } from "./batch.ts";
import type { CallSlots } from "./call-slots.ts";
import { lostBy, type TryResult } from "./http-try.ts";

/**
 * Calls that begin together need different numbers of microtasks to get here. A timer would not do:
 * it delays a lone call, and fake timers stop it.
 */
const QUIET_MICROTASKS = 8;

export interface BatchesParts extends BatchParts {
  readonly token: KvClientOptions["token"];
  readonly mayDrop: boolean;
  /** Resolves after the event loop has handled its pending I/O. Only Node.js has it. */
  readonly nextTurn: (() => Promise<void>) | undefined;
}

export interface Sender {
  send(attempt: Attempt): Promise<TryResult>;
}

export class Batches implements Sender {
  readonly #parts: BatchesParts;
  /** One for each request. */
  readonly #slots: CallSlots;
  /** The batch that the next attempt may join. */
  #open: Batch | undefined = undefined;

  constructor(parts: BatchesParts, slots: CallSlots) {
    this.#parts = parts;
    this.#slots = slots;
  }

  /** Rejects only if the call ends before the attempt is sent. */
  send(attempt: Attempt): Promise<TryResult> {
    return this.#withToken(attempt, this.#join);
  }

  /** Gives the attempt its own request, which leaves after the attempts that came before it. */
  sendAlone(attempt: Attempt): Promise<TryResult> {
    return this.#withToken(attempt, (ready) => {
      this.#flush();
      return sendAlone(this.#parts, ready);
    });
  }

  #withToken(attempt: Attempt, send: Sender["send"]): Promise<TryResult> {
    const { token } = this.#parts;
    return typeof token === "function" ? sendAs(token, attempt, send) : send(attempt);
  }

  readonly #join: Sender["send"] = (attempt) => {
    const joined = this.#open?.join(attempt);
    if (joined !== undefined) return joined;
    // The node can work on a full batch while the program creates the calls of the next one.
    this.#flush();
    const batch = new Batch(this.#parts, attempt);
    this.#open = batch;
    void this.#run(batch);
    return batch.first;
  };

  #flush(): void {
    const batch = this.#open;
    this.#open = undefined;
    void batch?.sendIn(this.#slots, () => {});
  }

  async #run(batch: Batch): Promise<void> {
    const { mayDrop, nextTurn } = this.#parts;
    // In a busy program, other events of this pass of the event loop add further calls.
    if (nextTurn !== undefined && !this.#slots.isIdle) await nextTurn();
    else {
      for (let quiet = 0, size = 1; quiet < QUIET_MICROTASKS; quiet += 1) {
        await undefined;
        if (batch.size > size) quiet = 0;
        size = batch.size;
      }
    }
    if (mayDrop) this.#close(batch);
    await batch.sendIn(this.#slots, () => this.#close(batch));
  }

  #close(batch: Batch): void {
    if (this.#open === batch) this.#open = undefined;
  }
}

/** The function may give each caller another token, as from an AsyncLocalStorage. */
async function sendAs(
  token: () => string | Promise<string>,
  attempt: Attempt,
  send: Sender["send"],
): Promise<TryResult> {
  const asked = (async () => ({ bearer: await token() }))().catch((cause: unknown) => ({ cause }));
  const given = await attempt.operation.wait(asked);
  if ("cause" in given) return lostBy(given.cause, "not-sent");
  return send({ ...attempt, authorization: `Bearer ${given.bearer}` });
}

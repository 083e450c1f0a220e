/**
 * Ends one attempt. An AbortController with a listener is costly for each request, so one is
 * created only for code that needs an AbortSignal, such as `fetch`.
 */
export class Cancellation {
  /** Set by the connection that carries the attempt's present request. */
  onCancel: (() => void) | undefined = undefined;
  #isCancelled = false;
  #controller: AbortController | undefined = undefined;

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#isCancelled) this.#controller.abort();
    return this.#controller.signal;
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#controller?.abort();
    this.onCancel?.();
  }
}

/** A client of a store in memory whose timers and open requests a test can count. */
import { type Fetch, KvClient, type KvClientOptions } from "../../clients/index.ts";
import { FakeClock } from "../../clients/testing/fake-clock.ts";
import { SeededRandom } from "../../raft/index.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";

/** Jumps to its next timer only when the store has answered. The store's time stands still. */
class ClockBesideStore extends FakeClock {
  readonly #store: MemoryKv;

  constructor(store: MemoryKv) {
    super();
    this.#store = store;
  }

  override idle(): Promise<void> {
    return this.#store.advance(0);
  }
}

export class ObservedClient {
  /** Another client of the same store. */
  readonly store = openKv(":memory:");
  readonly clock = new ClockBesideStore(this.store);
  readonly kv: KvClient;
  /** The URLs of the requests and streams that would each have a socket. */
  readonly open = new Set<{ readonly url: string }>();
  /** Runs before an answer is passed on, and may delay it or throw. */
  beforeAnswer: (url: string) => Promise<unknown> | undefined = () => undefined;
  #onRequest = (): void => {};

  constructor(options: Partial<KvClientOptions> = {}, wrap = (fetch: Fetch) => fetch) {
    const { endpoints } = this.store;
    const { clock } = this;
    const seeded = new SeededRandom(1);
    const random = () => seeded.next();
    const wrapped = wrap(this.#fetch);
    const fetch: Fetch = (url, init) => {
      this.#onRequest();
      return wrapped(url, init);
    };
    this.kv = new KvClient({ endpoints, clock, fetch, random, ...options });
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.clock.after(delayMs, resolve));
  }

  pass(durationMs: number): Promise<void> {
    return this.clock.settle(this.sleep(durationMs));
  }

  /** For a call that first loads its module, for which `settle` alone would not wait. */
  async settleLoading<Result>(call: Promise<Result>): Promise<Result> {
    const requested = new Promise<void>((resolve) => {
      this.#onRequest = resolve;
    });
    await Promise.race([call, requested]);
    return this.clock.settle(call);
  }

  async isLocked(name: string): Promise<boolean> {
    return (await this.store.fetch(`http://memory/v1/locks/${name}`)).ok;
  }

  readonly #fetch: Fetch = async (url, init) => {
    const socket = { url };
    this.open.add(socket);
    let response: Response | undefined;
    const answer = async (): Promise<Response> => {
      response = await this.store.fetch(url, init);
      await this.beforeAnswer(url);
      return response;
    };
    try {
      const answered = await new Promise<Response>((resolve, reject) => {
        init.signal.addEventListener("abort", () => reject(init.signal.reason));
        answer().then(resolve, reject);
      });
      if (url.includes("/v1/watch") && answered.ok) return this.#stream(answered, socket);
      this.open.delete(socket);
      return answered;
    } catch (error) {
      this.open.delete(socket);
      await response?.body?.cancel();
      throw error;
    }
  };

  #stream({ body, status, headers }: Response, socket: { readonly url: string }): Response {
    const reader = body?.getReader();
    const stream = new ReadableStream<Uint8Array>({
      pull: async (controller) => {
        const { value } = (await reader?.read()) ?? {};
        if (value !== undefined) controller.enqueue(value);
        else if (this.open.delete(socket)) controller.close();
      },
      cancel: () => {
        this.open.delete(socket);
        return reader?.cancel();
      },
    });
    return new Response(stream, { status, headers });
  }
}

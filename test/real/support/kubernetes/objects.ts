/**
 * Creates many objects in Kubernetes, changes each of them, and deletes every third. A failed
 * request is repeated, as Kubernetes' own programs do.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../../../loadtest/processes/until.ts";
import type { KubernetesClient, KubernetesList } from "./client.ts";

const AT_ONCE = 16;
const AGAIN_MS = 50;
const GIVE_UP_MS = 60_000;
const PAGE = 500;
const HTTP_GONE = 410;
const CONFLICT = 409;
const NOT_FOUND = 404;

export class Objects {
  static readonly PATH = "/api/v1/namespaces/default/configmaps";
  readonly #client: KubernetesClient;
  readonly #total: number;
  #next = 0;
  #repeated = 0;
  #lastSuccessMs = performance.now();
  #longestMs = 0;

  constructor(client: KubernetesClient, total: number) {
    this.#client = client;
    this.#total = total;
  }

  /** Kubernetes has objects of its own beside these. */
  static isOne(name: string): boolean {
    return name.startsWith("object-");
  }

  static isDeleted(name: string): boolean {
    return Number(name.split("-")[1]) % 3 === 0;
  }

  /** Resolves when all objects are done. */
  async work(): Promise<void> {
    this.#lastSuccessMs = performance.now();
    await Promise.all(Array.from({ length: AT_ONCE }, () => this.#workOne()));
  }

  async #workOne(): Promise<void> {
    while (this.#next < this.#total) {
      const name = `object-${this.#next}`;
      this.#next += 1;
      const path = `${Objects.PATH}/${name}`;
      const data = { metadata: { name }, data: { step: "created" } };
      // A repeated request finds that the first one was executed.
      await this.#surely("POST", Objects.PATH, data, CONFLICT);
      await this.#surely("PATCH", path, { data: { step: "changed" } });
      if (Objects.isDeleted(name)) await this.#surely("DELETE", path, undefined, NOT_FOUND);
    }
  }

  async #surely(method: string, path: string, body?: object, done?: number): Promise<void> {
    const deadline = performance.now() + GIVE_UP_MS;
    for (let attempt = 0; ; attempt += 1) {
      const answer = await this.#client
        .request(method, path, body)
        .catch((error: unknown) => ({ status: 0, body: String(error) }));
      const { status } = answer;
      if ((status >= 200 && status < 300) || (attempt > 0 && status === done)) break;
      const isTemporary = status === 0 || status === 429 || status >= 500;
      if (!isTemporary || performance.now() > deadline) {
        throw new Error(`${method} ${path}: ${status} ${JSON.stringify(answer.body)}`);
      }
      this.#repeated += 1;
      await sleep(AGAIN_MS);
    }
    const now = performance.now();
    this.#longestMs = Math.max(this.#longestMs, now - this.#lastSuccessMs);
    this.#lastSuccessMs = now;
  }

  /** Waits for some more objects, or the end. */
  async progress(): Promise<void> {
    const wanted = Math.min(this.#total, this.#next + this.#total / 10);
    await until({ what: "more objects are created", limitMs: GIVE_UP_MS }, () =>
      this.#next >= wanted ? true : undefined,
    );
  }

  summary(): string {
    const gap = Math.round(this.#longestMs);
    return `${this.#total} objects; ${this.#repeated} requests repeated; at most ${gap} ms between two successes`;
  }

  /** Lists the objects in pages, as kubectl does. */
  async list(): Promise<KubernetesList> {
    const all = await this.#client.list(`${Objects.PATH}?limit=${PAGE}`);
    for (let next = all.metadata.continue; next !== ""; ) {
      const query = `?limit=${PAGE}&continue=${encodeURIComponent(next)}`;
      const page = await this.#client.list(Objects.PATH + query);
      all.items.push(...page.items);
      next = page.metadata.continue;
    }
    return all;
  }

  /** Waits until the state at this revision can no longer be read. */
  async compacted(revision: string): Promise<void> {
    const query = `?limit=1&resourceVersionMatch=Exact&resourceVersion=${revision}`;
    await until(
      { what: "an old revision is gone", limitMs: GIVE_UP_MS, everyMs: 500 },
      async () => {
        const { status } = await this.#client.request("GET", Objects.PATH + query);
        return status === HTTP_GONE ? true : undefined;
      },
    );
  }
}

/**
 * Watches that must see each change of each object exactly once and in order: that it was created,
 * changed, and perhaps deleted. The API server may end a watch, such as one that reads too slowly.
 * It then continues where it was, as in all programs of Kubernetes.
 */
import { setMaxListeners } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { until } from "../../../../loadtest/processes/until.ts";
import type { KubernetesClient, KubernetesEvent, KubernetesList } from "./client.ts";
import { Objects } from "./objects.ts";

const LIMIT_MS = 30_000;

interface Watch {
  readonly events: KubernetesEvent[];
  /** Why it ended, or undefined while it is open. */
  end: string | undefined;
}

export class WatchCheck {
  readonly #client: KubernetesClient;
  readonly #path: string;
  readonly #after: string;
  readonly #stop = new AbortController();
  readonly #watches: Watch[] = [];
  readonly #readers: Promise<void>[] = [];
  #continued = 0;

  constructor(client: KubernetesClient, path: string, after: string) {
    this.#client = client;
    this.#path = path;
    this.#after = after;
  }

  start(count: number): void {
    setMaxListeners(count, this.#stop.signal);
    for (let left = count; left > 0; left -= 1) {
      const watch: Watch = { events: [], end: undefined };
      this.#watches.push(watch);
      this.#readers.push(this.#read(watch));
    }
  }

  async #read(watch: Watch): Promise<void> {
    const signal = this.#stop.signal;
    try {
      for (let after = this.#after; ; this.#continued += 1) {
        for await (const event of this.#client.watch(this.#path, after, signal)) {
          after = versionOf(event.object);
          if (event.type !== "BOOKMARK") watch.events.push(event);
        }
      }
    } catch (error) {
      watch.end = String(error);
    }
  }

  /** Waits until all watches have seen the final state, and checks what they saw on the way. */
  async finish(final: KubernetesList): Promise<string> {
    const objects = final.items.filter(({ metadata }) => Objects.isOne(metadata.name));
    const present = new Map(objects.map((each) => [each.metadata.name, versionOf(each)]));
    for (const [at, watch] of this.#watches.entries()) {
      const what = `watch ${at} sees the final state of ${present.size} objects`;
      await until({ what, limitMs: LIMIT_MS, everyMs: 100 }, () => {
        if (watch.end !== undefined) throw new Error(`watch ${at} ended: ${watch.end}`);
        return isDeepStrictEqual(stateAfter(watch.events), present) ? true : undefined;
      });
      checkSteps(watch.events);
    }
    this.#stop.abort();
    await Promise.all(this.#readers);
    const seen = this.#watches[0]?.events.length ?? 0;
    const again = this.#continued === 0 ? "" : `; ${this.#continued} times, one was continued`;
    return `${this.#watches.length} watches saw all ${seen} changes once${again}`;
  }
}

function versionOf({ metadata }: KubernetesEvent["object"]): string {
  return metadata.resourceVersion;
}

function stateAfter(events: readonly KubernetesEvent[]): ReadonlyMap<string, string> {
  const state = new Map<string, string>();
  for (const { type, object } of events) {
    if (!Objects.isOne(object.metadata.name)) continue;
    if (type === "DELETED") state.delete(object.metadata.name);
    else state.set(object.metadata.name, versionOf(object));
  }
  return state;
}

function checkSteps(events: readonly KubernetesEvent[]): void {
  const steps = new Map<string, string[]>();
  let last = 0;
  for (const { type, object } of events) {
    const version = Number(versionOf(object));
    if (version <= last) throw new Error(`version ${version} came after ${last}`);
    last = version;
    const { name } = object.metadata;
    steps.set(name, [...(steps.get(name) ?? []), type]);
  }
  for (const [name, seen] of steps) {
    if (!Objects.isOne(name)) continue;
    const wanted = ["ADDED", "MODIFIED", ...(Objects.isDeleted(name) ? ["DELETED"] : [])];
    if (!isDeepStrictEqual(seen, wanted)) throw new Error(`${name}: ${seen}`);
  }
}

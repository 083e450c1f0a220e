/**
 * Updates the data of the page: asks its node twice a second while the page is visible, one request
 * at a time, and less often while it does not answer.
 */

import type { ClusterResponse, NodeEvent, Sample } from "../../clients/contract.ts";
import { call } from "./api.ts";
import { after, nowMs } from "./clock.ts";
import { POLL_MS, type World } from "./model.ts";
import { refresh } from "./reading.ts";

const WAITS_MS: readonly number[] = [POLL_MS, 1_000, 2_000, 4_000, 8_000];
/** After this time without an answer, the connection counts as lost. */
const PATIENCE_MS = 3_000;
/** No node starts twice within this time. */
const START_MS = 100;
const SAMPLES_MAX = 300;
const EVENTS_MAX = 1_000;

export const NOTHING: World = {
  cluster: undefined,
  trend: [],
  events: [],
  heardMs: 0,
  isLost: false,
  refusal: undefined,
};

export class Live {
  #world = NOTHING;
  readonly #changed: (world: World) => void;
  #failures = 0;
  #cancel = (): void => {};
  #isAsking = false;

  constructor(changed: (world: World) => void) {
    this.#changed = changed;
    document.addEventListener("visibilitychange", () => this.look());
    addEventListener("online", () => this.look());
  }

  /** Updates at once, and then regularly. */
  look(): void {
    this.#cancel();
    if (document.hidden || this.#isAsking) return;
    this.#isAsking = true;
    void this.#ask().finally(() => {
      this.#isAsking = false;
      const waitMs = WAITS_MS[Math.min(this.#failures, WAITS_MS.length - 1)] ?? POLL_MS;
      this.#cancel();
      this.#cancel = after(waitMs, () => this.look());
    });
  }

  async #ask(): Promise<void> {
    const signal = AbortSignal.timeout(PATIENCE_MS);
    const last = this.#world;
    try {
      const cluster = await ask<ClusterResponse>(
        `v1/cluster?trend=${last.trend.at(-1)?.time ?? 0}`,
        signal,
      );
      if (cluster instanceof Refusal) {
        this.#lose(cluster.text);
        return;
      }
      // A restarted node counts its events from the beginning, and a proxy may choose another node.
      const known = isSameProcess(last.cluster, cluster) ? last.events : [];
      const newest = await this.#newest(cluster, known, signal);
      if (newest instanceof Refusal) this.#lose(newest.text);
      else this.#take(cluster, newest);
    } catch {
      this.#lose();
    }
  }

  /** Returns all events. The node is asked only if there are new ones. */
  async #newest(
    { lastEventId }: ClusterResponse,
    known: readonly NodeEvent[],
    signal: AbortSignal,
  ): Promise<readonly NodeEvent[] | Refusal> {
    const last = known[0]?.id ?? 0;
    if (lastEventId <= last) return known;
    const answer = await ask<{ events: readonly NodeEvent[] }>(`v1/events?after=${last}`, signal);
    if (answer instanceof Refusal) return answer;
    // A repeated event has a new id, and replaces the previous one.
    const again = answer.events.find(({ times }) => times > 1);
    const others = known.filter(({ time }) => time !== again?.time);
    return [...answer.events.toReversed(), ...others].slice(0, EVENTS_MAX);
  }

  #take(cluster: ClusterResponse, events: readonly NodeEvent[]): void {
    const { cluster: last, isLost } = this.#world;
    // The reads of the views may hang, or have given the node's own data.
    if (last !== undefined && (isLost || last.leaderId !== cluster.leaderId)) refresh();
    this.#failures = 0;
    this.#world = {
      cluster,
      events,
      heardMs: nowMs(),
      isLost: false,
      refusal: undefined,
      trend: joined(this.#world.trend, cluster.trend ?? []),
    };
    this.#changed(this.#world);
  }

  #lose(refusal?: string): void {
    this.#failures++;
    const isLost = refusal === undefined && nowMs() - this.#world.heardMs > PATIENCE_MS;
    this.#world = { ...this.#world, isLost, refusal };
    this.#changed(this.#world);
  }
}

class Refusal {
  /** Undefined without an answer. */
  readonly text: string | undefined;

  constructor(text: string | undefined) {
    this.text = text;
  }
}

async function ask<Body>(path: string, signal: AbortSignal): Promise<Body | Refusal> {
  const answer = await call(path, { signal });
  if (answer.kind === "answered") return await answer.response.json();
  return new Refusal(answer.status === 0 ? undefined : answer.message);
}

function joined(known: readonly Sample[], newer: readonly Sample[]): readonly Sample[] {
  const last = known.at(-1)?.time ?? 0;
  return [...known, ...newer.filter(({ time }) => time > last)].slice(-SAMPLES_MAX);
}

/** A step of the node's clock looks like a restart, after which the events are only read again. */
function isSameProcess(last: ClusterResponse | undefined, now: ClusterResponse): boolean {
  return last?.nodeId === now.nodeId && Math.abs(startOf(last) - startOf(now)) < START_MS;
}

function startOf({ members, nodeId }: ClusterResponse): number {
  const { time = 0, uptimeMs = 0 } = members.find(({ id }) => id === nodeId)?.report ?? {};
  return time - uptimeMs;
}

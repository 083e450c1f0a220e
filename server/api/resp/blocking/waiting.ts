/**
 * The clients that wait until a list or a sorted set has elements. Whoever came first is served
 * first, over all nodes: each node knows who waits at the others (channels/waits.ts), and leaves
 * them what they came for. If they do not take it soon, because their node or the way to it is
 * lost, they are passed over.
 *
 * What the log applies wakes them, so an election changes nothing. The log decides who gets an
 * element, so two nodes that disagree about the order do not lose or double any.
 */

import { randomUUID } from "node:crypto";
import type { Clock, Timer } from "../../../../raft/index.ts";
import { type ByteString, type CollectionKind, databaseOf } from "../../../kv/index.ts";
import { inMicrotask } from "../../../platform/clock.ts";
import { TextMap, TextSet } from "../../../platform/text-map.ts";
import { LINEARIZABLE, STALE } from "../../../replica/outcome.ts";
import type { NodeGateway } from "../../gateway.ts";
import { ChangeFeed, type ChangeListener, type FeedParts } from "../../watch/index.ts";
import type { OtherNodes } from "../channels/other-nodes.ts";
import { isWaited, type Wait } from "../channels/waits.ts";
import { readRefusalText } from "../execution/refusals.ts";

export interface Waiter {
  readonly of: CollectionKind;
  readonly keys: readonly ByteString[];
  /**
   * Whether a key has more than others are about to take. By default, each takes one element of the
   * collection, and those who came first come first.
   */
  readonly hasMore?: ((key: ByteString, others: number) => boolean) | undefined;
  /** `hasMore` is the same for all waiters of a group, so that one of them is asked. */
  readonly group?: ByteString | undefined;
  /** Tries to take elements. Calls `done` when it has tried; the waiter has left if it got any. */
  readonly wake: (done: () => void) => void;
  /** The node has lost the cluster, so the client should look for another one. */
  readonly lost?: (text: string) => void;
}

interface Place {
  readonly waiter: Waiter;
  readonly id: number;
  readonly since: number;
  isTrying: boolean;
}

export interface WaitingParts extends FeedParts {
  /** Called when a check finds that the node has lost the cluster. */
  readonly onLost?: () => void;
  readonly gateway: Pick<NodeGateway, "clocks" | "onAdvance" | "read" | "reader" | "status">;
  readonly clock: Pick<Clock, "after">;
  readonly others: Pick<OtherNodes, "ownWaits" | "tellWaits" | "waits">;
  /** Unique to this process; random by default, since clocks can repeat after a restart. */
  readonly origin?: string;
}

/** How long an element is left to those who came first at other nodes. */
const PATIENCE_MS = 100;
/** How often a node with waiting clients makes sure that it belongs to the cluster. */
const CHECK_MS = 5_000;
/** The other nodes are told of clients whose keys are not longer together. */
const TOLD_BYTES_MAX = 2 * 1024;

export class Waiting {
  /** The size of the elements that giving-back.ts could not give back yet. */
  readonly homeless = { bytes: 0 };
  /** Up to this cluster time, remembered-take.ts gives no names to pops. */
  readonly unnamed = { untilMs: 0 };
  readonly #gateway: WaitingParts["gateway"];
  readonly #clock: WaitingParts["clock"];
  readonly #others: WaitingParts["others"];
  readonly #origin: string;
  readonly #places = new TextMap<Set<Place>>();
  readonly #all = new Set<Place>();
  readonly #feed: ChangeFeed<ByteString>;
  /** Keys whose elements are left to other nodes for a moment. */
  readonly #left = new TextMap<Timer>();
  #isHooked = false;
  readonly #onLost: WaitingParts["onLost"];
  #check: Timer | undefined;
  #lastId = 0;
  #lastSince = 0;
  #nodeId: number | undefined;
  /** The waits that began and ended in this turn. The other nodes are told at its end. */
  #begun: Place[] = [];
  #ended: number[] = [];

  constructor({ gateway, work, clock, others, onLost, origin = randomUUID() }: WaitingParts) {
    this.#gateway = gateway;
    this.#clock = clock;
    this.#others = others;
    this.#origin = origin;
    this.#onLost = onLost;
    const listener: ChangeListener<ByteString> = {
      isIdle: () => this.#all.size === 0,
      pick: (key) => (this.#places.has(key) ? key : undefined),
      changed: (keys) => this.#serveAll([...new TextSet(keys)]),
      gap: () => this.#serveAll([...this.#places.keys()]),
    };
    this.#feed = new ChangeFeed({ gateway, work }, listener);
  }

  /** The number of commands that wait. */
  get size(): number {
    return this.#all.size;
  }

  /** Returns a name for a request that no node has used before. */
  newName(): string {
    return `${this.#origin}-${this.#newNumber()}`;
  }

  #newNumber(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  /** Whether a key has more elements than those who came before will take. */
  hasFree(key: ByteString, of: CollectionKind, self: Waiter | undefined): boolean {
    const found = this.#gateway.reader.withCollections.get(key)?.collection;
    // A consumer of a group has to learn that its stream is gone.
    if (found?.kind !== of) return self?.group !== undefined;
    if (self?.hasMore !== undefined) return self.hasMore(key, this.#tryingExcept(key, self));
    const [here, elsewhere] = this.#before(key, of, self);
    return found.length > here + elsewhere.length;
  }

  #tryingExcept(key: ByteString, self: Waiter): number {
    let trying = 0;
    for (const { waiter, isTrying } of this.#places.get(key) ?? []) {
      if (isTrying && waiter !== self) trying += 1;
    }
    return trying;
  }

  /** Returns how many came before at this node, and who at the others. */
  #before(key: ByteString, of: CollectionKind, self: Waiter | undefined) {
    let since = Number.POSITIVE_INFINITY;
    let here = 0;
    for (const place of this.#places.get(key) ?? []) {
      if (place.waiter === self) {
        since = place.since;
        break;
      }
      if (place.waiter.of === of) here += 1;
    }
    const { waits } = this.#others;
    this.#nodeId ??= this.#gateway.status().nodeId;
    const elsewhere = isWaited(of) ? waits.before(key, { of, since }, this.#nodeId) : [];
    return [here, elsewhere] as const;
  }

  /** Must be called in the turn in which the keys had nothing for it. Returns how to leave. */
  join(waiter: Waiter): () => void {
    this.#feed.follow(waiter.keys.map(databaseOf));
    this.#lastSince = Math.max(this.#lastSince, this.#gateway.clocks.clusterTime);
    const place: Place = { waiter, id: this.#newNumber(), since: this.#lastSince, isTrying: false };
    this.#all.add(place);
    for (const key of waiter.keys) {
      const places = this.#places.get(key) ?? new Set<Place>();
      places.add(place);
      this.#places.set(key, places);
    }
    this.#begun.push(place);
    this.#tellSoon();
    this.#hook();
    this.#check ??= this.#clock.after(CHECK_MS, () => this.#checkCluster(false));
    return () => this.#leave(place);
  }

  #leave(place: Place): void {
    if (!this.#all.delete(place)) return;
    const { keys } = place.waiter;
    for (const key of keys) {
      const places = this.#places.get(key);
      places?.delete(place);
      if (places?.size === 0) this.#places.delete(key);
    }
    if (this.#all.size === 0) {
      this.#check?.cancel();
      this.#check = undefined;
    }
    this.#ended.push(place.id);
    this.#tellSoon();
    // Later waiters get the elements that this waiter did not take.
    inMicrotask(() => this.#serveAll(keys));
  }

  #hook(): void {
    if (this.#isHooked) return;
    this.#isHooked = true;
    this.#others.waits.onEnd = (keys) => this.#serveAll(keys);
    this.#others.ownWaits = () => [...this.#all].flatMap(waitOf);
  }

  #tellSoon(): void {
    if (this.#begun.length + this.#ended.length > 1) return;
    inMicrotask(() => {
      const begun = this.#begun;
      const ended = this.#ended;
      this.#begun = [];
      this.#ended = [];
      this.#others.tellWaits(begun.flatMap(waitOf), ended);
      // Elements that are left to others must not be forgotten.
      for (const { waiter } of begun) this.#serveAll(waiter.keys);
    });
  }

  #serveAll(keys: readonly ByteString[]): void {
    if (!keys.some((key) => this.#places.has(key))) return;
    this.#gateway.read(STALE, (outcome) => {
      if (outcome.kind === "granted") for (const key of keys) this.#serve(key);
    });
  }

  /** Wakes the waiters for which the key has elements. */
  #serve(key: ByteString): void {
    const isOver = new Set<string>();
    for (const place of this.#places.get(key) ?? []) {
      const { waiter, isTrying } = place;
      const { of, keys, group } = waiter;
      const alike = group === undefined ? of : `${of} ${group}`;
      if (isTrying || isOver.has(alike)) continue;
      if (!this.hasFree(key, of, waiter)) {
        // Later waiters of the same kind get nothing, either.
        if (waiter.hasMore === undefined || group !== undefined) isOver.add(alike);
        if (waiter.hasMore === undefined) this.#leaveToOthers(key, waiter);
        continue;
      }
      place.isTrying = true;
      waiter.wake(() => {
        place.isTrying = false;
        // Elements may have arrived during this waiter's attempt.
        if (this.#all.has(place)) this.#serveAll(keys);
      });
    }
  }

  /** If it waits only for clients of other nodes, they have to take what there is soon. */
  #leaveToOthers(key: ByteString, waiter: Waiter): void {
    const { collection } = this.#gateway.reader.withCollections.get(key) ?? {};
    const [here, elsewhere] = this.#before(key, waiter.of, waiter);
    const hasSome = collection?.kind === waiter.of && collection.length > here;
    if (this.#left.has(key) || !hasSome) return;
    const patience = this.#clock.after(PATIENCE_MS, () => {
      this.#left.delete(key);
      this.#others.waits.forget(elsewhere);
      this.#serveAll([key]);
    });
    this.#left.set(key, patience);
  }

  /**
   * Whoever waits at a node without the cluster would wait for ever, while the others work. After
   * two checks without an answer, it is told to look for another node.
   */
  #checkCluster(wasLost: boolean): void {
    this.#check = undefined;
    if (this.#all.size === 0) return;
    this.#gateway.read(LINEARIZABLE, (outcome) => {
      const isLost = outcome.kind === "refused";
      if (isLost) this.#onLost?.();
      if (!isLost) for (const key of [...this.#places.keys()]) this.#serve(key);
      else if (wasLost) {
        const text = readRefusalText(outcome.reason, this.#gateway);
        for (const { waiter } of [...this.#all]) waiter.lost?.(text);
      }
      if (this.#all.size === 0) return;
      this.#check ??= this.#clock.after(CHECK_MS, () => this.#checkCluster(isLost));
    });
  }
}

/** Nothing for a client that the other nodes need not know. */
function waitOf({ waiter: { of, keys }, id, since }: Place): readonly Wait[] {
  const bytes = keys.reduce((sum, key) => sum + key.length, 0);
  return isWaited(of) && bytes <= TOLD_BYTES_MAX ? [{ id, of, since, keys }] : [];
}

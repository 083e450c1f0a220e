/**
 * The clients that wait until a list or a sorted set has elements. Whoever came first is served
 * first, over all nodes: each node knows who waits at the others (channels/waits.ts), and leaves
 * them what they came for. If they do not take it soon, because their node or the way to it is
 * lost, they are passed over.
 *
 * What the log applies wakes them, so an election changes nothing. The log decides who gets an
 * element, so two nodes that disagree about the order do not lose or double any.
 *
 * A line is walked only as far as its key has elements, so idle waiters cost nothing.
 */

import { randomUUID } from "node:crypto";
import type { Clock, Timer } from "../../../../raft/index.ts";
import { type ByteString, type CollectionKind, databaseOf } from "../../../kv/index.ts";
import { inMicrotask } from "../../../platform/clock.ts";
import { TextMap, TextSet } from "../../../platform/text-map.ts";
import { STALE } from "../../../replica/outcome.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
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
  readonly lines: readonly Line[];
  isTrying: boolean;
}

/** The waiters of one key that have the same kind and group, in the order in which they came. */
interface Line {
  readonly key: ByteString;
  readonly name: string;
  readonly places: Set<Place>;
  trying: number;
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
  /** By key, and then by name. */
  readonly #lines = new TextMap<TextMap<Line>>();
  readonly #all = new Map<Waiter, Place>();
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
      pick: (key) => (this.#lines.has(key) ? key : undefined),
      changed: (keys) => this.#serveAll([...new TextSet(keys)]),
      gap: () => this.#serveAll([...this.#lines.keys()]),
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
  hasFree(key: ByteString, self: Waiter): boolean {
    const length = this.#lengthOf(key, self);
    const line = this.#lines.get(key)?.get(lineNameOf(self));
    const own = this.#all.get(self);
    let ahead = own === undefined ? (line?.places.size ?? 0) : 0;
    if (own !== undefined) {
      for (const place of line?.places ?? []) {
        if (place === own || ahead >= length) break;
        ahead += 1;
      }
    }
    return this.#isLeft(key, self, own?.since ?? Number.POSITIVE_INFINITY, length - ahead);
  }

  /** Whether a client of any node waits for the key. */
  hasWaiters(key: ByteString, of: CollectionKind): boolean {
    return this.#lines.has(key) || !this.#isLeft(key, { of }, Number.POSITIVE_INFINITY, 1);
  }

  /** Returns 0 for a key of another kind. */
  #lengthOf(key: ByteString, { of }: Waiter): number {
    const found = this.#gateway.reader.withCollections.get(key)?.collection;
    return found?.kind === of ? found.length : 0;
  }

  /** Whether the earlier waiters of other nodes leave one of so many elements. */
  #isLeft(key: ByteString, { of }: Pick<Waiter, "of">, since: number, elements: number): boolean {
    if (elements <= 0 || !isWaited(of)) return elements > 0;
    return this.#others.waits.before(key, { of, since }, this.#ownNode, elements).length < elements;
  }

  get #ownNode(): number {
    this.#nodeId ??= this.#gateway.status().nodeId;
    return this.#nodeId;
  }

  /** Must be called in the turn in which the keys had nothing for it. Returns how to leave. */
  join(waiter: Waiter): () => void {
    this.#feed.follow(waiter.keys.map(databaseOf));
    this.#lastSince = Math.max(this.#lastSince, this.#gateway.clocks.clusterTime);
    const name = lineNameOf(waiter);
    const lines = [...new TextSet(waiter.keys)].map((key) => this.#lineOf(key, name));
    const id = this.#newNumber();
    const place: Place = { waiter, id, since: this.#lastSince, lines, isTrying: false };
    this.#all.set(waiter, place);
    for (const { places } of lines) places.add(place);
    this.#begun.push(place);
    this.#tellSoon();
    this.#hook();
    this.#check ??= this.#clock.after(CHECK_MS, () => this.#checkCluster(false));
    return () => this.#leave(place);
  }

  #lineOf(key: ByteString, name: string): Line {
    const lines = this.#lines.get(key) ?? new TextMap<Line>();
    this.#lines.set(key, lines);
    const line = lines.get(name) ?? { key, name, places: new Set(), trying: 0 };
    lines.set(name, line);
    return line;
  }

  #leave(place: Place): void {
    if (!this.#all.delete(place.waiter)) return;
    this.#setTrying(place, false);
    for (const { key, name, places } of place.lines) {
      places.delete(place);
      if (places.size > 0) continue;
      const lines = this.#lines.get(key);
      lines?.delete(name);
      if (lines?.size === 0) this.#lines.delete(key);
    }
    if (this.#all.size === 0) {
      this.#check?.cancel();
      this.#check = undefined;
    }
    this.#ended.push(place.id);
    this.#tellSoon();
    // Later waiters get the elements that this waiter did not take.
    inMicrotask(() => this.#serveAround(place));
  }

  #hook(): void {
    if (this.#isHooked) return;
    this.#isHooked = true;
    this.#others.waits.onEnd = (keys) => this.#serveAll(keys);
    this.#others.ownWaits = () => [...this.#all.values()].flatMap(waitOf);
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
      for (const place of begun) this.#serveAround(place);
    });
  }

  #serveAll(keys: readonly ByteString[]): void {
    if (!keys.some((key) => this.#lines.has(key))) return;
    this.#gateway.read(STALE, (outcome) => {
      if (outcome.kind === "granted") for (const key of keys) this.#serveKey(key);
    });
  }

  #serveKey(key: ByteString): void {
    for (const line of [...(this.#lines.get(key)?.values() ?? [])]) this.#serve(line, line.places);
  }

  /** A waiter has come, tried or left. That concerns only those who compete with that waiter. */
  #serveAround(place: Place): void {
    this.#gateway.read(STALE, (outcome) => {
      if (outcome.kind !== "granted") return;
      const own = this.#all.has(place.waiter) ? [place] : [];
      for (const line of place.lines) this.#serve(line, competes(place.waiter) ? line.places : own);
    });
  }

  /** Wakes those of the places for which the key has elements. */
  #serve(line: Line, places: Iterable<Place>): void {
    let ahead = 0;
    for (const place of places) {
      const isDue = !place.isTrying && this.#isDue(line, place, ahead);
      // Later waiters get nothing, either.
      if (!isDue && !place.isTrying && competes(place.waiter)) return;
      if (isDue) this.#wake(place);
      if (line.places.has(place)) ahead += 1;
    }
  }

  #isDue({ key, trying }: Line, { waiter, since }: Place, ahead: number): boolean {
    if (waiter.hasMore !== undefined) {
      const found = this.#gateway.reader.withCollections.get(key)?.collection;
      // A consumer of a group has to learn that its stream is gone.
      return found?.kind === waiter.of ? waiter.hasMore(key, trying) : waiter.group !== undefined;
    }
    const elements = this.#lengthOf(key, waiter) - ahead;
    if (this.#isLeft(key, waiter, since, elements)) return true;
    if (elements > 0) this.#leaveToOthers(key, waiter, since);
    return false;
  }

  #wake(place: Place): void {
    this.#setTrying(place, true);
    place.waiter.wake(() => {
      this.#setTrying(place, false);
      // Elements may have arrived during this waiter's attempt.
      if (this.#all.has(place.waiter)) this.#serveAround(place);
    });
  }

  #setTrying(place: Place, isTrying: boolean): void {
    if (place.isTrying === isTrying) return;
    place.isTrying = isTrying;
    for (const line of place.lines) line.trying += isTrying ? 1 : -1;
  }

  /** The waiter waits only for clients of other nodes, which have to take what there is soon. */
  #leaveToOthers(key: ByteString, waiter: Waiter, since: number): void {
    const { of } = waiter;
    if (this.#left.has(key) || !isWaited(of)) return;
    const { waits } = this.#others;
    const earlier = (limit?: number) => waits.before(key, { of, since }, this.#ownNode, limit);
    const firstOfEachNode = earlier(1);
    const patience = this.#clock.after(PATIENCE_MS, () => {
      this.#left.delete(key);
      // The earlier waiters are skipped only if none of them was served, and an element is left.
      const isNoneServed = firstOfEachNode.every((first) => earlier(1).includes(first));
      if (isNoneServed && this.#lengthOf(key, waiter) > 0) waits.forget(earlier());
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
    this.#gateway.read(READ_OF_NO_KEYS, (outcome) => {
      const isLost = outcome.kind === "refused";
      if (isLost) this.#onLost?.();
      if (!isLost) for (const key of [...this.#lines.keys()]) this.#serveKey(key);
      else if (wasLost) {
        const text = readRefusalText(outcome.reason, this.#gateway);
        for (const waiter of [...this.#all.keys()]) waiter.lost?.(text);
      }
      if (this.#all.size === 0) return;
      this.#check ??= this.#clock.after(CHECK_MS, () => this.#checkCluster(isLost));
    });
  }
}

function lineNameOf({ of, group }: Waiter): string {
  return group === undefined ? of : `${of} ${group}`;
}

/** Readers of a stream without a group take nothing from each other. */
function competes({ hasMore, group }: Waiter): boolean {
  return hasMore === undefined || group !== undefined;
}

/** Nothing for a client that the other nodes need not know. */
function waitOf({ waiter: { of, keys }, id, since }: Place): readonly Wait[] {
  const bytes = keys.reduce((sum, key) => sum + key.length, 0);
  return isWaited(of) && bytes <= TOLD_BYTES_MAX ? [{ id, of, since, keys }] : [];
}

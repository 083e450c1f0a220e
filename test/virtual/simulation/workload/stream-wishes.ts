/**
 * Chooses requests on streams, which no other requests use:
 *
 * - "jobs N": streams with one group, whose consumers do what Redis recommends. They acknowledge
 *   what they got, sometimes begin again, and take over what others have left
 *   (judges/queues/group-history.ts).
 * - "some stream N": arbitrary operations, with deadlines.
 */

import type { SeededRandom } from "../../../../raft/index.ts";
import type { Operation } from "../../../../server/kv/2-commands/command/operation.ts";
import type {
  EntryId,
  NewId,
  StreamChange,
  Trim,
} from "../../../../server/kv/2-commands/command/stream-operation.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import type { Entry, GroupHistory, Wanted } from "../../../judges/queues/group-history.ts";
import { chance, pick, pickAny } from "../environment/chance.ts";
import { idOf, textOfId } from "../specification/streams.ts";
import type { CollectionWish } from "./collection-wishes.ts";
import type { KeyOf } from "./wishes.ts";

type Change = StreamChange<string>;

export const WORKERS = "workers";
const STREAMS = 2;
const KEYS = 2;
const GROUPS = ["g", "h"] as const;
const CONSUMERS = ["x", "y", "z"] as const;
const TTL_MS_MAX = 5_000;
const IDLE_MS = [0, 50, 1_000] as const;
/** How many of the latest ids a client uses again. */
const SEEN_MAX = 12;
const NO_ID: EntryId = textOfId(0n);
const LAST_ID: EntryId = textOfId(2n ** 128n - 1n);
const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;
const UNLIMITED = 0xffff_ffff;

/** What a client knows of one of the streams "jobs N". */
interface Work {
  readonly key: string;
  hasGroup: boolean;
  /** Changes when the client begins again and does not know what it was before. */
  life: number;
  /** What the client has got and not acknowledged. */
  readonly held: Set<EntryId>;
  /** What others have got. */
  others: readonly EntryId[];
  /** What the client has acknowledged, and may delete. */
  readonly finished: EntryId[];
}

export class StreamWishes {
  readonly #client: number;
  readonly #random: SeededRandom;
  readonly #groups: GroupHistory;
  readonly #work: readonly Work[];
  readonly #seen: EntryId[] = [NO_ID];
  readonly #keyOf: KeyOf;
  #items = 0;

  constructor(client: number, random: SeededRandom, groups: GroupHistory, keyOf: KeyOf) {
    this.#keyOf = keyOf;
    this.#client = client;
    this.#random = random;
    this.#groups = groups;
    this.#work = Array.from({ length: STREAMS }, (_, at) => ({
      key: `jobs ${at}`,
      hasGroup: false,
      life: 0,
      held: new Set(),
      others: [],
      finished: [],
    }));
  }

  draw(): CollectionWish {
    const work = pickAny(this.#random, this.#work);
    if (work !== undefined && chance(this.#random, 0.6)) return this.#onJobs(work);
    return {
      operation: this.#anything(this.#keyOf("some stream ", this.#random.below(KEYS))),
      finish: (result) => this.#remember(result),
    };
  }

  // ---- Jobs ------------------------------------------------------------------------------------

  #onJobs(work: Work): CollectionWish {
    const random = this.#random;
    if (!work.hasGroup) return this.#createGroup(work);
    const dice = random.next();
    if (dice < 0.3) return this.#add(work);
    if (dice < 0.55) {
      const limit = 1 + random.below(4);
      return this.#get(work, "new", { does: "deliver", limit, isForgotten: false });
    }
    if (dice < 0.8 && work.held.size > 0) return this.#acknowledge(work);
    if (dice < 0.84 && work.finished.length > 0) {
      return onStream(work.key, { does: "delete", ids: work.finished.splice(0) });
    }
    const claiming = { minIdleMs: pick(random, IDLE_MS), onlyIds: false } as const;
    if (dice < 0.88 && work.others.length > 0) {
      const options = { idleMs: 0, deliveries: undefined, isForced: false, last: undefined };
      const ids = work.others;
      work.others = [];
      return this.#get(work, "others", { does: "claim", ids, ...claiming, ...options });
    }
    if (dice < 0.91) return this.#lookAround(work);
    if (dice < 0.95) {
      const limit = 1 + random.below(9);
      return this.#get(work, "others", { does: "claim-idle", first: NO_ID, limit, ...claiming });
    }
    // The client has failed. It comes back as the same consumer, or as another one.
    work.held.clear();
    if (chance(random, 0.5)) work.life += 1;
    return this.#get(work, "own", { does: "deliver-again", after: NO_ID, limit: UNLIMITED });
  }

  #createGroup(work: Work): CollectionWish {
    const change = { does: "create-group", makesStream: true, group: WORKERS } as const;
    return onStream(work.key, { ...change, after: NO_ID, read: 0 }, (result) => {
      work.hasGroup ||= result?.kind === "elements";
    });
  }

  #add({ key }: Work): CollectionWish {
    this.#items += 1;
    const item = `${this.#client}/${this.#items}`;
    const addition = this.#groups.add(key, item);
    const change = { does: "add", id: { kind: "now" }, value: item } as const;
    return onStream(key, { ...change, onlyExisting: false, trim: undefined }, (result) => {
      const id = result?.kind === "elements" ? result.items[0]?.name : undefined;
      if (id !== undefined) this.#groups.added(addition, id);
    });
  }

  #get(
    work: Work,
    wanted: Wanted,
    change: Left<"deliver" | "deliver-again" | "claim" | "claim-idle">,
  ): CollectionWish {
    const consumer = `${this.#client}/${work.life}`;
    const call = this.#groups.ask(work.key, consumer, wanted);
    return onStream(work.key, { ...change, group: WORKERS, consumer }, (result) => {
      // A repeated answer may lack the entries, which are then unknown.
      if (result?.kind !== "elements") return;
      const entries = entriesIn(result);
      this.#groups.got(call, entries);
      if (call.consumer !== `${this.#client}/${work.life}`) return;
      for (const { id } of entries) work.held.add(id);
    });
  }

  #acknowledge(work: Work): CollectionWish {
    const ids = [...work.held].slice(0, 1 + this.#random.below(4));
    for (const id of ids) work.held.delete(id);
    const acknowledgement = this.#groups.acknowledge(work.key, ids);
    return onStream(work.key, { does: "acknowledge", group: WORKERS, ids }, (result) => {
      if (result?.kind !== "elements") return;
      this.#groups.acknowledged(acknowledgement);
      work.finished.push(...ids);
    });
  }

  #lookAround(work: Work): CollectionWish {
    const range = { first: NO_ID, last: LAST_ID, reverse: false, limit: 9 } as const;
    const pending = { part: "pending", group: WORKERS, consumer: undefined, ...range } as const;
    const part = { ...pending, until: Number.MAX_SAFE_INTEGER };
    return {
      operation: { kind: "read-stream", key: work.key, part },
      finish: (result) => {
        if (result?.kind !== "elements") return;
        const ids = result.items.flatMap((item) => item?.name ?? []);
        work.others = ids.filter((id) => !work.held.has(id));
      },
    };
  }

  // ---- Arbitrary operations --------------------------------------------------------------------

  #remember(result: KvResult | undefined): void {
    if (result?.kind !== "elements") return;
    for (const item of result.items) {
      if (item?.name.length === NO_ID.length) this.#seen.push(item.name);
    }
    this.#seen.splice(0, this.#seen.length - SEEN_MAX);
  }

  #anything(key: string): Operation<string> {
    const random = this.#random;
    if (chance(random, 0.03)) {
      return {
        kind: "delete",
        key,
        condition: { kind: "none" },
        wantPrevious: false,
        withCollections: true,
      };
    }
    if (chance(random, 0.03)) {
      const expiry = { kind: "ttl", ttlMs: 1 + random.below(TTL_MS_MAX) } as const;
      return { kind: "set-expiry", key, expiry, when: "always" };
    }
    if (chance(random, 0.2)) return this.#question(key);
    return { kind: "change-stream", key, change: this.#change() };
  }

  #question(key: string): Operation<string> {
    const random = this.#random;
    const group = pick(random, GROUPS);
    const consumer = pick(random, [undefined, ...CONSUMERS]);
    const first = this.#id();
    const last = LAST_ID;
    const reverse = chance(random, 0.5);
    const limit = 1 + random.below(5);
    const until = Number.MAX_SAFE_INTEGER;
    const ends = { min: first, max: last, isMinOpen: false, isMaxOpen: false } as const;
    const between = { by: "lex", ...ends, reverse, offset: 0, limit } as const;
    const part = { part: "pending", group, consumer, first, last, reverse, limit, until } as const;
    return pick<Operation<string>>(random, [
      { kind: "elements", of: "stream", key, pick: ALL, shows: "all" },
      { kind: "elements", of: "stream", key, pick: ALL, shows: "count" },
      { kind: "elements", of: "stream", key, pick: between, shows: "all" },
      { kind: "read-stream", key, part },
      { kind: "read-stream", key, part: { part: "consumers", group } },
    ]);
  }

  #change(): Change {
    const random = this.#random;
    const group = pick(random, GROUPS);
    const consumer = pick(random, CONSUMERS);
    const ids = Array.from({ length: 1 + random.below(4) }, () => this.#id());
    const after = this.#id();
    const limit = 1 + random.below(5);
    const isRare = chance(random, 0.2);
    const adding = { does: "add", value: `${this.#client}`, onlyExisting: isRare } as const;
    const add: Change = { ...adding, id: this.#newId(), trim: isRare ? this.#trim() : undefined };
    const deliver: Change = {
      does: "deliver",
      group,
      consumer,
      limit,
      isForgotten: isRare,
    };
    const claiming = { group, consumer, minIdleMs: pick(random, IDLE_MS), onlyIds: isRare };
    const place = { group, after: isRare ? undefined : after, read: undefined };
    const options = { idleMs: 10, deliveries: isRare ? 7 : undefined, isForced: !isRare };
    return pick<Change>(random, [
      add,
      add,
      add,
      add,
      add,
      add,
      add,
      add,
      deliver,
      deliver,
      deliver,
      deliver,
      deliver,
      { does: "create-group", makesStream: !isRare, ...place },
      { does: "create-group", makesStream: !isRare, ...place },
      { does: "deliver-again", group, consumer, after, limit },
      { does: "acknowledge", group, ids },
      { does: "acknowledge", group, ids },
      { does: "claim", ids, last: isRare ? after : undefined, ...options, ...claiming },
      { does: "claim-idle", first: after, limit, ...claiming },
      { does: "delete", ids },
      { does: "trim", trim: this.#trim() },
      isRare
        ? { does: "set-last", id: after, added: undefined, deleted: undefined }
        : { does: "trim", trim: this.#trim() },
      isRare ? { does: "delete-group", group } : { does: "create-consumer", group, consumer },
      isRare ? { does: "set-group", ...place } : { does: "delete-consumer", group, consumer },
    ]);
  }

  #trim(): Trim {
    const limit = pick(this.#random, [UNLIMITED, UNLIMITED, 3]);
    const length = pick(this.#random, [0, 0, 1, 3, 8]);
    return pick<Trim>(this.#random, [
      { by: "length", length, limit },
      { by: "id", id: this.#id(), limit },
    ]);
  }

  #id(): EntryId {
    return pickAny(this.#random, this.#seen) ?? NO_ID;
  }

  #newId(): NewId {
    if (chance(this.#random, 0.8)) return { kind: "now" };
    const id = idOf(this.#id());
    return pick<NewId>(this.#random, [
      { kind: "next", id: textOfId((id >> 64n) << 64n) },
      { kind: "exact", id: textOfId(id + BigInt(this.#random.below(3))) },
    ]);
  }
}

/** A change without the group and the consumer. */
type Left<Does extends Change["does"]> = Does extends Does
  ? Omit<Extract<Change, { readonly does: Does }>, "group" | "consumer">
  : never;

function onStream(
  key: string,
  change: Change,
  finish: CollectionWish["finish"] = () => {},
): CollectionWish {
  return { operation: { kind: "change-stream", key, change }, finish };
}

/** What is not an entry has a score. */
function entriesIn({ items }: Extract<KvResult, { readonly kind: "elements" }>): readonly Entry[] {
  return items.flatMap((one) =>
    one === undefined || one.score !== 0 ? [] : { id: one.name, item: one.value },
  );
}

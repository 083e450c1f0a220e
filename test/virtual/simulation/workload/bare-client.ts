/**
 * A client without the client library, which talks to the replica directly, because the library
 * cannot misbehave. Apart from deliberate violations, it follows the rules of sessions (thesis
 * 6.3): each write has a session and a sequence, a retry has the same sequence, each write names
 * the lowest sequence without an answer, and a new session replaces an expired one. This file
 * chooses the requests. bare-calls.ts and bare-reads.ts execute them.
 */

import type { SeededRandom } from "../../../../raft/index.ts";
import type { KvResult, PlainCondition, SessionStamp } from "../../../../server/kv/index.ts";
import type { Input } from "../../../judges/linearizability/index.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick, pickAny } from "../environment/chance.ts";
import { BareCalls } from "./bare-calls.ts";
import { BareReads } from "./bare-reads.ts";
import type { Client } from "./client.ts";
import { CollectionWishes } from "./collection-wishes.ts";
import { FieldWishes } from "./field-wishes.ts";
import type { Intent } from "./operation.ts";
import { Standing } from "./standing.ts";
import { additionOf, concludeAppend, type StoreWish, StoreWishes } from "./store-wishes.ts";
import { drawCondition, drawValue, keysOf, NO_CONDITION } from "./wishes.ts";

/** How often a client misbehaves, by the kind of violation. */
export interface Manners {
  /** The probability of sending a command twice, or again after its answer. */
  duplicate: number;
  /** The probability of a sequence that the session must refuse. */
  badSequence: number;
}

interface Session {
  readonly id: string;
  nextSequence: number;
  /** The sequences without an answer. */
  readonly unanswered: Set<number>;
}

/** A write without its stamp, which is added for each attempt. */
type Wish =
  | {
      readonly kind: "put";
      readonly key: string;
      readonly value: string;
      readonly condition: PlainCondition;
    }
  | { readonly kind: "delete"; readonly key: string; readonly condition: PlainCondition };

/** The probabilities of requests other than a read or write of one key. */
export interface Habits {
  readonly lists: number;
  /** Transactions, ranges, leases and locks. */
  readonly store: number;
  readonly collections: number;
  /** Hashes whose fields expire. */
  readonly fields?: number;
}

export class BareClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #manners: Manners;
  readonly #habits: Habits;
  /** A separate generator, so that lists do not change the other requests of a seed. */
  readonly #listRandom: SeededRandom;
  readonly #storeRandom: SeededRandom;
  readonly #storeWishes: StoreWishes;
  /** A separate generator, so that collections do not change the other requests. */
  readonly #collectionRandom: SeededRandom;
  readonly #jobRandom: SeededRandom;
  readonly #collectionWishes: CollectionWishes;
  readonly #fieldRandom: SeededRandom;
  readonly #fieldWishes: FieldWishes;
  readonly #random: SeededRandom;
  /** A separate generator, so that invalid requests do not change the other requests. */
  readonly #mannersRandom: SeededRandom;
  readonly #standing: Standing;
  readonly #calls: BareCalls;
  readonly #reads: BareReads;
  #session: Session | undefined;
  #isOpening = false;
  #values = 0;
  #isStopped = false;

  constructor(id: number, cluster: Cluster, manners: Manners, habits: Habits) {
    this.id = id;
    this.#cluster = cluster;
    this.#manners = manners;
    this.#habits = habits;
    this.#listRandom = fork(cluster.seed, `lists ${id}`);
    this.#storeRandom = fork(cluster.seed, `store ${id}`);
    const keyOf = keysOf(cluster.shape);
    this.#storeWishes = new StoreWishes(id, this.#storeRandom, keyOf);
    this.#collectionRandom = fork(cluster.seed, `collections ${id}`);
    this.#jobRandom = fork(cluster.seed, `jobs ${id}`);
    this.#collectionWishes = new CollectionWishes(id, this.#collectionRandom, cluster, keyOf);
    this.#fieldRandom = fork(cluster.seed, `fields ${id}`);
    this.#fieldWishes = new FieldWishes(this.#fieldRandom, keyOf);
    this.#random = fork(cluster.seed, `client ${id}`);
    this.#mannersRandom = fork(cluster.seed, `manners ${id}`);
    this.#standing = new Standing(cluster, id, this.#random);
    this.#calls = new BareCalls(cluster, this.#standing, this.#random);
    const dice = { keys: this.#random, lists: this.#listRandom, past: this.#storeRandom };
    this.#reads = new BareReads(cluster, this.#standing, dice);
    this.#next();
  }

  get underWay(): number {
    return this.#standing.underWay;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Sends many requests at once (K1). */
  burst(operations: number): void {
    for (let i = 0; i < operations; i += 1) this.#begin();
  }

  /** Makes a final write. `done` learns whether it was applied. */
  lastWord(done: (isApplied: boolean) => void): void {
    const value = this.#newValue();
    const wish = { kind: "put", key: `last ${this.id}`, value, condition: NO_CONDITION } as const;
    this.#writeWithoutSession(wish, (result) => done(result?.kind === "put"));
  }

  #next(): void {
    const { scheduler, shape } = this.#cluster;
    scheduler.after(exponential(this.#random, shape.thinkMs), () => {
      if (this.#isStopped) return;
      if (this.#standing.underWay < shape.pipeline) this.#begin();
      this.#next();
    });
  }

  #begin(): void {
    const { ledger, shape } = this.#cluster;
    if (ledger.isServed && chance(this.#fieldRandom, this.#habits.fields ?? 0)) {
      this.#askForFields();
      return;
    }
    const hasCollections = ledger.isServed;
    if (hasCollections && chance(this.#collectionRandom, this.#habits.collections)) {
      this.#askForCollection();
      return;
    }
    const hasLargeValues = shape.hasLargeValues === true && ledger.isServed;
    if (hasLargeValues && chance(this.#storeRandom, 0.4)) {
      if (chance(this.#storeRandom, 0.3)) this.#reads.list("stale");
      else this.#askStore(this.#storeWishes.drawEdit());
      return;
    }
    if (chance(this.#storeRandom, this.#habits.store)) {
      this.#askStore(this.#storeWishes.draw(ledger.isServed, ledger.featureLevel));
      return;
    }
    if (chance(this.#listRandom, this.#habits.lists)) {
      this.#reads.list(chance(this.#listRandom, 0.7) ? "linearizable" : "stale");
      return;
    }
    const dice = this.#random.next();
    if (dice < 0.35) this.#reads.read("linearizable");
    else if (dice < 0.45) this.#reads.read("stale");
    else if (dice < 0.5) this.#writeWithoutSession(this.#drawWish(), () => {});
    else if (dice < 0.505) this.#closeSession();
    else this.#write(this.#drawWish());
  }

  #drawWish(): Wish {
    const { shape } = this.#cluster;
    const key = keysOf(shape)("key ", this.#random.below(shape.keys));
    const condition = drawCondition(this.#random, this.#standing.seenRevision);
    if (chance(this.#random, 0.12)) return { kind: "delete", key, condition };
    return { kind: "put", key, value: this.#newValue(), condition };
  }

  #newValue(): string {
    this.#values += 1;
    const { valueBytesMax } = this.#cluster.shape;
    return drawValue(this.#random, this.id, this.#values, valueBytesMax);
  }

  // ---- Writes ----------------------------------------------------------------------------------

  #write(wish: Wish): void {
    const wantPrevious = chance(this.#random, 0.2);
    this.#writeOnce(
      (stamp) => ({ ...wish, wantPrevious, stamp }),
      wish,
      () => {},
    );
  }

  /** Every attempt has the same sequence of the session. */
  #writeOnce(
    under: (stamp: SessionStamp) => Intent,
    input: Input | undefined,
    finish: (result: KvResult | undefined) => void,
  ): void {
    const session = this.#freeSession();
    if (session === undefined) return;
    const sequence = session.nextSequence;
    session.nextSequence += 1;
    session.unanswered.add(sequence);
    const intentOf = (): Intent => under(stampOf(session, sequence));
    const original = intentOf();
    const operation = this.#calls.start(intentOf, input, true, (result) => {
      session.unanswered.delete(sequence);
      if (result?.kind === "session-expired" && this.#session === session) {
        this.#cluster.tally.count("session expired");
        this.#session = undefined;
      }
      if (result !== undefined) this.#repeatLater(original);
      finish(result);
    });
    if (this.#misbehave(session, original)) operation.isUnknown = true;
  }

  /** Returns the session if it has room for another write. Without one, it opens one. */
  #freeSession(): Session | undefined {
    const session = this.#session;
    if (session === undefined) {
      this.#openSession();
      return undefined;
    }
    const { windowMax } = this.#cluster.shape.sessionLimits;
    return session.nextSequence - lowestOf(session) < windowMax ? session : undefined;
  }

  /**
   * Such a write is not repeated if its outcome is unknown, because the repeat would be another
   * write.
   */
  #writeWithoutSession(wish: Wish, finish: (result: KvResult | undefined) => void): void {
    const intentOf = (): Intent => ({ ...wish, wantPrevious: false, stamp: undefined });
    this.#calls.start(intentOf, wish, false, finish);
  }

  /** Most requests use the client's session, if it has one. Leases and locks need none. */
  #askStore(wish: StoreWish): void {
    const { appends } = this.#cluster;
    const added = additionOf(wish);
    const append = added === undefined ? undefined : appends.begin(added.list, added.element);
    const finish = (result: KvResult | undefined): void => {
      if (result === undefined) return;
      if (append !== undefined) concludeAppend(appends, append, result);
      this.#cluster.tally.count(`${wish.kind} answered`);
      this.#storeWishes.saw(wish, result);
    };
    const isBare = wish.kind !== "operation" && wish.kind !== "transaction";
    if (isBare) this.#calls.start(() => wish, undefined, true, finish);
    else if (chance(this.#storeRandom, 0.2)) {
      this.#calls.start(() => ({ ...wish, stamp: undefined }), undefined, false, finish);
    } else this.#writeOnce((stamp) => ({ ...wish, stamp }), undefined, finish);
  }

  /** Without a session, the outcome may remain unknown, as for Redis clients. */
  #askForCollection(): void {
    const isBare = chance(this.#collectionRandom, 0.3);
    if (!isBare && this.#freeSession() === undefined) return;
    if (!isBare && this.#cluster.ledger.isServed && chance(this.#jobRandom, 0.1)) {
      const transaction = this.#collectionWishes.drawJobTransaction();
      const intentOf = (stamp: SessionStamp): Intent => ({
        kind: "transaction",
        transaction,
        stamp,
      });
      this.#writeOnce(intentOf, undefined, () => this.#cluster.tally.count("jobs in transactions"));
      return;
    }
    const { operation, finish } = this.#collectionWishes.draw(this.#cluster.ledger.featureLevel);
    const wish = { kind: "operation", operation } as const;
    const seen = (result: KvResult | undefined): void => {
      if (result !== undefined) this.#cluster.tally.count(`${operation.kind} answered`);
      finish(result);
    };
    if (isBare) {
      this.#calls.start(() => ({ ...wish, stamp: undefined }), undefined, false, seen);
    } else this.#writeOnce((stamp) => ({ ...wish, stamp }), undefined, seen);
  }

  #askForFields(): void {
    const { ledger, tally } = this.#cluster;
    const wishes = this.#fieldWishes;
    const dice = this.#fieldRandom.next();
    if (dice < 0.03) {
      const intent = { kind: "system", write: wishes.drawQuota() } as const;
      this.#calls.start(
        () => intent,
        undefined,
        true,
        () => {},
      );
      return;
    }
    const wish =
      dice < 0.15
        ? ({ kind: "transaction", transaction: wishes.drawTransaction(ledger.time) } as const)
        : ({ kind: "operation", operation: wishes.draw(ledger.time) } as const);
    const seen = (result: KvResult | undefined): void => {
      if (result?.kind === "refused") tally.count(`fields: refused, ${result.reason}`);
      else if (result !== undefined) tally.count(`fields: ${wish.kind} answered`);
    };
    if (chance(this.#fieldRandom, 0.3)) {
      this.#calls.start(() => ({ ...wish, stamp: undefined }), undefined, false, seen);
    } else this.#writeOnce((stamp) => ({ ...wish, stamp }), undefined, seen);
  }

  #openSession(): void {
    if (this.#isOpening) return;
    this.#isOpening = true;
    this.#calls.start(
      () => ({ kind: "open-session" }),
      undefined,
      true,
      (result) => {
        this.#isOpening = false;
        if (result?.kind === "sessions-full") this.#cluster.tally.count("sessions full");
        if (result?.kind !== "session-opened") return;
        this.#session = { id: result.id, nextSequence: 1, unanswered: new Set() };
      },
    );
  }

  #closeSession(): void {
    const session = this.#session;
    if (session === undefined) return;
    this.#session = undefined;
    this.#calls.start(
      () => ({ kind: "close-session", session: session.id }),
      undefined,
      true,
      () => {},
    );
  }

  // ---- Deliberate violations --------------------------------------------------------------------

  /**
   * Sends the same command to another node at the same time (K2), or a stamp that must be refused
   * (K3). Returns whether the command itself was sent twice.
   */
  #misbehave(session: Session, intent: Intent): boolean {
    const random = this.#mannersRandom;
    const { tally } = this.#cluster;
    const isDuplicate = chance(random, this.#manners.duplicate);
    if (isDuplicate) {
      tally.count("duplicate-request");
      this.#sendAside(intent);
    }
    if (!chance(random, this.#manners.badSequence) || intent.kind !== "put") return isDuplicate;
    tally.count("bad-sequence");
    const stamp = stampOf(session, session.nextSequence - 1);
    const { sequence, lowestUnanswered } = stamp;
    const { windowMax } = this.#cluster.shape.sessionLimits;
    const badStamp = pick<SessionStamp>(random, [
      { ...stamp, sequence },
      { ...stamp, sequence: Math.max(1, lowestUnanswered - 1) },
      { ...stamp, sequence: lowestUnanswered + windowMax },
      { ...stamp, id: `${stamp.id}0` },
    ]);
    // If this write overtakes the valid one, it takes the sequence and is executed. So the history
    // has it as another write with an unknown outcome.
    const { key, condition } = intent;
    const value = this.#newValue();
    this.#cluster.history.call(`${this.id}`, { kind: "put", key, value, condition });
    this.#sendAside({ ...intent, value, stamp: badStamp });
    return isDuplicate;
  }

  /**
   * Sends the same command again after its answer, when a failover, a snapshot or a restart may
   * have happened.
   */
  #repeatLater(intent: Intent): void {
    if (!chance(this.#mannersRandom, this.#manners.duplicate)) return;
    const delayMs = exponential(this.#mannersRandom, 500);
    this.#cluster.scheduler.after(delayMs, () => {
      if (this.#isStopped) return;
      this.#cluster.tally.count("duplicate-request");
      this.#sendAside(intent);
    });
  }

  #sendAside(intent: Intent): void {
    const { ledger, nodes } = this.#cluster;
    const node = pickAny(this.#mannersRandom, nodes);
    if (node !== undefined) this.#calls.send(intent, ledger.seen, node, () => {});
  }
}

function lowestOf(session: Session): number {
  let lowest = session.nextSequence;
  for (const sequence of session.unanswered) lowest = Math.min(lowest, sequence);
  return lowest;
}

function stampOf(session: Session, sequence: number): SessionStamp {
  return { id: session.id, sequence, lowestUnanswered: Math.min(lowestOf(session), sequence) };
}

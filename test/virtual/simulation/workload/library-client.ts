/**
 * A user of the production client library. The library's own code handles sessions, the search for
 * the leader, retries and deadlines, on a simulated clock, network and random generator. The
 * results that the library reports go into the history that is checked, including the outcomes of
 * failures.
 */

import {
  type CallOptions,
  type ClientErrorCode,
  type Entry,
  KvClient,
  KvClientError,
  type Lock,
  type Page,
} from "../../../../clients/index.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import {
  type Condition,
  type Output,
  observedOf,
  optionsOf,
  outputOf,
  type RecordedCall,
} from "../../../judges/linearizability/index.ts";
import { Violation } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick } from "../environment/chance.ts";
import type { HttpFront } from "../node/http-front.ts";
import type { PageRequest, ShownRecord } from "../specification/versions.ts";
import type { Client } from "./client.ts";
import { ClientLinks } from "./client-links.ts";
import { LibraryWatch } from "./library-watch.ts";
import { CONTENDED } from "./rival.ts";
import { ACCOUNTS, BANK, elementsOf, LIST, LIST_VALUES, requireBalance } from "./store-wishes.ts";
import { drawPrefix } from "./translation.ts";
import { drawCondition, drawValue, keysOf, NO_CONDITION } from "./wishes.ts";

const TIMEOUT_MS = 4_000;
/**
 * Waits longer between requests: each attempt costs as much as several of a bare client, and the
 * library makes more attempts.
 */
const THINK_FACTOR = 3;
const ABORT_CHANCE = 0.03;
const ABORT_MS_MEAN = 200;
/** Calls that begin in one tick share a request. */
const TOGETHER_CHANCE = 0.25;
const TOGETHER_MAX = 6;
const MISTAKE_CHANCE = 0.3;
const PAGES_MAX = 3;
const WORK_MS_MEAN = 100;
/** Longer than a lock exists without its holder. */
const LONG_WORK_MS = 7_000;
const LONG_WORK_CHANCE = 0.05;

/** Errors that a client may get although it does everything right. */
const ORDINARY: ReadonlySet<ClientErrorCode> = new Set([
  "TIMEOUT",
  "ABORTED",
  "CLIENT_CLOSED",
  "OUTCOME_UNKNOWN",
  "SESSION_EXPIRED",
  // The simulated servers remember fewer answers per session than the library expects.
  "SESSION_CONFLICT",
  // Their history is short, too.
  "COMPACTED",
  // This error is possible until all members know transactions.
  "UPGRADING",
  "LOCK_HELD",
  "LOCK_LOST",
]);

type Wish =
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "delete"; readonly key: string };

export class LibraryClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #dice: SeededRandom;
  /** A separate generator, so that long work does not change the other random choices. */
  readonly #patience: SeededRandom;
  readonly #links: ClientLinks;
  #kv: KvClient;
  readonly #kvWithoutSession: KvClient;
  #underWay = 0;
  #values = 0;
  #isStopped = false;
  readonly #watch: LibraryWatch;
  /** The latest revision that the client has seen. */
  #seenRevision = 0;

  constructor(id: number, cluster: Cluster, front: HttpFront) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `library client ${id}`);
    this.#dice = fork(cluster.seed, `library dice ${id}`);
    this.#patience = fork(cluster.seed, `library patience ${id}`);
    this.#links = new ClientLinks(cluster, front, fork(cluster.seed, `client links ${id}`));
    this.#links.lossChance = pick(this.#random, [0, 0.01, 0.1]);
    this.#kv = this.#connect(true);
    this.#kvWithoutSession = this.#connect(false);
    const taste = fork(cluster.seed, `library watch ${id}`);
    this.#watch = new LibraryWatch(id, cluster, this.#kvWithoutSession, taste);
    this.#next();
  }

  get underWay(): number {
    return this.#underWay;
  }

  stop(): void {
    this.#isStopped = true;
    this.#links.lossChance = 0;
    this.#watch.end();
  }

  burst(operations: number): void {
    for (let i = 0; i < operations; i += 1) this.#begin();
  }

  lastWord(done: (isApplied: boolean) => void): void {
    const wish: Wish = { kind: "put", key: `last ${this.id}`, value: this.#newValue() };
    this.#write(this.#kvWithoutSession, wish, NO_CONDITION, done);
  }

  #connect(session: boolean): KvClient {
    const { endpoints, clock, fetch } = this.#links;
    const random = (): number => this.#dice.next();
    return new KvClient({ endpoints, clock, fetch, random, session, timeoutMs: TIMEOUT_MS });
  }

  #next(): void {
    const { scheduler, shape } = this.#cluster;
    scheduler.after(exponential(this.#random, THINK_FACTOR * shape.thinkMs), () => {
      if (this.#isStopped) return;
      if (this.#underWay < shape.pipeline) {
        if (chance(this.#random, TOGETHER_CHANCE)) this.#beginTogether();
        else this.#begin();
      }
      this.#next();
    });
  }

  /** Any mix would rarely have two writes without a session, or two locks that do not wait. */
  #beginTogether(): void {
    const dice = this.#random.next();
    const hasMistake = chance(this.#random, MISTAKE_CHANCE);
    for (let calls = 2 + this.#random.below(TOGETHER_MAX - 1); calls > 0; calls -= 1) {
      if (dice < 0.1) this.#writeSomething(this.#kvWithoutSession);
      else if (dice < 0.2) this.#hold(0);
      else if (dice < 0.35) this.#append();
      else this.#begin();
      if (hasMistake && calls === 2) this.#makeMistake();
    }
  }

  #begin(): void {
    const dice = this.#random.next();
    if (dice < 0.3) this.#get("linearizable");
    else if (dice < 0.4) this.#get("stale");
    else if (dice < 0.5) this.#list(chance(this.#random, 0.7) ? "linearizable" : "stale");
    else if (dice < 0.55) this.#writeSomething(this.#kvWithoutSession);
    else if (dice < 0.56) this.#reconnect();
    else if (dice < 0.62) this.#transfer();
    else if (dice < 0.66) this.#append();
    else if (dice < 0.72) this.#hold(this.#random.below(TIMEOUT_MS));
    else this.#writeSomething(this.#kv);
  }

  /** Replaces the library's client by a new one, as when a user's process restarts. */
  #reconnect(): void {
    const { scheduler, tally } = this.#cluster;
    tally.count("client: closed");
    void this.#kv.close();
    this.#kv = this.#connect(true);
    scheduler.wake();
  }

  // ---- Writes ----------------------------------------------------------------------------------

  #writeSomething(kv: KvClient): void {
    const key = this.#drawKey();
    const isDelete = chance(this.#random, 0.12);
    const wish: Wish = isDelete
      ? { kind: "delete", key }
      : { kind: "put", key, value: this.#newValue() };
    this.#write(kv, wish, drawCondition(this.#random, this.#seenRevision), () => {});
  }

  #write(kv: KvClient, wish: Wish, condition: Condition, done: (isApplied: boolean) => void): void {
    const call = this.#cluster.history.call(`${this.id}`, { ...wish, condition });
    const options = {
      ...this.#callOptions(),
      ...optionsOf(condition),
      previous: chance(this.#random, 0.2),
    };
    this.#run(async () => {
      const isApplied = await this.#answered(wish.kind, call, async () => {
        const result =
          wish.kind === "put"
            ? await kv.put(wish.key, wish.value, options)
            : await kv.delete(wish.key, options);
        if (result.ok) this.#saw(result.revision);
        return outputOf(result, textOf);
      });
      done(isApplied);
    });
  }

  // ---- Transactions ----------------------------------------------------------------------------

  /** Transfers money between accounts, or only reads them. Their sum never changes. */
  #transfer(): void {
    const from = this.#random.below(ACCOUNTS);
    const to = (from + 1) % ACCOUNTS;
    const amount = this.#random.below(100);
    const isRead = chance(this.#random, 0.3);
    const options = this.#callOptions();
    this.#run(async () => {
      await this.#answered(isRead ? "read of the bank" : "transfer", undefined, async () => {
        const txn = this.#kv.txn();
        if (isRead) {
          const { results } = await txn.range({ prefix: BANK }).commit(options);
          requireBalance(results[0]);
        } else {
          const moved = txn.add(`${BANK}${from}`, -amount).add(`${BANK}${to}`, amount);
          const { results } = await moved.range({ prefix: BANK }).commit(options);
          requireBalance(results[2]);
        }
        return undefined;
      });
    });
  }

  #append(): void {
    const { appends } = this.#cluster;
    this.#values += 1;
    const list = `${LIST}${Math.floor(this.#values / LIST_VALUES)}`;
    const element = `${this.id}/${this.#values}`;
    const append = appends.begin(list, element);
    const options = this.#callOptions();
    this.#run(async () => {
      await this.#answered("append", undefined, async () => {
        const { results } = await this.#kv.txn().append(list, `${element} `).commit(options);
        appends.done(append, elementsOf(textOf(results[0])));
        return undefined;
      });
    });
  }

  /** A node refuses this at once, so the answer to its batch begins before the others end. */
  #makeMistake(): void {
    this.#run(async () => {
      await this.#answered("mistake", undefined, async () => {
        try {
          await this.#kv.txn().put("twice", "1").put("twice", "2").commit();
        } catch (error) {
          if (error instanceof KvClientError && error.code === "BAD_REQUEST") return undefined;
          throw error;
        }
        throw new Violation("a transaction that writes a key twice succeeds", "not-linearizable");
      });
    });
  }

  // ---- Locks -----------------------------------------------------------------------------------

  /**
   * Works while it holds a lock that other clients want. Writes after the loss of the lock are
   * refused.
   */
  #hold(waitMs: number): void {
    const { scheduler, believers } = this.#cluster;
    const isLong = chance(this.#patience, LONG_WORK_CHANCE);
    const workMs = isLong ? LONG_WORK_MS : exponential(this.#random, WORK_MS_MEAN);
    const options = { ...this.#callOptions(), ttlMs: pick(this.#random, [1_000, 3_000]), waitMs };
    const work = (): Promise<void> =>
      new Promise((resolve) => {
        scheduler.after(workMs, () => {
          scheduler.wake();
          resolve();
        });
      });
    this.#run(async () => {
      await this.#answered("lock", undefined, async () => {
        const write = async (lock: Lock): Promise<void> => {
          const { token, signal } = lock;
          const isOver = believers.begin({ token, ttlMs: options.ttlMs, signal });
          await work();
          isOver();
          await this.#kv.put(`guarded ${CONTENDED}`, `${this.id} ${lock.token}`, { lock });
        };
        await this.#kv.lock(CONTENDED, write, options);
        return undefined;
      });
    });
  }

  // ---- Reads -----------------------------------------------------------------------------------

  #get(consistency: "linearizable" | "stale"): void {
    const { ledger, history } = this.#cluster;
    const key = this.#drawKey();
    const isFresh = consistency === "linearizable";
    const call = isFresh ? history.call(`${this.id}`, { kind: "get", key }) : undefined;
    const { minRevision, floor } = this.#demand(isFresh);
    const options = { ...this.#callOptions(), consistency, minRevision };
    this.#run(async () => {
      await this.#answered(`${consistency} get`, call, async () => {
        const entry = await this.#kv.get(key, options);
        const record = entry === undefined ? undefined : shownOf(entry);
        ledger.shown(key, record, floor);
        if (record !== undefined) this.#saw(record.revision);
        return { kind: "record", record: observedOf(entry, textOf) };
      });
    });
  }

  /** Reads page after page. All pages must show the keys at the revision of the first one. */
  #list(consistency: "linearizable" | "stale"): void {
    const prefix = drawPrefix(this.#random);
    const limit = 1 + this.#random.below(6);
    const pages = 1 + this.#random.below(PAGES_MAX);
    const callOptions = this.#callOptions();
    this.#run(async () => {
      let start = "";
      let cursor: string | undefined;
      let pinned: number | undefined;
      for (let page = 0; page < pages; page += 1) {
        const { minRevision, floor } = this.#demand(consistency === "linearizable");
        const options = { ...callOptions, consistency, minRevision, prefix, limit, cursor };
        const isAnswered = await this.#answered(`${consistency} list`, undefined, async () => {
          const answer = await this.#kv.list({ ...options, whenCompacted: "continue" });
          ({ cursor } = answer);
          // From feature level 3 on, all pages have the revision of the first one.
          const isPinned = answer.revision === pinned;
          const revisionMin = isPinned ? answer.revision : floor;
          start = this.#judgePage({ prefix, start, limit }, answer, revisionMin);
          pinned = answer.revision;
        });
        if (!isAnswered || cursor === undefined) return;
      }
    });
  }

  /** Returns the start of the next page, which the client only has as a cursor. */
  #judgePage(request: PageRequest, page: Page<Entry>, floor: number): string {
    const items = page.items.map((entry) => ({ key: `${entry.key}`, record: shownOf(entry) }));
    const isLast = page.cursor === undefined;
    const { ledger } = this.#cluster;
    const { next } = ledger.listed(request, { items, isLast }, page.revision, floor);
    this.#saw(page.revision);
    return next ?? "";
  }

  // ---- Helpers ---------------------------------------------------------------------------------

  /** Starts a call of the library without waiting for it. */
  #run(operation: () => Promise<void>): void {
    const { scheduler, trace } = this.#cluster;
    this.#underWay += 1;
    scheduler.wake();
    operation()
      .finally(() => {
        this.#underWay -= 1;
        trace.mix(9, this.id, this.#underWay, 0);
      })
      .catch((error: unknown) => scheduler.fail(error));
  }

  /** Records how a call ended. Returns whether it was answered. */
  async #answered(
    what: string,
    call: RecordedCall | undefined,
    ask: () => Promise<Output | undefined>,
  ): Promise<boolean> {
    const { tally, trace } = this.#cluster;
    try {
      const output = await ask();
      if (output !== undefined) call?.ok(output);
      tally.count(`library: ${what}`);
      return true;
    } catch (error) {
      if (!(error instanceof KvClientError)) throw error;
      // A repeated transaction may be answered without its results.
      const isDone = call === undefined && error.outcome === "applied";
      if (!isDone && !ORDINARY.has(error.code)) {
        throw new Violation(`the client library fails a ${what}`, "crash", { cause: error });
      }
      trace.note(`library client ${this.id}: ${what}: ${error.code}, ${error.outcome}`);
      tally.count(`library: ${error.code}`);
      if (error.outcome === "not_applied") call?.fail();
      else call?.unknown();
      return false;
    }
  }

  /** Some calls are aborted early. */
  #callOptions(): CallOptions {
    if (!chance(this.#random, ABORT_CHANCE)) return {};
    const { scheduler } = this.#cluster;
    const controller = new AbortController();
    scheduler.after(exponential(this.#random, ABORT_MS_MEAN), () => {
      scheduler.wake();
      controller.abort();
    });
    return { signal: controller.signal };
  }

  /** Returns the options of a read, and the lowest correct revision of its result. */
  #demand(isLinearizable: boolean): { readonly minRevision: number; readonly floor: number } {
    const minRevision = chance(this.#random, 0.7) ? this.#seenRevision : 0;
    const { seenRevision } = this.#cluster.ledger;
    return {
      minRevision,
      floor: isLinearizable ? Math.max(minRevision, seenRevision) : minRevision,
    };
  }

  #drawKey(): string {
    const { shape } = this.#cluster;
    return keysOf(shape)("key ", this.#random.below(shape.keys));
  }

  #newValue(): string {
    this.#values += 1;
    const { valueBytesMax } = this.#cluster.shape;
    return drawValue(this.#random, this.id, this.#values, valueBytesMax);
  }

  #saw(revision: number): void {
    this.#seenRevision = Math.max(this.#seenRevision, revision);
  }
}

/** Returns the bytes as the specification has them. These clients never write JSON. */
function shownOf(entry: Entry): ShownRecord {
  if (entry.type === "json") throw new Violation("a record of type json is shown");
  return { ...entry, value: Buffer.from(entry.value).toString("latin1") };
}

function textOf(entry: Entry): string {
  return shownOf(entry).value.toString();
}

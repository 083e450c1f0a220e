/**
 * A Redis client. It has one connection at a time, to any node, sends pipelines and transactions in
 * chunks that may be cut anywhere, and sometimes reads slowly.
 *
 * - It has keys of its own, so every reply follows from the previous ones
 *   (judges/redis/own-keys.ts).
 * - It shares other keys with all such clients. If it watches a key, reads it and writes it in a
 *   transaction, the key still has the value that it read, or the transaction does nothing.
 */

import type { SeededRandom } from "../../../../raft/index.ts";
import { OwnKeys } from "../../../judges/redis/own-keys.ts";
import { isRefusal, isUnknown, type Reply, type Words } from "../../../judges/redis/reply.ts";
import { promised } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pickAny } from "../environment/chance.ts";
import type { Client } from "./client.ts";
import { jsonOf } from "./operation.ts";
import { Line } from "./redis-line.ts";

const THINK_MS = 150;
/** The interval at which the client checks its connection. */
const LOOK_MS = 100;
const SHARED_KEYS = 2;

export class RedisClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  #line: Line | undefined;
  #own: OwnKeys;
  #generation = 0;
  #sent = 0;
  #isStopped = false;
  /** Whether the client is between WATCH and EXEC. Another EXEC would end the watch. */
  #isWatching = false;
  /** Tells a waiting request that there will be no reply. */
  #lost: () => void = () => {};

  constructor(id: number, cluster: Cluster) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `redis client ${id}`);
    this.#own = new OwnKeys(`redis ${id}/0/`);
    this.#look();
    this.#next();
  }

  get underWay(): number {
    return this.#line?.asked.length ?? 0;
  }

  stop(): void {
    this.#isStopped = true;
  }

  burst(operations: number): void {
    if (this.#isWatching) return;
    for (let left = operations; left > 0; left -= 1) this.#pipeline();
  }

  lastWord(done: (isApplied: boolean) => void): void {
    const { scheduler } = this.#cluster;
    if (this.#line === undefined) this.#connect();
    const line = this.#line;
    if (line === undefined) {
      scheduler.after(LOOK_MS, () => done(false));
      return;
    }
    let isOver = false;
    const once = (isApplied: boolean): void => {
      if (!isOver) done(isApplied);
      isOver = true;
    };
    this.#lost = () => once(false);
    const words = ["SET", `last redis ${this.id}`, `${this.#sent}`];
    line.send([{ words, judge: (reply) => once(reply === "+OK") }]);
  }

  // ---- Connections -----------------------------------------------------------------------------

  #look(): void {
    this.#cluster.scheduler.after(LOOK_MS, () => {
      const line = this.#line;
      if (line !== undefined && !line.isServed(this.#isStopped)) this.#hangUp(line);
      this.#look();
    });
  }

  /**
   * Commands in progress may have been executed, or may be later, so the client does not use their
   * keys again.
   */
  #hangUp(line: Line): void {
    if (this.#line !== line) return;
    this.#line = undefined;
    this.#isWatching = false;
    this.#generation += 1;
    this.#own = new OwnKeys(`redis ${this.id}/${this.#generation}/`);
    line.close();
    const lost = this.#lost;
    this.#lost = () => {};
    lost();
  }

  #connect(): void {
    const node = pickAny(this.#random, this.#cluster.endpoints);
    const process = node?.process;
    if (process === undefined) return;
    this.#cluster.tally.count("redis: connected");
    const line = new Line(this.#cluster, this.#random, process, () => this.#hangUp(line));
    this.#line = line;
    if (!this.#cluster.ledger.isServed || this.#generation % 2 === 0) return;
    // A node that is behind does not know yet that the cluster has databases.
    const judge = (reply: Reply): void => {
      if (reply === "+OK") this.#cluster.tally.count("redis: database selected");
      else this.#hangUp(line);
    };
    line.send([{ words: ["SELECT", "1"], judge }]);
  }

  #next(): void {
    this.#cluster.scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      if (this.#line === undefined) this.#connect();
      if (chance(this.#random, 0.3)) this.#changeShared();
      else if (!this.#isWatching) this.#pipeline();
      this.#next();
    });
  }

  // ---- Keys that only this client uses ----------------------------------------------------------

  #pipeline(): void {
    const line = this.#line;
    if (line === undefined) return;
    this.#sent += 1;
    const own = this.#own;
    const drawn = own.draw((limit) => this.#random.below(limit), `${this.id}.${this.#sent}`);
    line.send(
      drawn.map((words) => ({ words, judge: (reply) => this.#judge(line, own, words, reply) })),
    );
  }

  #judge(line: Line, own: OwnKeys, words: Words, reply: Reply): void {
    const { tally } = this.#cluster;
    if (isUnknown(reply)) {
      tally.count("redis: unknown");
      this.#hangUp(line);
    } else if (isRefusal(reply)) {
      tally.count("redis: refused");
      own.refused(words);
    } else {
      tally.count("redis: answered");
      const expected = own.answerTo(words);
      promised(
        "not-linearizable",
        jsonOf(expected) === jsonOf(reply),
        () => `${words.join(" ")} is answered ${jsonOf(reply)}, right is ${jsonOf(expected)}`,
      );
    }
  }

  // ---- Shared keys ------------------------------------------------------------------------------

  #changeShared(): void {
    const line = this.#line;
    if (line === undefined || this.#isWatching) return;
    this.#isWatching = true;
    const key = `redis shared ${this.#random.below(SHARED_KEYS)}`;
    let isWatched = false;
    const judge = (reply: Reply): void => {
      isWatched = reply === "+OK";
    };
    line.send([
      { words: ["WATCH", key], judge },
      { words: ["GET", key], judge: (seen) => this.#replace(line, key, seen, isWatched) },
    ]);
  }

  #replace(line: Line, key: string, seen: Reply, isWatched: boolean): void {
    const { scheduler, tally } = this.#cluster;
    scheduler.after(exponential(this.#random, THINK_MS / 3), () => {
      if (this.#line !== line) return;
      this.#sent += 1;
      const value = `${this.id}.${this.#sent}`;
      const judge = (reply: Reply): void => {
        this.#isWatching = false;
        if (isUnknown(reply)) this.#hangUp(line);
        if (!Array.isArray(reply)) {
          tally.count(reply === null ? "redis: EXEC found a change" : "redis: EXEC refused");
          return;
        }
        tally.count("redis: EXEC done");
        promised(
          "not-linearizable",
          isWatched && (isRefusal(seen) || jsonOf(reply) === jsonOf([seen])),
          () =>
            `${key} was ${jsonOf(seen)} when it was read${isWatched ? "" : " and not watched"}, ` +
            `and ${jsonOf(reply)} in EXEC`,
        );
      };
      const nothing = (): void => {};
      line.send([
        { words: ["MULTI"], judge: nothing },
        { words: ["GETSET", key, value], judge: nothing },
        { words: ["EXEC"], judge },
      ]);
    });
  }
}

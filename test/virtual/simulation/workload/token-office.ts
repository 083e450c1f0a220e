/**
 * Grants and revokes tokens while their holders write, and changes the quotas and the maximum
 * number of sessions. In a cluster with such an office, each command has the number of its client's
 * token. The order of the log decides which commands are refused, and the specification knows it.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { SystemChange } from "../../../../server/kv/2-commands/command/system-write.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pickAny } from "../environment/chance.ts";
import { BareCalls } from "./bare-calls.ts";
import type { Client } from "./client.ts";
import { Standing } from "./standing.ts";

const THINK_MS = 300;
const LOOK_AGAIN_MS = 20;
const REVOKES = 0.35;
const LIMITS = 0.3;
const SESSIONS = 0.1;

/** Deletes the setting. With a value, the same change sets it. */
const SESSIONS_SETTING = { name: "setting/sessions-max", value: undefined, ttlMs: 0 };

export class TokenOffice implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #standing: Standing;
  readonly #calls: BareCalls;
  readonly #holders: readonly number[];
  #isOpen = false;
  #isStopped = false;

  constructor(id: number, cluster: Cluster, holders: readonly number[]) {
    this.id = id;
    this.#cluster = cluster;
    this.#holders = holders;
    this.#random = fork(cluster.seed, `token office ${id}`);
    this.#standing = new Standing(cluster, id, this.#random);
    this.#calls = new BareCalls(cluster, this.#standing, this.#random);
    this.#next();
  }

  get underWay(): number {
    return this.#standing.underWay;
  }

  stop(): void {
    this.#isStopped = true;
  }

  burst(): void {}

  /**
   * First gives all clients their tokens for the final writes, once no repeated request can revoke
   * one.
   */
  lastWord(done: (isApplied: boolean) => void): void {
    if (this.underWay > 0) {
      this.#cluster.scheduler.after(LOOK_AGAIN_MS, () => this.lastWord(done));
      return;
    }
    this.#write([...this.#allTokens(), SESSIONS_SETTING], (result) =>
      done(result?.kind === "transaction"),
    );
  }

  #next(): void {
    this.#cluster.scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      if (!this.#isOpen) this.#open();
      else this.#decide();
      this.#next();
    });
  }

  /** From then on, all writes need a token. */
  #open(): void {
    const setting = { name: "setting/tokens", value: "on", ttlMs: 0 };
    this.#write([...this.#allTokens(), setting], (result) => {
      this.#isOpen ||= result?.kind === "transaction";
    });
  }

  #decide(): void {
    if (chance(this.#random, LIMITS)) {
      this.#limit();
      return;
    }
    if (chance(this.#random, SESSIONS)) {
      this.#limitSessions();
      return;
    }
    const holder = pickAny(this.#random, this.#holders);
    if (holder === undefined) return;
    const isRevoked = chance(this.#random, REVOKES);
    this.#write(
      [isRevoked ? { ...tokenOf(holder), value: undefined } : tokenOf(holder)],
      (result) => {
        if (result === undefined) return;
        this.#cluster.tally.count(isRevoked ? "token revoked" : "token given out");
      },
    );
  }

  /**
   * Sets or removes a quota on the keys of plain writes. These writes fill it, and deletes free it.
   */
  #limit(): void {
    const value = `${this.#random.below(4) * 600} ${this.#random.below(4)}`;
    const quota = { name: "quota/key ", value, ttlMs: 0 };
    this.#write([chance(this.#random, 0.3) ? { ...quota, value: undefined } : quota], (result) => {
      if (result !== undefined) this.#cluster.tally.count("quota changed");
    });
  }

  /** Never sets more than the initial limit, by which the cluster's memory use is checked. */
  #limitSessions(): void {
    const { sessionsMax } = this.#cluster.shape.sessionLimits;
    const value = `${Math.min(sessionsMax, 2 + this.#random.below(4))}`;
    const isSet = chance(this.#random, 0.5);
    this.#write([isSet ? { ...SESSIONS_SETTING, value } : SESSIONS_SETTING], (result) => {
      if (result !== undefined) this.#cluster.tally.count("limit on sessions changed");
    });
  }

  #allTokens(): readonly SystemChange[] {
    return [this.id, ...this.#holders].map(tokenOf);
  }

  #write(changes: readonly SystemChange[], done: (result: KvResult | undefined) => void): void {
    const write = { compares: [], changes };
    this.#calls.start(() => ({ kind: "system", write }), undefined, true, done);
  }
}

/** Each client always has the same number. The simulation does not check the token's hash. */
function tokenOf(client: number): SystemChange {
  // The name gives the client's request keys an owner, which no retry may notice.
  return { name: `token/${client}/${client}`, value: `{"name":"${client}"}`, ttlMs: 0 };
}

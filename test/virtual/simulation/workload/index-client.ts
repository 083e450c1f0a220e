/**
 * Declares, drops and queries indexes over HTTP while it writes their items. The ledger judges the
 * writes. Every other answer must be that of the specification after one entry between its request
 * and its arrival. A page must continue right behind the last item of the one before it, so a walk
 * shows each unchanged item once.
 */
import { isDeepStrictEqual } from "node:util";
import { errorBodySchema, type IndexInfo } from "../../../../clients/contract.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import { nameOf } from "../../../../server/kv/index.ts";
import { LEVEL_14 } from "../../../../server/kv/testing/levels.ts";
import { promised, require } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick } from "../environment/chance.ts";
import type { HttpFront } from "../node/http-front.ts";
import {
  compareRows,
  compareValues,
  isDue,
  type PlainIndex,
  type Row,
} from "../specification/indexes.ts";
import { BareCalls } from "./bare-calls.ts";
import type { Client } from "./client.ts";
import {
  CROWD_TTL_MS,
  DEFINITIONS,
  INDEX_NAMES,
  type IndexName,
  IndexWishes,
  type Query,
} from "./index-wishes.ts";
import { type Intent, jsonOf } from "./operation.ts";
import { Standing } from "./standing.ts";

const THINK_MS = 25;
const UNDER_WAY_MAX = 4;
/** Calls begin this long before the deadline of a crowd, and follow at this interval. */
const EARLY_MS = 20;
const CALL_MS = 10;
const CALLS = 5;

/** The fields of all answers together. */
interface Body extends Partial<IndexInfo> {
  readonly revision?: number;
  readonly items?: readonly { readonly key: string; readonly revision: number }[];
  readonly cursor?: string;
  readonly count?: number;
  readonly error?: { readonly code: string };
}

/** An index after an entry that an answer may come from. */
interface Moment {
  readonly index: PlainIndex | undefined;
  readonly revision: number;
  /** The answer may show no item that was due by this time. */
  readonly time: number;
}

const CODES = {
  absent: "NO_SUCH_INDEX",
  building: "INDEX_BUILDING",
  failed: "INDEX_FAILED",
} as const;

export class IndexClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #front: HttpFront;
  readonly #random: SeededRandom;
  readonly #standing: Standing;
  readonly #calls: BareCalls;
  readonly #wishes: IndexWishes;
  #crowdsLeft = 1;
  #isStopped = false;

  constructor(id: number, cluster: Cluster, front: HttpFront, database: number) {
    this.id = id;
    this.#cluster = cluster;
    this.#front = front;
    this.#random = fork(cluster.seed, `index client ${id}`);
    this.#standing = new Standing(cluster, id, this.#random);
    this.#calls = new BareCalls(cluster, this.#standing, this.#random);
    const { specification } = cluster.ledger;
    this.#wishes = new IndexWishes(database, this.#random, (key) => {
      const record = specification.recordAt(key, specification.revision);
      return record?.type === "json" ? record.value.toString() : undefined;
    });
    cluster.tally.count("indexes: seeds");
    this.#next();
  }

  get underWay(): number {
    return this.#standing.underWay;
  }

  stop(): void {
    this.#isStopped = true;
  }

  burst(): void {}

  lastWord(done: (isApplied: boolean) => void): void {
    this.#write(this.#wishes.removalOf(["item a"]), done);
  }

  #next(): void {
    const { scheduler, ledger } = this.#cluster;
    scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      if (this.underWay < UNDER_WAY_MAX && ledger.featureLevel >= LEVEL_14) this.#act();
      this.#next();
    });
  }

  #act(): void {
    const dice = this.#random.below(100);
    const name = pick(this.#random, INDEX_NAMES);
    const { ledger } = this.#cluster;
    const active = ledger.indexedAt(ledger.seen).indexes.filter(({ state }) => state !== "failed");
    const isDeclared = active.some((one) => one.name === name);
    if (dice < 2) this.#drop(name);
    else if (dice < (isDeclared ? 5 : 30)) this.#declare(name);
    else if (dice < 30) this.#query(name, this.#wishes.query(name));
    else if (dice < 32 && active.length >= 3 && this.#crowdsLeft > 0) this.#crowd();
    else this.#write(this.#wishes.write());
  }

  #write(intent: Intent, done: (isApplied: boolean) => void = () => {}): void {
    this.#calls.start(
      () => intent,
      undefined,
      false,
      (result) => done(result !== undefined),
    );
  }

  /** Writes, queries and builds while some items are due but not yet removed. */
  #crowd(): void {
    this.#crowdsLeft -= 1;
    const call = (): void => {
      if (this.#isStopped) return;
      const name = pick(this.#random, INDEX_NAMES);
      if (chance(this.#random, 0.3)) this.#declare(name);
      // After the answer, the query must know all that was due by the write's entry.
      this.#write(this.#wishes.heir(), () => {
        if (!this.#isStopped) this.#query(name, { equal: [], count: chance(this.#random, 0.3) });
      });
    };
    this.#write(this.#wishes.crowd(), () => {
      for (let at = 0; at < CALLS; at += 1)
        this.#cluster.scheduler.after(CROWD_TTL_MS - EARLY_MS + at * CALL_MS, call);
    });
  }

  #drop(name: IndexName): void {
    this.#ask("DELETE", name, undefined, ({ index, revision }, body) => {
      if (body.error !== undefined) return index === undefined && body.error.code === CODES.absent;
      // The same entry may declare the index again.
      const dropped = body.revision ?? Infinity;
      return revision >= dropped && (index?.revision ?? Infinity) > dropped;
    });
  }

  /** After a failure, the client deletes the keys that it is told, as an operator would. */
  #declare(name: IndexName): void {
    const isRight = ({ index, revision }: Moment, body: Body): boolean => {
      if (index === undefined) return body.error?.code === CODES.absent;
      if (body.state !== index.state) return false;
      return index.state !== "ready" || body.entries === this.#rowsOf(index, revision).length;
    };
    this.#ask("PUT", name, DEFINITIONS[name], isRight, ({ failure }) => {
      if (failure !== undefined)
        this.#write(this.#wishes.removalOf(failure.keys.map(({ key }) => key)));
    });
  }

  #query(
    name: IndexName,
    query: Query,
    after?: { readonly cursor: string; readonly row: Row },
  ): void {
    const { scheduler, tally } = this.#cluster;
    let page: readonly Row[] = [];
    const isRight = ({ index, revision, time }: Moment, body: Body): boolean => {
      if (index?.state !== "ready") return body.error?.code === CODES[index?.state ?? "absent"];
      if (body.revision !== revision) return false;
      const rows = selected(this.#rowsOf(index, revision), query, after?.row);
      page = rows.slice(0, query.limit);
      if (page.some(({ record }) => isDue(record, time))) return false;
      if (query.count === true) return body.count === rows.length;
      const shown = body.items?.map(({ key, revision }) => [key, revision]);
      const right = page.map(({ key, record }) => [nameOf(key), record.revision]);
      return (
        isDeepStrictEqual(shown, right) && (body.cursor !== undefined) === rows.length > page.length
      );
    };
    this.#ask("POST", name, { ...query, cursor: after?.cursor }, isRight, ({ cursor, error }) => {
      const kind =
        query.count === true ? "count" : after === undefined ? "first page" : "later page";
      tally.count(`indexes: query, ${error?.code ?? kind}`);
      const row = page.at(-1);
      if (cursor === undefined || row === undefined || chance(this.#random, 0.2)) return;
      scheduler.after(exponential(this.#random, THINK_MS), () => {
        if (!this.#isStopped) this.#query(name, query, { cursor, row });
      });
    });
  }

  #rowsOf(index: PlainIndex, revision: number): readonly Row[] {
    return this.#cluster.ledger.specification.indexes.rowsOf(index, revision);
  }

  /** Sends a request to one node. `done` is only called for an answer about the index. */
  #ask(
    method: "DELETE" | "POST" | "PUT",
    name: IndexName,
    sent: object | undefined,
    isRight: (moment: Moment, body: Body) => boolean,
    done: (body: Body) => void = () => {},
  ): void {
    const { ledger, scheduler } = this.#cluster;
    const target = `/v1/indexes/${name}${method === "POST" ? "/query" : ""}?db=${this.#wishes.database}`;
    const body = sent === undefined ? null : JSON.stringify(sent);
    const request = { method, target, headers: { "content-type": "application/json" }, body };
    const floor = ledger.seen;
    const judge = (answer: Body, time: number): void => {
      const point = ledger.lastIndex;
      const said = (): string => `${method} ${target} ${body} is answered ${jsonOf(answer)}`;
      if (answer.error !== undefined && !Object.values<string>(CODES).includes(answer.error.code)) {
        const { code, retryable } = errorBodySchema.parse(answer).error;
        require(retryable || code === "OUTCOME_UNKNOWN", said);
        return;
      }
      let at = point;
      for (; at >= floor; at -= 1) {
        const { indexes, revision } = ledger.indexedAt(at);
        if (isRight({ index: indexes.find((one) => one.name === name), revision, time }, answer))
          break;
      }
      promised("not-linearizable", at >= floor, () => `${said()}: wrong from ${floor} to ${point}`);
      if (!this.#isStopped) done(answer);
    };
    this.#standing.underWay += 1;
    let isOver = false;
    const end = (): void => {
      isOver = true;
      this.#standing.underWay -= 1;
    };
    this.#cluster.call(this.#standing.chooseNode(1), end, (process, settle) => {
      const { replica } = process;
      const { role, term } = replica.raft;
      const arrivedAt = replica.clusterTime;
      const hear = (answer: Body): void => {
        if (isOver) return;
        settle();
        end();
        // Only a leader's own clock is never ahead of the stamps that follow.
        const hasLed = role === "leader" && replica.raft.term === term;
        judge(answer, hasLed ? arrivedAt : ledger.indexedAt(floor).time);
      };
      this.#front.serve(process, request, (response) => {
        response
          .text()
          .then(JSON.parse)
          .then(hear)
          .catch((error) => scheduler.fail(error));
      });
    });
  }
}

function selected(rows: readonly Row[], query: Query, after: Row | undefined): readonly Row[] {
  const { equal, start, end, reverse = false } = query;
  const direction = reverse ? -1 : 1;
  const chosen = rows.filter((row) => {
    const next = row.values[equal.length] ?? null;
    return (
      equal.every((value, at) => value === row.values[at]) &&
      (start === undefined || (typeof next === typeof start && compareValues(next, start) >= 0)) &&
      (end === undefined || (typeof next === typeof end && compareValues(next, end) < 0)) &&
      (after === undefined || direction * compareRows(row, after) > 0)
    );
  });
  return reverse ? chosen.reverse() : chosen;
}

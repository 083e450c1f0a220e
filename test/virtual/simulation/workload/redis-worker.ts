/**
 * A Redis client that adds jobs to a stream, and works them off as a consumer of its group. It
 * waits for new ones with BLOCK, at any node, while nodes and connections fail. A lost connection
 * ends its work: it comes back as the same consumer, or as another one that claims what is left.
 *
 * It also pushes items to a list, and waits for those of others with BLPOP, also in pipelines.
 */

import type { SeededRandom } from "../../../../raft/index.ts";
import type { Entry, Wanted } from "../../../judges/queues/group-history.ts";
import { isRefusal, isUnknown, type Reply, type Words } from "../../../judges/redis/reply.ts";
import { promised } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick, pickAny } from "../environment/chance.ts";
import { textOfId } from "../specification/streams.ts";
import type { Client } from "./client.ts";
import { jsonOf } from "./operation.ts";
import { type Asked, Line } from "./redis-line.ts";
import { WORKERS } from "./stream-wishes.ts";

export const REDIS_JOBS = "redis jobs";
export const REDIS_QUEUE = "redis queue";
const THINK_MS = 60;
const LOOK_MS = 100;
const PIPELINE_MAX = 6;
const IDLE_MS = "700";
const SEQUENCE_BITS = 64n;

export class RedisWorker implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  #line: Line | undefined;
  #life = 0;
  #items = 0;
  #hasGroup = false;
  /** The ids that the consumer has got and not acknowledged. */
  readonly #held = new Set<string>();
  #isStopped = false;

  constructor(id: number, cluster: Cluster) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `redis worker ${id}`);
    this.#look();
    this.#next();
  }

  get underWay(): number {
    return this.#line?.asked.length ?? 0;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** It does one thing after the other. */
  burst(): void {}

  /** What it has added is checked at the end. */
  lastWord(done: (isApplied: boolean) => void): void {
    this.#cluster.scheduler.after(0, () => done(true));
  }

  get #consumer(): string {
    return `${this.id}/${this.#life}`;
  }

  #look(): void {
    this.#cluster.scheduler.after(LOOK_MS, () => {
      const line = this.#line;
      if (line !== undefined && !line.isServed(this.#isStopped)) this.#hangUp(line);
      this.#look();
    });
  }

  /** Commands without a reply may have been executed, or may be later. */
  #hangUp(line: Line): void {
    if (this.#line !== line) return;
    this.#line = undefined;
    this.#held.clear();
    if (chance(this.#random, 0.5)) this.#life += 1;
    line.close();
  }

  #next(): void {
    const { scheduler, ledger, endpoints } = this.#cluster;
    scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      if (ledger.isServed) {
        const process = pickAny(this.#random, endpoints)?.process;
        if (this.#line === undefined && process !== undefined) {
          const line = new Line(this.#cluster, this.#random, process, () => this.#hangUp(line));
          this.#line = line;
        }
        if (this.underWay === 0) this.#work();
      }
      this.#next();
    });
  }

  #work(): void {
    const random = this.#random;
    if (chance(random, 0.3)) {
      const length = chance(random, 0.5) ? 1 : 1 + random.below(PIPELINE_MAX);
      const draw = (): Asked => (chance(random, 0.5) ? this.#push() : this.#pop());
      this.#line?.send(Array.from({ length }, draw));
      return;
    }
    if (!this.#hasGroup) {
      this.#ask(["XGROUP", "CREATE", REDIS_JOBS, WORKERS, "0", "MKSTREAM"], (reply) => {
        this.#hasGroup = reply === "+OK" || String(reply).startsWith("-BUSYGROUP");
      });
      return;
    }
    const group = ["XREADGROUP", "GROUP", WORKERS, this.#consumer];
    const count = ["COUNT", `${1 + random.below(4)}`];
    const dice = random.next();
    if (dice < 0.35) this.#add();
    else if (dice < 0.6 && this.#held.size > 0) this.#acknowledge();
    else if (dice < 0.9) {
      const block = ["BLOCK", `${pick(random, [1, 100, 700])}`];
      this.#get("new", [...group, ...count, ...block, "STREAMS", REDIS_JOBS, ">"], entriesRead);
    } else if (dice < 0.95) {
      this.#get("own", [...group, "STREAMS", REDIS_JOBS, "0"], entriesRead);
    } else {
      const words = ["XAUTOCLAIM", REDIS_JOBS, WORKERS, this.#consumer, IDLE_MS, "0", ...count];
      this.#get("others", words, ([, entries]) => entries);
    }
  }

  #ask(words: Words, heard: (reply: Reply) => void): void {
    this.#line?.send([this.#asked(words, heard)]);
  }

  /** `heard` gets every reply that says what has happened. */
  #asked(words: Words, heard: (reply: Reply) => void): Asked {
    const line = this.#line;
    const judge = (reply: Reply): void => {
      if (!isUnknown(reply)) heard(reply);
      else if (line !== undefined) this.#hangUp(line);
    };
    return { words, judge };
  }

  #add(): void {
    const { groups, tally } = this.#cluster;
    this.#items += 1;
    const item = `${this.id}.${this.#items}`;
    const addition = groups.add(REDIS_JOBS, item);
    this.#ask(["XADD", REDIS_JOBS, "*", "job", item], (reply) => {
      if (isRefused(reply)) return;
      groups.added(addition, idIn(reply));
      tally.count("redis: job added");
    });
  }

  #push(): Asked {
    const { queues } = this.#cluster;
    this.#items += 1;
    const item = `${this.id}.${this.#items}`;
    queues.push(REDIS_QUEUE, item);
    return this.#asked(["RPUSH", REDIS_QUEUE, item], (reply) =>
      queues.pushed(item, isRefused(reply)),
    );
  }

  #pop(): Asked {
    const { queues, tally } = this.#cluster;
    const pop = queues.pop(REDIS_QUEUE);
    const seconds = pick(this.#random, ["0.01", "0.2", "0.7"]);
    return this.#asked(["BLPOP", REDIS_QUEUE, seconds], (reply) => {
      const item = Array.isArray(reply) ? `${reply[1]}`.slice(1) : undefined;
      const isClear = item !== undefined || reply === null || isRefused(reply);
      promised("not-linearizable", isClear, () => `BLPOP: ${jsonOf(reply)}`);
      queues.answered(pop, item);
      if (item !== undefined) tally.count("redis: item popped");
    });
  }

  #get(wanted: Wanted, words: Words, listIn: (reply: readonly Reply[]) => Reply | undefined): void {
    const { groups, tally } = this.#cluster;
    const asked = groups.ask(REDIS_JOBS, this.#consumer, wanted);
    this.#ask(words, (reply) => {
      const entries = Array.isArray(reply) ? entriesIn(listIn(reply)) : [];
      const isClear = reply === null || Array.isArray(reply) || isRefused(reply);
      promised("not-linearizable", isClear, () => `${words.join(" ")}: ${jsonOf(reply)}`);
      groups.got(asked, entries);
      for (const { id } of entries) this.#held.add(id);
      tally.count(`redis: jobs got, ${wanted}`, entries.length);
    });
  }

  #acknowledge(): void {
    const { groups } = this.#cluster;
    const ids = [...this.#held].slice(0, 1 + this.#random.below(4));
    for (const id of ids) this.#held.delete(id);
    const acknowledgement = groups.acknowledge(REDIS_JOBS, ids);
    this.#ask(["XACK", REDIS_JOBS, WORKERS, ...ids.map(wordOf)], (reply) => {
      if (!isRefused(reply)) groups.acknowledged(acknowledgement);
    });
  }
}

/** A node that is behind does not know yet that the cluster has streams. */
function isRefused(reply: Reply): boolean {
  return isRefusal(reply) || String(reply).startsWith("-ERR unknown command");
}

/** XREADGROUP answers with each stream and its entries. */
function entriesRead([stream]: readonly Reply[]): Reply | undefined {
  return Array.isArray(stream) ? stream[1] : undefined;
}

function entriesIn(list: Reply | undefined): readonly Entry[] {
  if (!Array.isArray(list)) return [];
  return list.map((entry: Reply) => {
    const [id, fields] = Array.isArray(entry) ? entry : [];
    const item = Array.isArray(fields) ? fields[1] : undefined;
    return { id: idIn(id), item: `${item}`.slice(1) };
  });
}

function idIn(reply: Reply | undefined): string {
  const [, ms, sequence] = /^\$(\d+)-(\d+)$/u.exec(`${reply}`) ?? [];
  promised("not-linearizable", ms !== undefined, () => `${jsonOf(reply)} is no id`);
  return textOfId((BigInt(ms ?? 0) << SEQUENCE_BITS) + BigInt(sequence ?? 0));
}

function wordOf(id: string): string {
  const bytes = Buffer.from(id, "latin1");
  return `${bytes.readBigUInt64BE(0)}-${bytes.readBigUInt64BE(8)}`;
}

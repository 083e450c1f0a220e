/**
 * A Redis client whose hashes have fields that expire. It sends their commands in pipelines, in
 * transactions and in scripts, and own-hashes.ts judges the replies. After an unknown outcome it
 * takes new keys, and leaves the old ones to expire.
 */
import { createHash } from "node:crypto";
import type { SeededRandom } from "../../../../raft/index.ts";
import { isRefusal, isUnknown, type Reply, type Words } from "../../../judges/redis/reply.ts";
import { noteReadStart } from "../checks/read-start.ts";
import { promised } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick, pickAny } from "../environment/chance.ts";
import type { Process } from "../node/node-parts.ts";
import type { Client } from "./client.ts";
import { type Exchange, OwnHashes } from "./own-hashes.ts";
import { Line } from "./redis-line.ts";
import { callOf, replyIn } from "./script-call.ts";

/** A busy client often runs a script between a deadline and the entry that removes its field. */
const THINK_MS = [20, 120] as const;
/** The interval at which the client checks its connection. */
const LOOK_MS = 100;
/** So many commands stay within the tiny budget of large-client.ts. */
const COMMANDS_MAX = 4;
/**
 * A leader removes a field within milliseconds, so random reads rarely meet a due one. Now and then
 * the client reads a hash in quick succession around a deadline.
 */
const POLL = { chance: 0.08, ttlMs: 12, thinkMs: 1, reads: 16 } as const;

/** The leader may postpone the writes whose replies are ignored. */
const SCRIPT = `
local replies = {}
for _, call in ipairs(cjson.decode(ARGV[1])) do
  if call.isIgnored then redis.call(unpack(call.words))
  else replies[#replies + 1] = redis.pcall(unpack(call.words)) end
end
return replies`;
const SHA = createHash("sha1").update(SCRIPT).digest("hex");

/** The commands of own-hashes.ts that a node answers from its own state. */
const READS = /^(?:HP?TTL|HP?EXPIRETIME|HGETALL|HLEN|EXISTS)$/u;

interface Judge {
  readonly onArrival: (process: Process) => void;
  readonly judgeAll: (exchanges: readonly Exchange[]) => void;
}

export class FieldClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #thinkMs: number;
  #line: Line | undefined;
  #own: OwnHashes;
  #generation = 0;
  #pollsLeft = 0;
  #isInScript = false;
  #isStopped = false;

  constructor(id: number, cluster: Cluster) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `field client ${id}`);
    this.#thinkMs = pick(this.#random, THINK_MS);
    this.#own = this.#newHashes();
    this.#look();
    this.#next();
  }

  get underWay(): number {
    return (this.#line?.asked.length ?? 0) + Number(this.#isInScript);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Each request waits for the one before it, so that their order is known. */
  burst(): void {}

  lastWord(done: (isApplied: boolean) => void): void {
    if (this.underWay > 0) this.#cluster.scheduler.after(LOOK_MS, () => done(false));
    else {
      const reads = this.#own.keys.map((key) => ["HGETALL", key]);
      this.#runScript(reads, 0, (isAnswered) =>
        this.#cluster.scheduler.after(LOOK_MS, () => done(isAnswered)),
      );
    }
  }

  #next(): void {
    const thinkMs = this.#pollsLeft > 0 && this.#line !== undefined ? POLL.thinkMs : this.#thinkMs;
    this.#cluster.scheduler.after(exponential(this.#random, thinkMs), () => {
      if (this.#isStopped) return;
      if (this.underWay === 0 && this.#cluster.ledger.isServed) this.#act();
      this.#next();
    });
  }

  #act(): void {
    const [key] = this.#own.keys;
    if (this.#pollsLeft > 0) {
      this.#pollsLeft -= 1;
      this.#sendPipeline([["HGETALL", key]]);
    } else if (chance(this.#random, POLL.chance)) {
      this.#pollsLeft = POLL.reads;
      this.#sendTransaction([
        ["HSET", key, "b", "0"],
        ["HSETEX", key, "PX", `${POLL.ttlMs}`, "FIELDS", "1", "a", "0"],
      ]);
    } else this.#sendAny();
  }

  #sendAny(): void {
    const random = this.#random;
    const length = 1 + random.below(COMMANDS_MAX);
    const commands = Array.from({ length }, () => this.#own.draw(random));
    const dice = random.next();
    if (dice < 0.4) this.#runScript(commands, 0.4, () => {});
    else if (dice < 0.7) this.#sendTransaction(commands);
    else this.#sendPipeline(commands);
  }

  #newHashes(): OwnHashes {
    this.#generation += 1;
    return new OwnHashes(`fields ${this.id}/${this.#generation}/`);
  }

  /** Must be called before the request is sent. */
  #newJudge(way: string): Judge {
    const { ledger, tally } = this.#cluster;
    const seenTime = ledger.seenFieldTime;
    let readStart = (): number => 0;
    const onArrival = (process: Process): void => {
      readStart = noteReadStart(ledger, process);
    };
    const judgeAll: Judge["judgeAll"] = (exchanges) => {
      const isRead = exchanges.every(([[name = ""]]) => READS.test(name));
      const from = Math.max(seenTime, isRead ? readStart() : 0);
      const fault = this.#own.faultOf(exchanges, { from, to: Math.max(from, ledger.time) });
      promised("not-linearizable", fault === undefined, () => `in ${way}, ${fault}`);
      tally.count(`fields: commands in ${way}`, exchanges.length);
    };
    return { onArrival, judgeAll };
  }

  // ---- Connections -----------------------------------------------------------------------------

  #look(): void {
    this.#cluster.scheduler.after(LOOK_MS, () => {
      const line = this.#line;
      if (line !== undefined && !line.isServed(this.#isStopped)) this.#hangUp(line);
      this.#look();
    });
  }

  #hangUp(line: Line, isInDoubt = line.asked.length > 0): void {
    if (this.#line !== line) return;
    this.#line = undefined;
    if (isInDoubt) this.#own = this.#newHashes();
    line.close();
  }

  #connect(): Line | undefined {
    if (this.#line !== undefined) return this.#line;
    const process = pickAny(this.#random, this.#cluster.endpoints)?.process;
    if (process === undefined) return undefined;
    const line = new Line(this.#cluster, this.#random, process, () => this.#hangUp(line));
    this.#line = line;
    return line;
  }

  #sendPipeline(commands: readonly Words[]): void {
    const line = this.#connect();
    const { judgeAll, onArrival } = this.#newJudge("a pipeline");
    const judge = (words: Words, reply: Reply): void => {
      if (isUnknown(reply) && line !== undefined) this.#hangUp(line, true);
      else if (!isRefusal(reply)) judgeAll([[words, reply]]);
    };
    line?.send(
      commands.map((words) => ({ words, judge: (reply) => judge(words, reply) })),
      onArrival,
    );
  }

  #sendTransaction(commands: readonly Words[]): void {
    const line = this.#connect();
    if (line === undefined) return;
    const { judgeAll, onArrival } = this.#newJudge("MULTI");
    // A node that is behind does not know yet that the cluster has level 12.
    const queued = (reply: Reply): void => {
      if (isRefusal(reply)) this.#hangUp(line, true);
    };
    const judge = (reply: Reply): void => {
      if (isUnknown(reply)) this.#hangUp(line, true);
      else if (!isRefusal(reply)) judgeAll(commands.map((words, at) => [words, itemOf(reply, at)]));
    };
    const queuing = [["MULTI"], ...commands].map((words) => ({ words, judge: queued }));
    line.send([...queuing, { words: ["EXEC"], judge }], onArrival);
  }

  // ---- Scripts ---------------------------------------------------------------------------------

  #runScript(
    commands: readonly Words[],
    ignoredChance: number,
    done: (isAnswered: boolean) => void,
  ): void {
    const node = pickAny(this.#random, this.#cluster.endpoints);
    if (node === undefined) throw new Error("a cluster has a node");
    // The error of a RENAME would end the script.
    const calls = commands.map((words) => {
      return { words, isIgnored: words[0] !== "RENAME" && chance(this.#random, ignoredChance) };
    });
    const heard = calls.filter(({ isIgnored }) => !isIgnored);
    const { judgeAll } = this.#newJudge("a script");
    const words = ["evalsha", SHA, "2", ...this.#own.keys, JSON.stringify(calls)];
    this.#isInScript = true;
    this.#cluster.submit(node, callOf(SCRIPT, words), true, (outcome) => {
      this.#isInScript = false;
      const reply = replyIn(outcome);
      if (outcome.kind === "unknown") this.#own = this.#newHashes();
      if (reply !== undefined) {
        const replyTo = (call: (typeof calls)[number]): Reply | undefined =>
          call.isIgnored ? undefined : itemOf(reply, heard.indexOf(call));
        judgeAll(calls.map((call) => [call.words, replyTo(call)]));
      }
      done(reply !== undefined);
    });
  }
}

/** A reply without that item is returned whole, so that it is judged and shown. */
function itemOf(reply: Reply, at: number): Reply {
  const item = typeof reply === "string" ? undefined : reply?.[at];
  return item === undefined ? reply : item;
}

/**
 * A client that runs scripts on keys of its own, and ignores most of their replies, so that the
 * leader postpones and merges their writes. Under the tiny budget of large-client.ts, the larger
 * scripts are long ones.
 *
 * Scripts are numbered, and each does nothing unless the one before it was the last. So the client
 * can repeat a script whose outcome is unknown, and always knows what its keys must have.
 */

import { createHash } from "node:crypto";
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Reply } from "../../../judges/redis/reply.ts";
import { promised, require } from "../checks/violation.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick, pickAny } from "../environment/chance.ts";
import type { Client } from "./client.ts";
import { jsonOf } from "./operation.ts";
import { callOf, replyIn } from "./script-call.ts";
import { READ_ALL, type ScriptCommand, ScriptKeys } from "./script-keys.ts";

const THINK_MS = 250;
const RETRY_MS = 20;
/** The largest stays within the tiny budget. */
const COUNTS = [3, 10, 25, 40] as const;
/** Other clients write this key, so that the conditions of some effects fail. */
const CONTENDED_KEY = "key 0";
const FAILURE = "-ERR as planned";

/** Returns the number of the last script if it is not the expected one, and otherwise replies. */
const SCRIPT = `
local last = tonumber(redis.call('get', KEYS[1] .. 'last') or 0)
if last + 1 ~= tonumber(ARGV[1]) then return last end
redis.call('set', KEYS[1] .. 'last', ARGV[1])
redis.call('exists', KEYS[2])
local replies = {}
for _, call in ipairs(cjson.decode(ARGV[2])) do
  local words = call.command
  words[2] = KEYS[1] .. words[2]
  if call.isIgnored then redis.call(unpack(words))
  else replies[#replies + 1] = redis.call(unpack(words)) end
end
if ARGV[3] == 'true' then return redis.error_reply('${FAILURE.slice(1)}') end
return replies`;
const SHA = createHash("sha1").update(SCRIPT).digest("hex");

interface Script {
  readonly calls: readonly { readonly command: ScriptCommand; readonly isIgnored: boolean }[];
  /** Whether it ends with an error, which does not undo its writes. */
  readonly fails: boolean;
}

const LAST_SCRIPT: Script = {
  calls: READ_ALL.map((command) => ({ command, isIgnored: false })),
  fails: false,
};

export class ScriptClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #keys = new ScriptKeys();
  /** The number of scripts that are known to have run. */
  #done = 0;
  #script: Script | undefined;
  /** Whether a try of the current script has had an unknown outcome. */
  #mayHaveRun = false;
  #isStopped = false;

  constructor(id: number, cluster: Cluster) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `script client ${id}`);
    this.#next();
  }

  get underWay(): number {
    return this.#script === undefined ? 0 : 1;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Each script depends on the one before it. */
  burst(): void {}

  lastWord(done: (isApplied: boolean) => void): void {
    if (!this.#cluster.ledger.isServed) done(true);
    else if (this.#script === undefined) this.#send(LAST_SCRIPT, () => done(true));
    else this.#cluster.scheduler.after(RETRY_MS, () => done(false));
  }

  #next(): void {
    this.#cluster.scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      if (!this.#cluster.ledger.isServed) this.#next();
      else this.#send(this.#draw(), () => this.#next());
    });
  }

  #draw(): Script {
    const random = this.#random;
    const commands = this.#keys.draw(random, pick(random, COUNTS));
    const calls = commands.map((command) => ({ command, isIgnored: chance(random, 0.9) }));
    return {
      calls: chance(random, 0.3) ? [...LAST_SCRIPT.calls, ...calls] : calls,
      fails: chance(random, 0.1),
    };
  }

  /** Repeats the script until it has run. */
  #send(script: Script, done: () => void): void {
    const { endpoints, scheduler, trace } = this.#cluster;
    const node = pickAny(this.#random, endpoints);
    require(node !== undefined, () => "a cluster has a node");
    this.#script = script;
    trace.line(`script client ${this.id} sends script ${this.#done + 1} to ${node.id}`);
    this.#cluster.submit(node, this.#callOf(script), true, (outcome) => {
      if (trace.keepsLines) trace.line(`script client ${this.id} is told: ${jsonOf(outcome)}`);
      const reply = replyIn(outcome);
      if (reply === undefined) {
        this.#mayHaveRun ||= outcome.kind === "unknown";
        scheduler.after(RETRY_MS + exponential(this.#random, RETRY_MS), () =>
          this.#send(script, done),
        );
        return;
      }
      this.#judge(script, reply);
      this.#script = undefined;
      this.#mayHaveRun = false;
      done();
    });
  }

  #callOf({ calls, fails }: Script): Uint8Array {
    const keys = [`script ${this.id}/`, CONTENDED_KEY];
    const values = [`${this.#done + 1}`, JSON.stringify(calls), `${fails}`];
    return callOf(SCRIPT, ["evalsha", SHA, `${keys.length}`, ...keys, ...values]);
  }

  #judge({ calls, fails }: Script, reply: Reply): void {
    this.#done += 1;
    const name = `script ${this.#done} of client ${this.id}`;
    const replies = calls
      .map(({ command }) => this.#keys.execute(command))
      .filter((_, at) => calls[at]?.isIgnored === false);
    if (typeof reply === "string" && reply.startsWith(":")) {
      this.#cluster.tally.count("script had run before");
      promised("lost-write", reply === `:${this.#done}`, () => `${name} follows script ${reply}`);
      promised("duplicate-execution", this.#mayHaveRun, () => `${name} runs a second time`);
      return;
    }
    this.#cluster.tally.count("script answered");
    const expected = fails ? FAILURE : replies;
    promised(
      "not-linearizable",
      jsonOf(reply) === jsonOf(expected),
      () => `${name} is answered ${jsonOf(reply)}, right is ${jsonOf(expected)}`,
    );
  }
}

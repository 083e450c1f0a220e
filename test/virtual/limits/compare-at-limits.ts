/**
 * Sends random commands to a cluster whose limits, or whose budget, are a few elements and bytes,
 * through its leader and its followers, while quotas come and go and leaders are lost. The rule:
 * the reply and the data equal those of a server without limits, or the command was refused for a
 * limit and the data is unchanged.
 *
 * The other server only gets the commands that were not refused, so equal data proves both cases.
 */

import assert from "node:assert/strict";
import { SeededRandom } from "../../../raft/index.ts";
import { pick } from "../../../raft/testing/dice.ts";
import { EVERYBODY } from "../../../server/api/access/keyring.ts";
import { Channels } from "../../../server/api/resp/channels/channels.ts";
import { Outbox } from "../../../server/api/resp/channels/outbox.ts";
import { CommandTable } from "../../../server/api/resp/command-table.ts";
import { RESP_LIMITS, type RespLimits } from "../../../server/api/resp/limits.ts";
import { Dispatcher } from "../../../server/api/resp/scripts/dispatch.ts";
import { type CommandLimits, KvStateMachine } from "../../../server/kv/index.ts";
import { captureChunks, restoreFrom } from "../../../server/kv/testing/entries.ts";
import { isUnknown } from "../../judges/redis/reply.ts";
import { type Difference, isSameReply } from "../../real/support/redis/compare.ts";
import { FAMILIES } from "../../real/support/redis/random-collections.ts";
import type { Words } from "../../real/support/redis/random-commands.ts";
import { firstReply, type Parsed } from "../../real/support/redis/reply.ts";
import type { GuardedNode } from "../divergence/guarded-cluster.ts";
import { ALL_KEYS, commandsOf, RandomClient, type Unit } from "./random-units.ts";
import { RedisCluster } from "./redis-cluster.ts";

/** A server without limits. */
export interface Reference {
  askAll(commands: readonly Words[]): Promise<readonly Parsed[]>;
}

export interface Compared {
  /** The commands, also those within transactions and scripts. */
  readonly commands: number;
  /** How many of them were refused for a limit, alone or with their transaction or script. */
  readonly refused: number;
  /** The first difference, with the pipelines that led to it. The comparison ends there. */
  readonly difference?: Difference & { readonly after: readonly (readonly Words[])[] };
}

const REFUSAL =
  /-(?:OOM |EXECABORT .* more than|ERR [^,]*(?:too (?:much|many|large|long)|exceeds max)|ERR .*raise the limit)/u;

interface Limits {
  readonly command: Partial<CommandLimits>;
  readonly resp: Partial<RespLimits>;
}

function drawLimits(random: SeededRandom): Limits {
  return {
    command: {
      keysMax: pick(random, [2, 3, 20]),
      elementsMax: pick(random, [5, 10, 15]),
      fewElements: pick(random, [2, 100]),
      comparedMax: pick(random, [12, 250, 2_000, 2_000]),
      writtenBytesMax: pick(random, [400, 4_000]),
      answerBytesMax: pick(random, [200, 600, 2_000, 4_000]),
      valueBytesMax: pick(random, [50, 400, 400]),
    },
    resp: {
      pageBytes: pick(random, [1, 400, 4_000]),
      sliceStepsMax: pick(random, [1, 3, 100]),
    },
  };
}

export async function compareAtLimits(
  reference: Reference,
  seed: number,
  count: number,
): Promise<Compared> {
  const random = new SeededRandom(seed);
  const family = [...FAMILIES, undefined][seed % (FAMILIES.length + 1)];
  const limits = drawLimits(random);
  const cluster = new RedisCluster(seed, undefined, limits.command, limits.resp);
  cluster.setBudget({
    elementsMax: pick(random, [3, 6, 15]),
    bytesMax: pick(random, [60, 4_000]),
  });
  const clients = [false, true].map((isSecond) => new RandomClient(random, family, isSecond));
  await reference.askAll([["FLUSHALL"]]);
  let commands = 0;
  let refused = 0;
  while (commands < count) {
    const active = clients.slice(0, pick(random, [1, 2]));
    const pipelines = active.map((client) =>
      Array.from({ length: pick(random, [1, 2, 4, 8]) }, () => client.unit(active.length === 1)),
    );
    const [first] = pipelines.flat();
    // A single command may be done in parts, between which a leader can fail.
    const losesLeader = first !== undefined && first.kind !== "command" && random.below(20) === 0;
    const answered = play(cluster, random, losesLeader ? [[first]] : pipelines, losesLeader);
    const done = answered.filter(({ reply }) => !REFUSAL.test(String(reply)));
    commands += countOf(answered);
    refused += countOf(answered) - countOf(done);
    const difference = losesLeader
      ? await differenceAfterLoss(reference, cluster, done)
      : await differenceAfter(reference, cluster, done);
    if (difference === undefined) continue;
    const after = answered.map(({ unit, reply }) => [[unit.kind], ...unit.commands, [`${reply}`]]);
    return { commands, refused, difference: { ...difference, after } };
  }
  assert.deepEqual(
    cluster.nodes.flatMap(({ divergences }) => divergences),
    [],
    `seed ${seed}`,
  );
  return { commands, refused };
}

interface Answered {
  readonly unit: Unit;
  readonly reply: Parsed;
}

function countOf(answered: readonly Answered[]): number {
  return answered.reduce((sum, { unit }) => sum + unit.commands.length, 0);
}

function play(
  cluster: RedisCluster,
  random: SeededRandom,
  pipelines: readonly (readonly Unit[])[],
  losesLeader: boolean,
): readonly Answered[] {
  if (random.below(15) === 0) {
    const quotas = [{ keysMax: 1 }, { keysMax: 4 }, { bytesMax: 2_500 }, { bytesMax: 12_000 }];
    const quota = random.below(3) > 0 ? undefined : pick(random, quotas);
    cluster.setQuota(pick(random, ["", "a"]), quota);
  }
  const sent = pipelines.map((units) => {
    const commands = units.flatMap(commandsOf);
    return { commands, replies: cluster.send(pick(random, cluster.nodes), commands) };
  });
  if (losesLeader) {
    cluster.run(random.next() * 4);
    cluster.replaceLeader();
  }
  cluster.until("all commands are answered and applied", () => {
    const isAnswered = sent.every(({ commands, replies }) => replies.length >= commands.length);
    return isAnswered && cluster.areEqual();
  });
  const replies = sent.flatMap((one) => one.replies);
  return withReplies(pipelines.flat(), replies);
}

function withReplies(units: readonly Unit[], replies: readonly Parsed[]): readonly Answered[] {
  let at = 0;
  return units.map((unit) => {
    const own = replies.slice(at, at + commandsOf(unit).length);
    at += own.length;
    // A command that is refused instead of being queued ends its transaction.
    const refusal = own.slice(0, -1).find((reply) => REFUSAL.test(String(reply)));
    const isAborted = String(own.at(-1)).startsWith("-EXECABORT ");
    return { unit, reply: (isAborted ? refusal : undefined) ?? own.at(-1) ?? "" };
  });
}

async function differenceAfter(
  reference: Reference,
  cluster: RedisCluster,
  done: readonly Answered[],
): Promise<Difference | undefined> {
  return (
    (await differenceInReplies(reference, done)) ??
    (await differenceInData(reference, cluster.leader))
  );
}

/** A unit whose outcome is unknown was done completely, or not at all. */
async function differenceAfterLoss(
  reference: Reference,
  cluster: RedisCluster,
  done: readonly Answered[],
): Promise<Difference | undefined> {
  const reply = String(done[0]?.reply);
  if (/^-(?:LOADING|CLUSTERDOWN):? /u.test(reply))
    return await differenceAfter(reference, cluster, []);
  if (!isUnknown(reply)) return await differenceAfter(reference, cluster, done);
  if ((await differenceInData(reference, cluster.leader)) === undefined) return undefined;
  await reference.askAll(done.flatMap(({ unit }) => commandsOf(unit)));
  return await differenceInData(reference, cluster.leader);
}

async function differenceInReplies(
  reference: Reference,
  done: readonly Answered[],
): Promise<Difference | undefined> {
  const units = done.map(({ unit }) => unit);
  const expected = withReplies(units, await reference.askAll(units.flatMap(commandsOf)));
  for (const [at, { unit, reply }] of done.entries()) {
    const [theirs, ours] = [expected[at]?.reply ?? "", reply].map((one) => repliesIn(unit, one));
    const difference = firstDifference(unit.commands, theirs ?? [], ours ?? []);
    if (difference !== undefined) return difference;
  }
  return undefined;
}

/** The reply to each command of a unit. The error that ends a script stands for all of them. */
function repliesIn({ kind, commands }: Unit, reply: Parsed): readonly Parsed[] {
  if (kind === "command") return [reply];
  if (typeof reply !== "string") return reply.slice(1);
  return commands.map(() => reply.replace(/ script: \w{40}, .*$/u, ""));
}

function firstDifference(
  commands: readonly Words[],
  theirs: readonly Parsed[],
  ours: readonly Parsed[],
): Difference | undefined {
  return commands
    .map((words, at) => ({ words, redis: theirs[at] ?? "", ours: ours[at] ?? "" }))
    .find((one) => !isSameReply(one.words, comparable(one.redis), comparable(one.ours)));
}

/**
 * Redis versions differ in these counts of XINFO, which follow from the data
 * (docs/redis.md#differences-from-redis).
 */
const DERIVED: ReadonlySet<unknown> = new Set(["$consumers", "$entries-read", "$lag"]);

function comparable(reply: Parsed): Parsed {
  if (typeof reply === "string") return reply;
  return reply.map((one, at) => (DERIVED.has(reply[at - 1]) ? "" : comparable(one)));
}

const TABLE = new CommandTable(() => Number.POSITIVE_INFINITY);

/** Reads everything that the keys have, from the state itself. */
async function differenceInData(
  reference: Reference,
  { machine, clocks, clock }: GuardedNode,
): Promise<Difference | undefined> {
  // The copy has the limits of production.
  const copy = new KvStateMachine();
  restoreFrom(copy, captureChunks(machine));
  const draft = copy.reader.draft(clocks.clusterTime, 0, clocks.wallTimeMs, true);
  const outbox = new Outbox(new Channels(clock));
  const dispatcher = new Dispatcher({
    table: TABLE,
    draft,
    caller: EVERYBODY,
    clocks,
    outbox,
    limits: RESP_LIMITS,
  });
  const read = (words: Words): Parsed => {
    const text = dispatcher.carryOut(words, { protocol: 2, isReadOnly: true, isScript: false });
    return firstReply(text)?.reply ?? "";
  };
  const reads = ALL_KEYS.flatMap((key) => readsOf(key, String(read(["TYPE", key]))));
  return firstDifference(reads, await reference.askAll(reads), reads.map(read));
}

function readsOf(key: string, type: string): readonly Words[] {
  const byType: Readonly<Record<string, readonly Words[]>> = {
    "+string": [["GET", key]],
    "+hash": [["HGETALL", key]],
    "+list": [["LRANGE", key, "0", "-1"]],
    "+set": [["SMEMBERS", key]],
    "+zset": [["ZRANGE", key, "0", "-1", "WITHSCORES"]],
    "+stream": [
      ["XRANGE", key, "-", "+"],
      ["XINFO", "GROUPS", key],
      ...["g", "h"].map((group) => ["XPENDING", key, group, "-", "+", "1000"]),
    ],
  };
  // The value "-1" is parsed like a missing one, so the type is always compared.
  return [["TYPE", key], ...(byType[type] ?? [])];
}

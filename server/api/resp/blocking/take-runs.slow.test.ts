/** Pops of a pipeline that share a command of the log, and what they must keep of a lone pop. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { encodeSystemWrite, KvStateMachine, QUOTAS, quotaToValue } from "../../../kv/index.ts";
import { captureChunks, restoreFrom } from "../../../kv/testing/entries.ts";
import { encode, Talker } from "../testing/talker.ts";

const LINK_LOST = { kind: "unknown", reason: "link-lost" } as const;
const NO_LEADER = { kind: "not-applied", reason: "no-leader", leader: undefined } as const;

function pipeline(lines: string): string {
  return lines
    .split("; ")
    .map((line) => encode(line.split(" ")))
    .join("");
}

/** Returns the replies without their lengths, so that a test can spell them out. */
function wordsOf(replies: string): string {
  return replies
    .split("\r\n")
    .filter((line) => !/^(?:[*$]\d+)?$/u.test(line))
    .join(" ");
}

async function ask(client: Talker, lines: string): Promise<string> {
  return wordsOf(await client.say(pipeline(lines)));
}

async function pass(client: Talker, ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 100) {
    client.clock.advance(100);
    await client.say("");
  }
}

/** Returns two clients of a node whose list `jobs` has three items. */
async function withJobs(): Promise<{ readonly taking: Talker; readonly other: Talker }> {
  const taking = new Talker();
  const other = taking.beside();
  await ask(other, "RPUSH jobs 1 2 3");
  return { taking, other };
}

/** Sends a pipeline, whose first write reaches the log only after `meanwhile`. */
async function overtaken(client: Talker, lines: string, meanwhile: () => unknown): Promise<void> {
  const { gateway } = client;
  gateway.isHolding = true;
  await ask(client, lines);
  gateway.isHolding = false;
  await meanwhile();
  gateway.release();
  await client.say("");
}

test("pops and the pushes between them are one write, and each has its own revision", async () => {
  for (const lines of [
    "BLPOP jobs 0; BRPOP jobs 0; BLMPOP 0 2 none jobs LEFT COUNT 5",
    "RPUSHX jobs 4; BLPOP jobs 0; RPUSH jobs 5; BLPOP jobs 0",
    "BLMOVE jobs active LEFT LEFT 0; BRPOPLPUSH jobs active 0; BLPOP active 0",
    "ZADD due 1 a; ZMPOP 1 due MIN; ZADD due 2 b 3 c; BZPOPMAX due 0; BZMPOP 0 1 due MIN",
    "RPUSH new a; LMPOP 1 new LEFT; LPUSH new b; LMPOP 1 new LEFT",
  ]) {
    const { taking } = await withJobs();
    const { gateway } = taking;
    const { submitted } = gateway;
    const { revision } = gateway.reader;
    assert.doesNotMatch(await ask(taking, lines), /-/u, lines);
    assert.equal(gateway.submitted - submitted, 1, lines);
    assert.equal(gateway.reader.revision - revision, lines.split("; ").length, lines);
  }
});

test("a pipeline replies as its commands do alone, whatever is written just before it", async () => {
  const random = new SeededRandom(1);
  const oneOf = (...words: readonly string[]): string => words[random.below(words.length)] ?? "";
  const key = (): string => oneOf("jobs", "jobs", "a", "b");
  const draw = (): string =>
    oneOf(
      `${oneOf("RPUSH", "LPUSH", "RPUSHX")} ${key()} ${random.below(99)} ${random.below(99)}`,
      `${oneOf("BLPOP", "BRPOP")} ${oneOf(key(), `${key()} ${key()}`)} 0.1`,
      `LMPOP ${oneOf(`1 ${key()}`, `2 ${key()} ${key()}`)} LEFT COUNT ${oneOf("1", "2")}`,
      `BLMOVE ${key()} ${key()} LEFT RIGHT 0.1`,
      oneOf(`ZADD b 1 ${random.below(3)}`, "BZPOPMIN b 0.1", "ZMPOP 1 b MAX"),
    );
  for (let round = 0; round < 300; round += 1) {
    const lines = ["RPUSH jobs 4", "BLPOP jobs 0.1", ...Array.from({ length: 6 }, draw)];
    const change = oneOf(
      "PING",
      `DEL ${key()}`,
      `RPUSH ${key()} x`,
      `SET ${key()} x`,
      "LPOP jobs 3",
    );
    const together = await withJobs();
    await overtaken(together.taking, lines.join("; "), () => ask(together.other, change));
    await pass(together.taking, 100 * lines.length);
    const apart = await withJobs();
    await ask(apart.other, change);
    for (const line of lines) {
      if ((await ask(apart.taking, line)) === "") await pass(apart.taking, 100);
    }
    const which = `${change}, and then ${lines.join("; ")}`;
    assert.equal(together.taking.sent, apart.taking.sent, which);
    const contents = "LRANGE jobs 0 -1; LRANGE a 0 -1; LRANGE b 0 -1; ZRANGE b 0 -1";
    assert.equal(await ask(together.other, contents), await ask(apart.other, contents), which);
  }
});

test("nothing takes effect behind a pop that has to wait after all", async () => {
  const { taking, other } = await withJobs();
  const lines = "BLPOP jobs 0; BLPOP jobs 0; RPUSH jobs own; RPUSH done 1";
  await overtaken(taking, lines, () => ask(other, "LPOP jobs 2"));
  assert.equal(wordsOf(taking.sent), "jobs 3");
  assert.equal(await ask(other, "EXISTS jobs done; RPUSH jobs 4"), ":0 :1");
  assert.equal(wordsOf(taking.sent), "jobs 3 jobs 4 :1 :1");
});

test("a date behind a pop that has to wait after all is not moved by the wait", async () => {
  const { taking, other } = await withJobs();
  const { clocks } = taking.gateway;
  const date = clocks.wallTimeMs + 9_000;
  const lines = `BLPOP jobs 0; BLPOP jobs 0; SET late x PXAT ${date}`;
  await overtaken(taking, lines, () => ask(other, "LPOP jobs 2"));
  clocks.clusterTime += 5_000;
  clocks.wallTimeMs += 5_000;
  await ask(other, "RPUSH jobs 4");
  assert.equal(await ask(other, "PTTL late"), ":4000");
});

test("a pipeline leaves its own pushes to clients that are already blocked", async () => {
  const lines = "RPUSH jobs 1; BLPOP jobs 0";
  const blocked = new Talker();
  const taking = blocked.beside();
  await ask(blocked, "BLPOP jobs 0");
  assert.equal(await ask(taking, lines), ":1");
  assert.equal(wordsOf(blocked.sent), "jobs 1");

  const atOtherNode = new Talker();
  atOtherNode.channels.others.waits.begin(2, [{ id: 1, of: "list", since: 0, keys: ["jobs"] }]);
  assert.equal(await ask(atOtherNode, lines), ":1");
});

test("each pop gets its element once although the leader dies with all of them", async () => {
  // Together they exceed what the log remembers of a transaction.
  const items = ["a", "b", "c"].map((letter) => letter.repeat(10_000));
  for (const isApplied of [false, true]) {
    const taking = new Talker();
    const { gateway } = taking;
    await taking.command("RPUSH", "jobs", ...items);
    const { submit } = gateway;
    gateway.submit = (write, done) => {
      gateway.submit = submit;
      if (isApplied) submit.call(gateway, write, () => done(LINK_LOST));
      else done(LINK_LOST);
    };
    const replies = await ask(taking, "BLPOP jobs 0; RPUSH jobs d; BLPOP jobs 0; BLPOP jobs 0");
    assert.equal(replies, `jobs ${items[0]} :3 jobs ${items[1]} jobs ${items[2]}`);
    assert.equal(await ask(taking, "LRANGE jobs 0 -1"), "d");
  }
});

test("all pops are unknown if no leader comes, and none is sent again", async () => {
  const { taking, other } = await withJobs();
  const { gateway } = taking;
  const { submit } = gateway;
  gateway.submit = (write, done) => {
    gateway.submit = submit;
    submit.call(gateway, write, () => {
      gateway.writeOutcome = NO_LEADER;
      done(LINK_LOST);
    });
  };
  await ask(taking, "BLPOP jobs 0; BLPOP jobs 0");
  await pass(taking, 13_000);
  assert.match(taking.sent, /^(?:-UNCERTAIN [^\r]*\r\n){2}$/u);
  assert.equal(await ask(other, "LRANGE jobs 0 -1"), "3");
});

test("a pipeline that has done nothing for lack of a leader gets LOADING", async () => {
  const { taking } = await withJobs();
  taking.gateway.writeOutcome = NO_LEADER;
  await ask(taking, "LMPOP 1 jobs LEFT; LMPOP 1 jobs LEFT");
  await pass(taking, 3_000);
  assert.match(taking.sent, /^(?:-LOADING [^\r]*\r\n){2}$/u);
});

test("the elements of a client that has gone return in their order", async () => {
  const { taking, other } = await withJobs();
  await ask(other, "PEXPIRE jobs 5000");
  const lines = "BLPOP jobs 0; LMPOP 1 jobs LEFT; BRPOP jobs 0";
  await overtaken(taking, lines, () => taking.connection.closed());
  assert.equal(await ask(other, "LRANGE jobs 0 -1; PTTL jobs"), "1 2 3 :5000");
});

test("a half-closed client is answered up to its first pop that can be given back", async () => {
  const { taking, other } = await withJobs();
  const lines = "RPUSH jobs 4; BLMOVE jobs active LEFT LEFT 0; BLPOP jobs 0; BLPOP jobs 0";
  await overtaken(taking, lines, () => taking.connection.halfClosed());
  assert.equal(wordsOf(taking.sent), ":4 1");
  assert(taking.isEnded);
  assert.equal(await ask(other, "LRANGE jobs 0 -1"), "2 3 4");
});

test("a node that stops still answers the pops that are under way", async () => {
  const { taking } = await withJobs();
  await overtaken(taking, "BLPOP jobs 0; BLPOP jobs 0", () => taking.connection.stop());
  assert.equal(wordsOf(taking.sent), "jobs 1 jobs 2");
  assert(taking.isEnded);
});

test("a full quota refuses the pushes of a pipeline, and none of its pops", async () => {
  const { taking } = await withJobs();
  const changes = [{ name: `${QUOTAS}jobs`, value: quotaToValue({ bytesMax: 1 }), ttlMs: 0 }];
  const command = encodeSystemWrite({ compares: [], changes });
  await new Promise((resolve) => taking.gateway.submit({ command, forward: true }, resolve));
  const replies = await ask(taking, "BLPOP jobs 0; RPUSH jobs 4; BLPOP jobs 0");
  assert.match(replies, /^jobs 1 -OOM .* jobs 2$/u);
});

test("pops are executed once if the log defers their run", async () => {
  const { taking, other } = await withJobs();
  const large = Array.from({ length: 20 }, () => "x".repeat(500_000));
  const lines = "LMPOP 1 jobs RIGHT COUNT 20; LMPOP 1 jobs LEFT";
  await ask(other, `RPUSH jobs ${"y ".repeat(29)}y`);
  await overtaken(taking, lines, () => other.command("RPUSH", "jobs", ...large));
  assert.ok(wordsOf(taking.sent) === `jobs ${large.join(" ")} jobs 1`);
  assert.equal(await ask(other, "LLEN jobs"), ":32");
});

test("a snapshot keeps the answer of a run that has met a large element", async () => {
  const { taking, other } = await withJobs();
  const { machine } = taking.gateway;
  const large = "x".repeat(taking.accounts.parts.valueBytesMax());
  await overtaken(taking, "BLPOP jobs 0; BLPOP jobs 0", () =>
    other.command("LPUSH", "jobs", large),
  );
  assert.ok(wordsOf(taking.sent) === `jobs ${large} jobs 1`);
  const restored = new KvStateMachine();
  restoreFrom(restored, captureChunks(machine));
  assert.deepEqual(restored.hash, machine.hash);
});

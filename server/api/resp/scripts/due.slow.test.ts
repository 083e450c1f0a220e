/** No command in a script or in a transaction that writes meets a due key or field. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeOperation, encodeTransaction, FEATURE_LEVEL_MAX } from "../../../kv/index.ts";
import { CommandTable } from "../command-table.ts";
import type { Command } from "../commands/command.ts";
import { encode, Talker } from "../testing/talker.ts";

const TABLE = new CommandTable(() => FEATURE_LEVEL_MAX);
const TTL_MS = 20;
/** More than one entry removes by itself. */
const BACKLOG = 510;
const CALL = "return redis.pcall(unpack(ARGV))";
/** The log alone executes a write whose reply is ignored. */
const IGNORING = "redis.pcall(unpack(ARGV)) return 1";
const WHOLE_DATABASE = ["dbsize", "keys", "scan", "randomkey", "flushdb", "flushall"];

/** A command gets the first arguments that it accepts. `k` is its key, and `o` another one. */
const ARGUMENTS = `
  , k, k a, k o, k 1, k a 1, k 1 a, k 0 -1, k - +, k 1 1, k o a, k FIELDS 1 a,
  k 9999999999 FIELDS 1 a, k FIELDS 1 a 1, k o LEFT LEFT, k o 1, k o LEFT LEFT 1, 1 k, o 1 k,
  1 k LEFT, 1 k MIN, 1 1 k LEFT, 1 1 k MIN, k BEFORE a b, o k 0 -1, AND o k, k 9-1 a 1,
  k MAXLEN 0, k 1-1, k 1 1 a, STREAMS k 0, k 1 1 1 m, k a 1 m, k FROMMEMBER a BYRADIUS 1 m,
  k a a, k g 1-1, o k FROMMEMBER a BYRADIUS 1 m, k IDS 1 1-1, k g IDS 1 1-1, ENCODING k,
  USAGE k, CREATE k n $, k g - + 1, k g c 0 0, k 1 1 BYLEX, k a b c, GROUP g c STREAMS k >,
  k g, k g c 0 1-1, STREAM k, k 9-1, 1 k 1`
  .split(",")
  .map((text) => text.match(/\S+/gu) ?? []);

interface Contents {
  /** What is in the state, but due. */
  readonly due: readonly string[];
  /** What is left without the due keys and fields. */
  readonly live?: readonly string[];
}

const expiring = (...writes: string[]): Contents => ({ due: [...writes, `PEXPIRE k ${TTL_MS}`] });
const VALUE = expiring("SET k 7");
const ALL_FIELDS = { due: [`HSETEX k PX ${TTL_MS} FIELDS 2 a 7 b 7`] };
const CONTENTS: Partial<Record<Command["group"], readonly Contents[]>> = {
  hash: [ALL_FIELDS, { due: [`HSETEX k PX ${TTL_MS} FIELDS 1 a 7`], live: ["HSET k b 7"] }],
  generic: [
    VALUE,
    ALL_FIELDS,
    { due: [`HSETEX k PX ${TTL_MS} FIELDS 1 a 7`], live: ["HSET k b 7"] },
  ],
  list: [expiring("RPUSH k a")],
  set: [expiring("SADD k a")],
  "sorted-set": [expiring("ZADD k 1 a")],
  stream: [expiring("XADD k 1-1 a 1", "XGROUP CREATE k g 0")],
};

const WAYS: Readonly<Record<string, (words: readonly string[]) => string>> = {
  "a script": (words) => encode(["EVAL", CALL, "0", ...words]),
  "a script that ignores the reply": (words) => encode(["EVAL", IGNORING, "0", ...words]),
  "a transaction": (words) => `MULTI\r\n${encode(words)}SET written 1\r\nEXEC\r\n`,
};

function lines(commands: readonly string[]): string {
  return commands.map((command) => `${command}\r\n`).join("");
}

/** Adds keys that are due before all others, once `pass` is called. */
async function addBacklog(client: Talker, length = BACKLOG): Promise<void> {
  const expiry = { kind: "ttl", ttlMs: 1 } as const;
  const rest = {
    value: "",
    type: "text",
    condition: { kind: "none" },
    wantPrevious: false,
  } as const;
  for (let from = 0; from < length; from += BACKLOG) {
    const whenMet = Array.from({ length: BACKLOG }, (_, at) => {
      return { kind: "put", key: `due ${from + at}`, expiry, ...rest } as const;
    });
    await submit(client, encodeTransaction({ compares: [], whenMet, otherwise: [] }, {}));
  }
}

function submit({ gateway }: Talker, command: Uint8Array): Promise<unknown> {
  return new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
}

function pass({ gateway }: Talker): void {
  const { clusterTime, wallTimeMs } = gateway.clocks;
  gateway.clocks = { clusterTime: clusterTime + TTL_MS, wallTimeMs: wallTimeMs + TTL_MS };
}

async function drain(client: Talker): Promise<void> {
  const { machine, clocks } = client.gateway;
  while ((machine.nextDeadline() ?? Infinity) <= clocks.clusterTime) {
    await submit(client, encodeOperation({ kind: "get", key: "any" }, {}));
  }
}

async function outcomeOf(client: Talker, { due, live = [] }: Contents, request: string) {
  await client.say(lines(["FLUSHALL", ...live, ...due]));
  if (due.length > 0) await addBacklog(client);
  pass(client);
  const reply = await client.say(request);
  await drain(client);
  return reply + (await client.say(lines(["DUMP k", "PTTL k", "DUMP o", "PTTL o"])));
}

/** Returns each command that concerns keys, with arguments that it accepts. */
async function examples(): Promise<readonly (readonly string[])[]> {
  const client = new Talker();
  const names = (await client.command("COMMAND", "LIST")).split("\r\n");
  const found: (readonly string[])[] = [];
  const lacking: string[] = [];
  for (const name of names) {
    const command = TABLE.named(name);
    if (command === undefined || command.flags.includes("noscript")) continue;
    if (["pubsub", "scripting", "transactions"].includes(command.group)) continue;
    const hasKeys = command.keys[0] > 0 || command.movableKeys !== undefined;
    if (!hasKeys && !WHOLE_DATABASE.includes(name)) continue;
    const words = await argumentsOf(client, name, command);
    if (words === undefined) lacking.push(name);
    else found.push([name, ...words]);
  }
  assert.deepEqual(lacking, [], "these commands accept none of the arguments");
  return found;
}

async function argumentsOf(client: Talker, name: string, { group, arity }: Command) {
  if (name === "keys" || name === "scan") return name === "keys" ? ["*"] : ["0"];
  const [contents = VALUE] = CONTENTS[group] ?? [];
  const dumped = name === "restore" ? await client.say("SET k 1\r\nDUMP k\r\n") : "";
  if (name === "restore") return ["k", "0", dumped.slice(dumped.indexOf("\n", 5) + 1, -2)];
  for (const words of ARGUMENTS) {
    if (arity >= 0 ? words.length + 1 !== arity : words.length + 1 < -arity) continue;
    for (const writes of [contents.due, []]) {
      await client.say(lines(["FLUSHALL", ...writes]));
      if (!(await client.command("EVAL", CALL, "0", name, ...words)).startsWith("-")) return words;
    }
  }
  return undefined;
}

test("no command of the table meets a due key or field behind other due keys", async () => {
  const behind = new Talker();
  const clean = new Talker();
  const all = await examples();
  assert.ok(all.length > 150, `${all.length} commands`);
  const wrong: string[] = [];
  for (const words of all) {
    const group = TABLE.named(words[0] ?? "")?.group ?? "string";
    for (const contents of CONTENTS[group] ?? [VALUE]) {
      for (const [way, requestOf] of Object.entries(WAYS)) {
        const found = await outcomeOf(behind, contents, requestOf(words));
        const right = await outcomeOf(clean, { ...contents, due: [] }, requestOf(words));
        if (found !== right) wrong.push(JSON.stringify({ words, way, contents, found, right }));
      }
    }
  }
  assert.deepEqual(wrong, []);
});

async function withDueFields(count: number): Promise<Talker> {
  const client = new Talker();
  for (let from = 0; from < count; from += 1_000) {
    const pairs = Array.from({ length: 1_000 }, (_, at) => [`f${from + at}`, "7"]).flat();
    await client.command("HSETEX", "h", "PX", `${TTL_MS}`, "FIELDS", "1000", ...pairs);
  }
  await client.command("HSET", "h", "live", "1");
  pass(client);
  return client;
}

test("a script on named fields does not wait for the other due fields", async () => {
  const client = await withDueFields(5_000);
  const script = "return {redis.call('hincrby', 'h', 'f999', 1), redis.call('hget', 'h', 'live')}";
  assert.equal(await client.command("EVAL", script, "0"), "*2\r\n:1\r\n$1\r\n1\r\n");
  assert.equal(client.gateway.reader.withCollections.get("h")?.collection?.length, 5_001);
});

test("a script that reads a whole hash waits for very many due fields, and runs once", async () => {
  for (const key of ["h", "renamed"]) {
    const client = await withDueFields(5_000);
    const script = `redis.call('rename', 'h', '${key}')
      return {redis.call('incr', 'runs'), redis.call('hlen', '${key}')}`;
    assert.equal(await client.command("EVAL", script, "0"), "*2\r\n:1\r\n:1\r\n");
  }
});

test("a script counts, lists and deletes no due keys, however many there are", async () => {
  const scripts = [
    "return redis.call('dbsize')",
    "return #redis.call('keys', '*')",
    "redis.call('flushall') redis.call('set', 'k', 1) return redis.call('dbsize')",
  ];
  for (const script of scripts) {
    const client = new Talker();
    await client.command("SET", "live", "1");
    await addBacklog(client, 10 * BACKLOG);
    pass(client);
    assert.equal(await client.command("EVAL", script, "0"), ":1\r\n", script);
    await drain(client);
    assert.equal(await client.command("DBSIZE"), ":1\r\n");
  }
});

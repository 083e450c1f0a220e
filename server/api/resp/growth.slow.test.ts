/**
 * Counts the records that each command touches beside little and much data. The count must not grow
 * faster than the complexity that Redis documents (testing/complexities.ts). It also counts the
 * writes of a pipeline, since a flush costs far more than a few records.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../raft/index.ts";
import { KvStateMachine } from "../../kv/index.ts";
import { COUNTED_STORES, type Touched } from "../../kv/testing/counted-stores.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { type Complexity, OF_CONNECTIONS, OF_DATA } from "./testing/complexities.ts";
import { encode, Talker } from "./testing/talker.ts";

const FACTOR = 8;
const PREFIX = "p".repeat(1_000);
const END = "$3\r\nend\r\n";
const PIPELINED = 4;
const CALL = "return redis.call(unpack(ARGV))";

type Words = readonly string[];

const WAYS: Readonly<Record<string, (words: Words) => readonly Words[]>> = {
  alone: (words) => [words],
  "in a script": (words) => [["EVAL", CALL, "0", ...words]],
  "in a transaction": (words) => [["MULTI"], words, ["EXEC"]],
  "beside a write": (words) => [["MULTI"], ["INCR", "written"], words, ["EXEC"]],
};

async function send(client: Talker, commands: readonly Words[]): Promise<string> {
  client.sent = "";
  await client.say([...commands, ["ECHO", "end"]].map(encode).join(""));
  while (!client.sent.endsWith(END)) await client.say("");
  return client.sent;
}

function filling(size: number): readonly Words[] {
  const numbers = Array.from({ length: size }, (_, at) => String(at + 1));
  const each = (words: (number: string) => Words): Words => numbers.flatMap(words);
  return [
    ["MSET", ...each((n) => [`key${n}`, "v"])],
    ["SET", "text", "\0".repeat(size * 200)],
    ["HSET", "hash", ...each((n) => [n, "1"])],
    ["HSETEX", "timed", "EX", "99999", "FIELDS", String(size), ...each((n) => [n, "1"])],
    ["RPUSH", "list", ...numbers],
    ["SADD", "set", ...numbers],
    ["SADD", "other", ...numbers],
    ["SADD", "few", "1", "2", "x"],
    ["ZADD", "zset", ...each((n) => [n, n])],
    ["ZADD", "lex", ...each((n) => ["0", n])],
    ["ZADD", "zfew", "1", "1", "2", "2", "3", "x"],
    ...numbers.map((n) => ["ZADD", "long", "0", PREFIX + n]),
    // The first command that needs an order of such members sorts them.
    ["ZRANGE", "long", "0", "0"],
    ["ZRANGEBYLEX", "long", "-", "+", "LIMIT", "0", "1"],
    ["GEOADD", "geo", ...each((n) => [String(Number(n) / 100), "1", n])],
    ["PFADD", "log", "a"],
    ...numbers.map((n) => ["XADD", "stream", n, "f", "v"]),
    ["XGROUP", "CREATE", "stream", "none", "0"],
    ["XGROUP", "CREATE", "stream", "all", "0"],
    ["XREADGROUP", "GROUP", "all", "busy", "STREAMS", "stream", ">"],
  ];
}

/** A node whose keys have one size. */
class Subject {
  readonly errors = new Set<string>();
  readonly #size: number;
  readonly #touched: Touched = { records: 0 };
  readonly #client: Talker;
  #number = 0;
  #dumped = "";

  constructor(store: keyof typeof COUNTED_STORES, size: number) {
    this.#size = size;
    const machine = new KvStateMachine({ openStore: COUNTED_STORES[store](this.#touched) });
    // A read's first page must be smaller than the small keys.
    this.#client = Talker.withLimits({ pageBytes: 4_096 }, new FakeGateway(machine));
  }

  async fill(): Promise<void> {
    assert.doesNotMatch(await send(this.#client, filling(this.#size)), /^-/mu);
    const reply = await send(this.#client, [["DUMP", "few"]]);
    this.#dumped = reply.slice(reply.indexOf("\n") + 1, -END.length - 2);
  }

  /** Returns the commands of a row, with numbers that the last 40 calls did not have. */
  #commandsOf(call: string): readonly Words[] {
    this.#number = (this.#number + 2) % 80;
    const number = this.#size / 2 + this.#number;
    const wordOf = (word: string): string =>
      word === "DUMPED"
        ? this.#dumped
        : word
            .replace("#", String(number))
            .replace("@", String(number + 1))
            .replace(/~(?=.)/u, PREFIX);
    return call.split("; ").map((line) => line.split(" ").map(wordOf));
  }

  async #count(work: () => Promise<unknown>): Promise<number> {
    const before = this.#touched.records;
    await work();
    return this.#touched.records - before;
  }

  /** Each entry removes some elements of deleted collections, which no command has to await. */
  async #settle(): Promise<void> {
    const write = (): Promise<string> => send(this.#client, [["DEL", "absent"]]);
    while ((await this.#count(write)) > 30);
  }

  /** Returns the command of a row, after all that it needs was done. */
  async #prepare(call: string): Promise<Words> {
    const commands = this.#commandsOf(call);
    const client = this.#client;
    // Earlier rows may have removed the member, or changed its score.
    const member = String(this.#size / 2 + this.#number);
    const next = String(Number(member) + 1);
    await send(client, [
      ["SELECT", "1"],
      ["DEL", "tmp"],
      ["SELECT", "0"],
      ["DEL", "tmp", "tmp2"],
      ["MSET", `key${member}`, "v", `key${next}`, "v"],
      ["XGROUP", "DESTROY", "stream", `new${member}`],
      ...["hash", "timed"].map((key) => ["HSETNX", key, member, "1"]),
      ["SADD", "set", member],
      ["ZADD", "zset", member, member],
      ["ZADD", "long", "0", PREFIX + member],
      ["GEOADD", "geo", String(Number(member) / 100), "1", member],
      ...commands.slice(0, -1),
    ]);
    await this.#settle();
    return commands.at(-1) ?? [];
  }

  async measure(call: string, way: (typeof WAYS)[string]): Promise<number> {
    const words = await this.#prepare(call);
    const client = this.#client;
    let reply = "";
    const count = await this.#count(async () => {
      reply = await send(client, way(words));
    });
    const [error] = reply.match(/^-[A-Z].*/mu) ?? [];
    if (error !== undefined) this.errors.add(`${call}: ${error}`);
    if (call.startsWith("FLUSH")) await send(client, filling(this.#size).slice(0, 1));
    return count;
  }

  /** Counts the writes to the log when a client sends the command several times at once. */
  async countWrites(call: string): Promise<number> {
    const words = await this.#prepare(call);
    const { gateway } = this.#client;
    const before = gateway.submitted;
    await send(this.#client, Array(PIPELINED).fill(words));
    return gateway.submitted - before;
  }

  /** Such a command may end its connection, or its replies. */
  measureApart(call: string): Promise<number> {
    const client = this.#client.beside();
    return this.#count(async () => {
      const reply = await client.say(this.#commandsOf(call).map(encode).join(""));
      assert.doesNotMatch(reply, /^$|unknown command|wrong number/u, call);
      client.connection.closed();
    });
  }
}

/** An engine finds a rank by scanning up to two parts of 256 keys, whatever its size. */
const SLACK = { memory: 100, engine: 1_200 } as const;
const SMALL = { memory: 200, engine: 500 } as const;

/** A large command may get a short and a long dry run, where a small one is only executed. */
function isTooMuch({ grows }: Complexity, small: number, large: number, slack: number): boolean {
  return large > (grows === "not" ? 1.5 : 3 * FACTOR) * small + slack;
}

test("Each command has a row with its complexity", async () => {
  const names = (await new Talker().command("COMMAND", "LIST")).match(/^[a-z]\w*/gmu) ?? [];
  const measured = [...OF_DATA, OF_CONNECTIONS].flatMap(({ calls }) =>
    calls.map((call) => call.split("; ").at(-1)?.split(" ")[0]?.toLowerCase()),
  );
  assert.deepEqual(new Set(measured), new Set(names));
});

for (const store of ["memory", "engine"] as const) {
  test(`No command touches more records than its complexity allows: ${store}`, async (t) => {
    // Commands such as RANDOMKEY touch more or fewer records by chance.
    const random = new SeededRandom(1);
    t.mock.method(Math, "random", () => random.below(2 ** 30) / 2 ** 30);
    const small = new Subject(store, SMALL[store]);
    const large = new Subject(store, FACTOR * SMALL[store]);
    await small.fill();
    await large.fill();
    const faults: string[] = [];
    const judge = (row: Complexity, what: string, few: number, many: number): void => {
      if (!isTooMuch(row, few, many, SLACK[store])) return;
      faults.push(`${what}: ${few} and then ${many} records, but Redis has ${row.documented}`);
    };
    for (const call of OF_CONNECTIONS.calls) {
      judge(OF_CONNECTIONS, call, await small.measureApart(call), await large.measureApart(call));
    }
    for (const row of OF_DATA) {
      for (const call of row.calls) {
        for (const [name, way] of Object.entries(WAYS)) {
          // In a transaction, KEYS and LCS are refused.
          if (/^(?:KEYS|LCS)/u.test(call) && way([]).length > 1) continue;
          const few = await small.measure(call, way);
          judge(row, `${call}, ${name}`, few, await large.measure(call, way));
        }
      }
    }
    assert.equal([...faults, ...small.errors, ...large.errors].join("\n"), "");
  });
}

test("A pipeline of commands with constant cost is one write, also beside large keys", async () => {
  // Each collection exceeds the 64 KiB that a write may read at the leader (derived-run.ts).
  const large = new Subject("memory", FACTOR * SMALL.memory);
  await large.fill();
  const faults: string[] = [];
  for (const call of OF_DATA.flatMap(({ grows, calls }) => (grows === "not" ? calls : []))) {
    const count = await large.countWrites(call);
    if (count > 1) faults.push(`${call}: ${count} writes`);
  }
  assert.equal(faults.join("\n"), "");
});

/** The rows of `npm run bench -- commands`, and its summary. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Words } from "../../loadtest/loads/redis-line.ts";
import { Draws, fillsFor } from "../../loadtest/runs/commands/data.ts";
import { summaryOf } from "../../loadtest/runs/commands/report.ts";
import { GROUPS, PREPARATION } from "../../loadtest/runs/commands/rows.ts";
import { CommandTable } from "../../server/api/resp/command-table.ts";
import { Talker } from "../../server/api/resp/testing/talker.ts";

const SIZE = 100;
const ROWS = GROUPS.flat();
const COMMANDS = ROWS.flatMap((row) => row.commands(new Draws(SIZE)));

/** The commands without keys that still depend on the data, or change it. */
const WITHOUT_KEYS = "dbsize flushall flushdb keys memory object randomkey scan".split(" ");
const GROUPS_WITHOUT_DATA = ["connection", "server", "pubsub", "transactions"];
const WITHOUT_DATA = ["script", "wait", "waitaof"];

test("each command that touches data is in a row", async () => {
  const table = new CommandTable(() => 0);
  const names = (await new Talker().command("COMMAND", "LIST")).match(/^[a-z_]+(?=\r$)/gmu) ?? [];
  const touching = names.filter((name) => {
    const { group, keys } = table.named(name) ?? assert.fail(name);
    if (WITHOUT_KEYS.includes(name) || (keys[0] > 0 && group !== "pubsub")) return true;
    return !GROUPS_WITHOUT_DATA.includes(group) && !WITHOUT_DATA.includes(name);
  });
  assert.ok(touching.length > 180, `${touching.length} commands`);
  const measured = new Set(COMMANDS.map(([name]) => `${name}`.toLowerCase()));
  assert.deepEqual(
    touching.filter((name) => !measured.has(name)),
    [],
  );
});

test("no two rows have the same name", () => {
  const names = ROWS.map(({ name }) => name);
  assert.deepEqual(
    names.filter((name, at) => names.indexOf(name) !== at),
    [],
  );
});

test("each row can be repeated without an error, and leaves the keys as large as they were", async () => {
  const talker = new Talker();
  const send = async (commands: readonly Words[]): Promise<string> => {
    let replies = "";
    for (const words of commands) replies += await talker.command(...words.map(String));
    assert.doesNotMatch(replies, /^-|^$(?<!\n|\r)/mu, commands.join("; ").slice(0, 200));
    return replies;
  };
  const sizes = "HLEN h,HLEN he,LLEN l,SCARD s,SCARD popped,ZCARD z,ZCARD due,ZCARD lex,XLEN x"
    .split(",")
    .map((line) => line.split(" "));
  for (const batch of [PREPARATION, ...fillsFor(COMMANDS, SIZE)]) await send(batch);
  const draws = new Draws(SIZE);
  for (const { name, commands } of GROUPS.slice(0, -1).flat()) {
    await send([...commands(draws), ...commands(draws)]);
    assert.equal(await send(sizes), `:${SIZE}\r\n`.repeat(sizes.length), name);
  }
});

test("the summary has the geometric mean, and the worst rows first", () => {
  const table = [
    { name: "GET", size: 1, micros: [2, 4, 2] },
    { name: "COPY", size: 5, micros: [1, 32, 1] },
  ];
  const lines = summaryOf(table, 0).split(/\n */u);
  assert.deepEqual(lines, [
    "geometric mean 8.0; 1 of 2 rows above 10; the worst:",
    "32.0  COPY of 5",
    "2.0  GET of 1",
  ]);
  assert.match(summaryOf(table, 1), /^geometric mean 1\.0; 0 of 2/u);
});

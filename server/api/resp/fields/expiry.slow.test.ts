/** How connections notice that a field expires. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { Talker } from "../testing/talker.ts";

let client: Talker;
let other: Talker;

beforeEach(() => {
  client = new Talker();
  other = client.beside();
});

function send(lines: string, talker = client): Promise<string> {
  return talker.say(`${lines.replaceAll(";", "\r\n")}\r\n`);
}

/** Lets time pass without a log entry. */
function wait(ms: number): void {
  client.gateway.clocks.clusterTime += ms;
  client.gateway.clocks.wallTimeMs += ms;
}

/** Any entry removes the fields that are due. */
async function expireAfter(ms: number): Promise<void> {
  wait(ms);
  await send("DEL unused", other);
}

const TIMED = "HSETEX k PX 10 FIELDS 1 f 1";
const MIXED = `${TIMED};HSET k g 2`;

for (const [before, change, events] of [
  ["HSET k f 1", "HEXPIRE k 9 FIELDS 1 f", "hexpire"],
  [`${MIXED};EXPIRE k 99`, "HEXPIRE k 9 FIELDS 1 f", "hexpire"],
  [MIXED, "HGETEX k EX 9 FIELDS 1 f", "hexpire"],
  [MIXED, "HEXPIRE k 9 NX FIELDS 2 f absent", ""],
  [`${MIXED};EXPIRE k 99`, "HPERSIST k FIELDS 1 f", "hpersist"],
  [MIXED, "HGETEX k PERSIST FIELDS 1 f", "hpersist"],
  [MIXED, "HPERSIST k FIELDS 1 g", ""],
  ["PING", TIMED, "hset,hexpire"],
  [TIMED, TIMED, "hset,hexpire"],
  ["PING", "MULTI;HSET k f 1;HEXPIRE k 9 FIELDS 1 f;EXEC", "hset,hexpire"],
  [MIXED, "HSET k f 3", "hset"],
  [MIXED, "HINCRBY k f 3", "hset"],
  [MIXED, "HEXPIRE k 0 FIELDS 1 f", "hdel"],
  [MIXED, "HGETDEL k FIELDS 1 f", "hdel"],
  [MIXED, "EXPIRE k 99", "expire"],
  [MIXED, 10, "hexpired"],
  [`${MIXED};EXPIRE k 99`, 10, "hexpired"],
  [TIMED, 10, "hexpired,del"],
  [`${TIMED};EXPIRE k 99`, 10, "hexpired,del"],
  [`${TIMED};PEXPIRE k 5`, 10, "expired"],
  [MIXED, 9, ""],
] as const) {
  const cause = typeof change === "number" ? `A wait of ${change} ms` : change;
  test(`${cause} after ${before} has the events [${events}]`, async () => {
    await send(before, other);
    const tracker = client.beside();
    const watcher = client.beside();
    await send("SUBSCRIBE __keyspace@0__:k");
    await send("HELLO 3;CLIENT TRACKING ON;HGET k g", tracker);
    await send("WATCH k", watcher);
    if (typeof change === "number") await expireAfter(change);
    else assert.doesNotMatch(await send(change, other), /^-/mu);
    assert.equal(client.sent.match(/(?<=__:k\r\n\$\d+\r\n)\w+/gu)?.join() ?? "", events);
    assert.equal(tracker.sent.includes("invalidate"), events !== "");
    const executed = await send("MULTI;SET x 1;EXEC", watcher);
    assert.equal(executed.endsWith("*-1\r\n"), events !== "", "WATCH notices the change");
  });
}

for (const [before, read, reply] of [
  [MIXED, "HGET k f", "$-1\r\n"],
  [MIXED, `HMGET k ${"x ".repeat(16)}f`, `*17\r\n${"$-1\r\n".repeat(17)}`],
  [MIXED, "HPTTL k FIELDS 2 g f", "*2\r\n:-1\r\n:-2\r\n"],
  [MIXED, "HLEN k", ":1\r\n"],
  [MIXED, "HKEYS k", "*1\r\n$1\r\ng\r\n"],
  [TIMED, "EXISTS k", ":0\r\n"],
] as const) {
  test(`${read} shows no due field`, async () => {
    await send(before);
    wait(10);
    assert.equal(await send(read), reply);
  });
}

test("A read that would not show the due field does not wait", async () => {
  await send(MIXED);
  wait(10);
  assert.equal(await send("HGET k g;HSTRLEN k absent;EXISTS k"), "$1\r\n2\r\n:0\r\n:1\r\n");
});

test("A script does not see a field that was due when the script arrived", async () => {
  await send(MIXED);
  wait(10);
  const script = "return {redis.call('hincrby','k','f',5), redis.call('hpttl','k','fields',1,'f')}";
  assert.equal(await send(`EVAL "${script}" 0`), "*2\r\n:5\r\n*1\r\n:-1\r\n");
  assert.equal(await send("HGET k f"), "$1\r\n5\r\n");
});

for (const command of ["HPEXPIREAT k DATE FIELDS 1 f", "HSETEX k PXAT DATE FIELDS 1 f 1"]) {
  test(`HPEXPIRETIME returns the date of a delayed ${command}`, async () => {
    const date = client.gateway.clocks.wallTimeMs + 60_000;
    await send(`HSET k f 1;MULTI;${command.replace("DATE", String(date))}`);
    wait(30);
    await send("EXEC");
    assert.equal(await send("HPEXPIRETIME k FIELDS 1 f"), `*1\r\n:${date}\r\n`);
  });
}

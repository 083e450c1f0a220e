import assert from "node:assert/strict";
import { test } from "node:test";
import { PiecedValue } from "../../../kv/1-store/pieces/pieced-value.ts";
import { SharedValue } from "../../../kv/1-store/pieces/shared-value.ts";
import { Talker } from "../testing/talker.ts";

const BITS = 8 * 900_000;
const SCRIPT = "return redis.call(unpack(ARGV))";

/** Each command with its reply, in this order, for a value of 900,000 zeros. */
const EXCHANGES = [
  [`SETBIT k ${BITS - 1} 1`, ":0"],
  [`GETBIT k ${BITS - 1}`, ":1"],
  [`GETBIT k ${BITS}`, ":0"],
  ["SETRANGE k 8159 abc", ":900000"],
  ["GETRANGE k 8160 8161", "$2 bc"],
  ["APPEND k xy", ":900002"],
  ["GETRANGE k -2 9223372036854775807", "$2 xy"],
  ["GETRANGE k -1 -2", "$0"],
  ["STRLEN k", ":900002"],
  ["BITFIELD k INCRBY u8 #8160 1 SET u8 #800000 7 GET u8 #900001", "*3 :99 :0 :121"],
  ["BITFIELD_RO k GET u8 #800000 GET u16 65280 GET u8 4000000000", "*3 :7 :25443 :0"],
  ["BITFIELD k SET u8 #990000 2 SET u8 #950000 1", "*2 :0 :0"],
  ["BITFIELD k GET u16 #475000 GET u8 #990000", "*2 :256 :2"],
  ["PERSIST k", ":0"],
  ["EXPIRE k 100", ":1"],
  ["EXPIRE k 200 NX", ":0"],
  ["PERSIST k", ":1"],
  ["TTL k", ":-1"],
  ["TYPE k", "+string"],
  ["EXISTS k", ":1"],
  ["STRLEN k", ":990001"],
  ["STRLEN absent", ":0"],
  ["GETRANGE absent 0 -1", "$0"],
] as const;

const WAYS: Readonly<Record<string, (client: Talker, words: string[]) => Promise<string>>> = {
  alone: (client, words) => client.command(...words),
  "in a script": (client, words) => client.command("EVAL", SCRIPT, "0", ...words),
  "in MULTI": async (client, words) => {
    for (const queued of [["MULTI"], ["SET", "other", "1"], words]) await client.command(...queued);
    return (await client.command("EXEC")).replace("*2\r\n+OK\r\n", "");
  },
};

for (const [way, send] of Object.entries(WAYS)) {
  test(`parts of a value need no copy of its pieces: ${way}`, async (t) => {
    const client = new Talker();
    await client.command("SET", "k", "\0".repeat(900_000));
    const listener = new Talker(client.gateway);
    await listener.command("PSUBSCRIBE", "__keyevent@0__:*");
    const spies = [
      t.mock.getter(PiecedValue.prototype, "bytes"),
      t.mock.method(SharedValue.prototype, "toString"),
      t.mock.method(SharedValue.prototype, "blocks"),
    ];
    const wholeReads = (): number => spies.reduce((sum, { mock }) => sum + mock.callCount(), 0);
    for (const [command, expected] of EXCHANGES) {
      const reply = await send(client, command.split(" "));
      assert.equal(reply.replaceAll("\r\n", " ").trim(), expected, command);
      assert.equal(wholeReads(), 0, command);
    }
    assert.match(listener.sent, /:expire\r\n.*:persist\r\n/su);
    await client.command("GET", "k");
    assert.equal(wholeReads(), 1);
  });
}

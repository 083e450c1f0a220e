/** No long string of a client gets into a plain Map or Set (platform/text-map.ts). */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { LIMITS } from "../../clients/contract.ts";
import { encode, Talker } from "./resp/testing/talker.ts";
import { httpRequest, openPorts } from "./testing/three-ports.ts";

const [A = "", B = "", C = "", D = ""] = [..."abcd"].map((end) =>
  end.padStart(LIMITS.keyBytesMax, "k"),
);

/** Returns the places that have added such a string until the end of the test. */
function placesOfLongStrings(context: TestContext): readonly string[] {
  const places: string[] = [];
  const note = (key: unknown): void => {
    if (typeof key !== "string" || key.length < LIMITS.keyBytesMax) return;
    places.push(new Error().stack?.split("\n").slice(3, 6).join() ?? "");
  };
  const { set } = Map.prototype;
  const { add } = Set.prototype;
  // A mock would keep every call.
  Map.prototype.set = function (key, value) {
    note(key);
    return set.call(this, key, value);
  };
  Set.prototype.add = function (key) {
    note(key);
    return add.call(this, key);
  };
  context.after(() => {
    Map.prototype.set = set;
    Set.prototype.add = add;
  });
  return places;
}

const SCRIPT = `--${A}\nfor _, key in ipairs(KEYS) do redis.call("HSET", key, ARGV[1], 1) end`;
const COMMANDS = [
  ["HELLO", "3"],
  ["CLIENT", "TRACKING", "ON", "NOLOOP"],
  ["SUBSCRIBE", `__keyspace@0__:${A}`],
  ["MSET", A, "1", B, "2"],
  ["MGET", A, B],
  ["SCAN", "0"],
  ["WATCH", A, B],
  ["MULTI"],
  ["DEL", A, B],
  ["SADD", A, B, C],
  ["SUNIONSTORE", B, A, A],
  ["EXEC"],
  ["SINTER", A, B],
  ["SSCAN", A, "0", "COUNT", "1"],
  ["EVAL", SCRIPT, "2", C, D, A],
  ["SCRIPT", "LOAD", `${SCRIPT} `],
  ["DEL", A, B, C, D],
  ["BLPOP", A, B, "0"],
];

test("long keys, members, channels and scripts of Redis clients", async (context) => {
  const talker = new Talker();
  const places = placesOfLongStrings(context);
  for (const words of COMMANDS) assert.doesNotMatch(await talker.say(encode(words)), /^-/mu);
  assert.equal(await talker.beside().command("RPUSH", A, "v"), ":1\r\n");
  assert.deepEqual(places, []);
});

test("long keys and members over HTTP, and of etcd's clients", async (context) => {
  const { ask } = await openPorts(context, { valueBytesMax: LIMITS.shortValueBytesMax });
  const places = placesOfLongStrings(context);
  const puts = [A, B].map((key) => ({ request_put: { key: btoa(key), value: "" } }));
  const requests = [
    ["etcd", "/v3/watch", { create_request: { key: btoa(A) } }],
    ["etcd", "/v3/kv/txn", { success: puts }],
    ["http", "/v1/txn", { then: [A, B].map((key) => ({ op: "put", key, value: "v" })) }],
    ["http", "/v1/collections/set", { type: "set", add: [{ name: A }], remove: [{ name: B }] }],
  ] as const;
  for (const [port, path, body] of requests) {
    const answer = await ask(port, httpRequest(`POST ${path}`, JSON.stringify(body)));
    assert.match(answer, /^HTTP.{5}200/u);
  }
  assert.deepEqual(places, []);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_6 } from "../../../kv/index.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { Meter } from "../../insight/meters.ts";
import { encode, Talker } from "../testing/talker.ts";
import { infoText } from "./info.ts";

const FACTS = {
  version: "1.2.3",
  clients: 2,
  clientsMax: 100,
  blocked: 0,
  connections: 7,
  meters: [Object.assign(new Meter("redis", "get", "read"), { count: 9 })],
  hits: 0,
  misses: 0,
};

/** Parses all sections into one table, as libraries do. */
function tableOf(text: string): ReadonlyMap<string, string> {
  const lines = text.split("\r\n").filter((line) => line.includes(":"));
  const fields = lines.map((line): [string, string] => [
    line.slice(0, line.indexOf(":")),
    line.slice(line.indexOf(":") + 1),
  ]);
  assert.equal(new Set(fields.map(([name]) => name)).size, fields.length, "a field stands twice");
  return new Map(fields);
}

test("INFO has the fields that tools expect, on every node", async () => {
  const gateway = new FakeGateway();
  const talker = new Talker(gateway);
  gateway.raiseLevel(3);
  const commands = ["SET a 1", "SET b 1 EX 100", "SET c 1 EX 100", "PERSIST c"];
  await talker.say(commands.map((command) => encode(command.split(" "))).join(""));
  gateway.statusOverrides = { uptimeMs: 49 * 3_600_000 };
  const info = tableOf(infoText(gateway, FACTS, [], () => true));
  assert.equal(info.get("role"), "master");
  assert.equal(info.get("raft_role"), "follower");
  assert.equal(info.get("cluster_enabled"), "0");
  assert.equal(info.get("uptime_in_days"), "2");
  assert.equal(info.get("db0"), "keys=3,expires=1,avg_ttl=0");
  assert.equal(info.get("total_connections_received"), "7");
  assert.equal(info.get("total_commands_processed"), "9");
});

test("the keyspace has a line for each visible database with keys", async () => {
  const talker = new Talker();
  talker.gateway.raiseLevel(LEVEL_6);
  const commands = ["SELECT 1", "SET a 1", "SADD b 1", "EXPIRE b 9", "SELECT 2", "SET a 1"];
  await talker.say(commands.map((command) => encode(command.split(" "))).join(""));
  const info = infoText(talker.gateway, FACTS, ["keyspace"], (database) => database < 2);
  assert.equal(info, "# Keyspace\r\ndb1:keys=2,expires=1,avg_ttl=0\r\n");
});

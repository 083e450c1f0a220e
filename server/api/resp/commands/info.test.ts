import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { Meter } from "../../insight/meters.ts";
import { openPorts } from "../../testing/three-ports.ts";
import { Names } from "../channels/names.ts";
import { Traffic } from "../connection/traffic.ts";
import { encode, Talker } from "../testing/talker.ts";
import { infoText } from "./info.ts";

const FACTS = {
  version: "1.2.3",
  redisVersion: "7.4.0",
  clients: 2,
  clientsMax: 100,
  blocked: 0,
  connections: 7,
  meters: [Object.assign(new Meter("redis", "get", "read"), { count: 9 })],
  hits: 0,
  misses: 0,
  port: 6379,
  traffic: new Traffic(),
  lastSecond: { commands: 0, inputBytes: 0, outputBytes: 0 },
  scripts: 0,
  channels: new Names(),
  tracked: { keys: 0, items: 0, prefixes: 0 },
  evictedScripts: 0,
  sessions: [],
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
  const commands = ["SET a 1", "SET b 1 EX 100", "SET c 1 EX 100", "PERSIST c"];
  await talker.say(commands.map((command) => encode(command.split(" "))).join(""));
  gateway.statusOverrides = { uptimeMs: 49 * 3_600_000 };
  const info = tableOf(infoText(gateway, FACTS, [], { isVisible: () => true, selected: 0 }));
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
  const commands = ["SELECT 1", "SET a 1", "SADD b 1", "EXPIRE b 9", "SELECT 2", "SET a 1"];
  await talker.say(commands.map((command) => encode(command.split(" "))).join(""));
  const info = infoText(talker.gateway, FACTS, ["keyspace"], {
    isVisible: (database) => database < 2,
    selected: 0,
  });
  assert.equal(info, "# Keyspace\r\ndb1:keys=2,expires=1,avg_ttl=0\r\n");
});

test("INFO counts traffic, subscriptions, tracking and expired keys", async (context) => {
  const { gateway, servers } = await openPorts(context, { connectionsMax: 64 });
  const socket = connect(servers.redis.port, "127.0.0.1").setEncoding("latin1");
  context.after(() => socket.destroy());
  let sentBytes = 0;
  const say = async (lines: string): Promise<string> => {
    const request = `${lines};ECHO done;`.replaceAll(";", "\r\n");
    sentBytes += request.length;
    socket.write(request);
    let answer = "";
    while (!answer.endsWith("done\r\n")) answer += (await once(socket, "data"))[0];
    return answer;
  };
  await say("HELLO 3;SET gone 1 PX 5;CLIENT TRACKING ON;MGET a b;SUBSCRIBE news");
  gateway.clocks = { ...gateway.clocks, clusterTime: gateway.clocks.clusterTime + 10 };
  await say("SET c 1");
  const info = tableOf(await say("INFO"));
  const expected = {
    tcp_port: servers.redis.port,
    total_net_input_bytes: sentBytes,
    tracking_clients: 1,
    tracking_total_keys: 2,
    pubsub_channels: 1,
    expired_keys: 1,
  };
  for (const [name, value] of Object.entries(expected)) assert.equal(info.get(name), `${value}`);
  assert.ok(Number(info.get("mem_fragmentation_ratio")) > 0);
});

test("the instantaneous figures are those of the last whole second", () => {
  const traffic = new Traffic();
  traffic.finished(3, 5_100);
  traffic.finished(4, 5_900);
  traffic.finished(9, 6_100);
  assert.equal(traffic.perSecond(6_200).commands, 7);
  assert.equal(traffic.perSecond(8_000).commands, 0);
});

test("CONFIG GET has the length of the slow log, which Datadog's check reads", async () => {
  const reply = await new Talker().command("CONFIG", "GET", "slowlog-max-len");
  assert.equal(reply, encode(["slowlog-max-len", "128"]));
});

/** What the ports decide by the cluster time, without any entry of the log. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newToken } from "../access/token.ts";
import { issue } from "../access/tokens.ts";
import { encode } from "../resp/testing/talker.ts";
import { passDeadlines } from "../testing/backlog.ts";
import { change, httpRequest, openPorts, requireToken, say } from "../testing/three-ports.ts";

test("A due token is refused at all ports, although no entry has removed it", async (context) => {
  const { gateway, ask, dial } = await openPorts(context);
  await requireToken(gateway);
  const token = newToken();
  await change(
    gateway,
    issue(token, { name: "brief", roles: [{ prefix: "", may: ["read"] }] }, 500, () => {}),
  );
  const get = httpRequest("GET /v1/kv/a", "", { token });
  const range = httpRequest("POST /v3/kv/range", '{"key":"YQ=="}', { token });
  const login = encode(["AUTH", token]) + encode(["GET", "a"]);
  const open = await dial("redis");
  assert.equal(await say(open, login), "+OK\r\n$-1\r\n");
  assert.match(await ask("http", get), /^HTTP\/1.1 404/u);
  assert.match(await ask("etcd", range), /^HTTP\/1.1 200/u);
  const issued = await ask("http", httpRequest("POST /v1/tickets", '{"prefix":""}', { token }));
  const [, ticket] = /"ticket":"([^"]+)"/u.exec(issued) ?? assert.fail(issued);

  passDeadlines(gateway);
  const { revision } = gateway.reader;
  assert.match(await say(open, encode(["GET", "a"])), /^-NOAUTH/u);
  assert.match(await ask("redis", login), /^-WRONGPASS/u);
  assert.match(await ask("http", get), /^HTTP\/1.1 401/u);
  assert.match(await ask("etcd", range), /^HTTP\/1.1 401/u);
  const watch = httpRequest(`GET /v1/watch?key=a&ticket=${ticket}`, "");
  assert.match(await ask("http", watch), /^HTTP\/1.1 401/u);
  assert.equal(gateway.reader.revision, revision);
});

test("A transaction happens at one moment, whether it writes or only reads", async (context) => {
  const { gateway, servers } = await openPorts(context);
  const post = async (path: string, commands: readonly string[]): Promise<unknown[]> => {
    const body = JSON.stringify(commands.map((line) => line.split(" ")));
    const url = `http://127.0.0.1:${servers.http.port}/v1/redis/${path}`;
    return (await (await fetch(url, { method: "POST", body })).json()) as unknown[];
  };
  await post("pipeline", ["SET key 1 EX 100", "HSETEX hash EX 100 FIELDS 1 field 1"]);
  let { clusterTime, wallTimeMs } = gateway.clocks;
  gateway.clocks = {
    get clusterTime() {
      clusterTime += 1;
      return clusterTime;
    },
    get wallTimeMs() {
      wallTimeMs += 1;
      return wallTimeMs;
    },
  };
  const reads = ["PTTL key", "HPTTL hash FIELDS 1 field", "TIME"];
  for (const writes of [[], ["SET other 1"]]) {
    const replies = await post("multi-exec", [...reads, ...reads, ...writes]);
    assert.match(JSON.stringify(replies[0]), /^\{"result":99\d+\}$/u);
    assert.deepEqual(replies.slice(0, 3), replies.slice(3, 6));
  }
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { encode, Talker } from "../testing/talker.ts";
import { cluster } from "../testing/wires.ts";

test("a node names itself to clients that look for one, as long as it hears a leader", async () => {
  const talker = new Talker();
  const address = "*2\r\n$9\r\n127.0.0.1\r\n$1\r\n2\r\n";
  assert.equal(await talker.command("SENTINEL", "get-master-addr-by-name", "mymaster"), address);
  assert.match(
    await talker.command("SENTINEL", "MASTERS"),
    /^\*1\r\n\*\d+\r\n\$4\r\nname\r\n\$8\r\nmymaster\r\n/u,
  );
  assert.match(
    await talker.command("SENTINEL", "MASTER", "kv"),
    /\$5\r\nflags\r\n\$6\r\nmaster\r\n/u,
  );
  assert.equal(await talker.command("SENTINEL", "SENTINELS", "mymaster"), "*0\r\n");
  assert.match(
    await talker.command("SUBSCRIBE", "+switch-master"),
    /^\*3\r\n\$9\r\nsubscribe\r\n/u,
  );
  await talker.command("RESET");
  assert.equal(await talker.command("ROLE"), "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n");
  talker.gateway.leader = () => undefined;
  const lost = await talker.command("SENTINEL", "get-master-addr-by-name", "mymaster");
  assert.match(lost, /^-CLUSTERDOWN this node has no leader/u);
  assert.match(await talker.command("SENTINEL", "MASTER", "kv"), /\$13\r\nmaster,s_down\r\n/u);
});

/** The gateway of node 1 names node 2 as its leader. */
function withSecondNode(): ReturnType<typeof cluster> {
  const nodes = cluster();
  nodes.two.channels.others.announce({ host: "second", port: 6379 });
  nodes.wires.deliver();
  return nodes;
}

test("SENTINELS lists the nodes that MASTER counts, and marks one that is gone", async () => {
  const { one, wires } = withSecondNode();
  const list = (): Promise<string> => one.command("SENTINEL", "SENTINELS", "mymaster");
  const listed = await list();
  assert.ok(listed.startsWith("*1\r\n"));
  assert.ok(listed.includes(encode(["ip", "second", "port", "6379"]).slice("*4\r\n".length)));
  assert.doesNotMatch(listed, /s_down/u);
  const master = await one.command("SENTINEL", "MASTER", "mymaster");
  assert.match(master, /num-other-sentinels\r\n\$1\r\n1\r\n/u);
  one.channels.others.receiving(2, false);
  assert.match(await list(), /s_down/u);
  wires.connect(2, 1);
  wires.deliver();
  assert.equal(await list(), listed);
});

test("only a connection that polls the Sentinels is told the leader", async () => {
  const { one } = withSecondNode();
  const poll = async (): Promise<string> => {
    await one.command("SENTINEL", "SENTINELS", "mymaster");
    return one.command("SENTINEL", "get-master-addr-by-name", "mymaster");
  };
  assert.equal(await poll(), encode(["127.0.0.1", "2"]));
  assert.equal(await poll(), encode(["second", "6379"]));
  one.channels.others.receiving(2, false);
  assert.equal(await poll(), encode(["127.0.0.1", "2"]));
});

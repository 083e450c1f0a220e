/** Two nodes with separate states stand for a leader and a follower that lags. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setRole } from "../../access/set-role.ts";
import type { Decide } from "../../access/system-change.ts";
import { newToken } from "../../access/token.ts";
import { issue, requireTokens, revoke, type TokenRefusal } from "../../access/tokens.ts";
import { change } from "../../testing/three-ports.ts";
import { RESP_LIMITS } from "../limits.ts";
import { type PortClient, PortNode } from "../testing/ports.ts";
import { Wires } from "../testing/wires.ts";

type Change = Decide<TokenRefusal | "no-such-role">;

const ROOT = newToken();
const ANN = newToken();
const SETUP: readonly Change[] = [
  issue(ROOT, { name: "root", admin: true }, 0, () => {}),
  setRole("reader", [{ prefix: "shop/", may: ["read"] }]),
  issue(ANN, { name: "ann", roleNames: ["reader"] }, 0, () => {}),
];
const LOSSES: Readonly<Record<string, Change>> = {
  "a revocation": revoke(2),
  "a change of a role": setRole("reader", [{ prefix: "other/", may: ["read"] }]),
  "tokens=on": requireTokens(true),
};

async function start(needsTokens = true) {
  const leader = new PortNode(1, false);
  const follower = new PortNode(2, false);
  const wires = new Wires();
  for (const [at, node] of [leader, follower].entries()) {
    for (const step of [...SETUP, requireTokens(needsTokens)]) await change(node.gateway, step);
    wires.join(at + 1, node);
  }
  wires.connect(1, 2);
  wires.connect(2, 1);
  wires.deliver();
  const connect = async (node: PortNode, token: string | undefined): Promise<PortClient> => {
    const client = node.atRedis();
    if (token !== undefined) await client.command("AUTH", token);
    return client;
  };
  const subscribe = async (token: string | undefined): Promise<PortClient> => {
    const client = await connect(follower, token);
    await client.command("SUBSCRIBE", "shop/news");
    wires.deliver();
    assert.match(await client.say(), /subscribe/u);
    return client;
  };
  const publish = async (node: PortNode, text: string): Promise<void> => {
    assert.match(await (await connect(node, ROOT)).command("PUBLISH", "shop/news", text), /^:2/u);
    wires.deliver();
  };
  const catchUp = async (missed: Change): Promise<void> => {
    await change(follower.gateway, missed);
    follower.gateway.clock.advance(100);
  };
  const ann = await subscribe(needsTokens ? ANN : undefined);
  return { leader, follower, wires, ann, root: await subscribe(ROOT), publish, catchUp };
}

for (const [name, loss] of Object.entries(LOSSES)) {
  test(`no message of a node that has applied ${name} overtakes the change`, async () => {
    const { leader, ann, root, publish, catchUp } = await start(name !== "tokens=on");
    await change(leader.gateway, loss);
    await publish(leader, "first");
    await publish(leader, "second");
    assert.equal(await ann.say(), "");
    await catchUp(loss);
    assert.equal(await ann.say(), "");
    assert.match(await root.say(), /first.*second/su);
  });

  test(`no message at the lagging node follows the answer to ${name}`, async () => {
    const { leader, follower, wires, ann, root, publish, catchUp } = await start(
      name !== "tokens=on",
    );
    await change(leader.gateway, loss);
    const answered = leader.service.spreadRights(leader.gateway.reader.revision);
    wires.deliver();
    await answered;
    await publish(follower, "secret");
    await catchUp(loss);
    assert.equal(await ann.say(), "");
    assert.match(await root.say(), /secret/u);
  });
}

test("messages wait for no leader and no other write while the rights are the same", async () => {
  const { leader, follower, ann, publish } = await start();
  await leader.atRedis().say(`AUTH ${ROOT}\r\nSET a 1\r\n`);
  assert.ok(leader.gateway.reader.revision > follower.gateway.reader.revision);
  follower.setLeader(false);
  await publish(leader, "hi");
  assert.match(await ann.say(), /hi/u);
});

test("a node that cannot catch up disconnects its subscribers", async () => {
  const { leader, follower, root, publish } = await start();
  await change(leader.gateway, revoke(2));
  follower.setLeader(false);
  await publish(leader, "secret");
  follower.gateway.clock.advance(4_900);
  assert.equal(root.isEnded, false);
  follower.gateway.clock.advance(100);
  assert.deepEqual([root.isEnded, await root.say()], [true, ""]);
});

test("a node holds only so many messages, and then disconnects its subscribers", async () => {
  const { leader, wires, root } = await start();
  await change(leader.gateway, revoke(2));
  const half = "x".repeat(RESP_LIMITS.toldBytesMax / 2);
  for (const isEnded of [false, false, true]) {
    leader.channels.publish("channel", "shop/news", half);
    wires.deliver();
    assert.equal(root.isEnded, isEnded);
  }
});

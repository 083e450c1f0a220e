/** Tests what a node publishes before it knows the subscriptions of the other nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../testing/talker.ts";
import { Wires } from "../testing/wires.ts";

/** Node 1 has started and reached node 2, which has not connected to it yet. */
async function start() {
  const publisher = new Talker();
  const subscriber = new Talker();
  await subscriber.say("SUBSCRIBE news\r\nSSUBSCRIBE news\r\n");
  const wires = new Wires();
  wires.join(1, publisher);
  wires.join(2, subscriber);
  wires.connect(1, 2);
  return { publisher, subscriber, wires };
}

test("a starting node publishes once it knows the subscriptions of the others", async () => {
  for (const commands of [
    "PUBLISH news hi",
    "spublish news hi",
    "MULTI\r\nPUBLISH news hi\r\nEXEC",
  ]) {
    const { publisher, subscriber, wires } = await start();
    assert.match(await publisher.say(`SET a 1\r\n${commands}\r\nPING\r\n`), /^(?:\+OK\r\n)+$/u);
    wires.connect(2, 1);
    wires.deliver();
    await publisher.say("");
    wires.deliver();
    await subscriber.say("");
    assert.match(publisher.sent, /:1\r\n\+PONG\r\n$/u, commands);
    assert.match(subscriber.sent, /hi\r\n$/u, commands);
  }
});

test("the messages of a script wait for the subscriptions, and keep their order", async () => {
  const { publisher, subscriber, wires } = await start();
  await publisher.say(`EVAL "redis.call('publish','news','first')" 0\r\nPUBLISH news second\r\n`);
  wires.connect(2, 1);
  wires.deliver();
  await publisher.say("");
  wires.deliver();
  await subscriber.say("");
  assert.match(subscriber.sent, /first.*second/su);
});

test("a starting node does not wait for a node that it cannot reach", async () => {
  const { publisher } = await start();
  assert.equal(await publisher.command("PUBLISH", "news", "hi"), "");
  publisher.channels.others.sending(2, "closed");
  assert.equal(publisher.sent, ":0\r\n");
});

test("a silent node delays messages only in the first three seconds", async () => {
  const { publisher } = await start();
  publisher.clock.advance(2_000);
  assert.equal(await publisher.command("PUBLISH", "news", "hi"), "");
  publisher.clock.advance(1_000);
  assert.equal(publisher.sent, ":0\r\n");
  assert.equal(await publisher.command("PUBLISH", "news", "hi"), ":0\r\n");
});

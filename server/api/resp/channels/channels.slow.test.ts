/** Tests the channels of several nodes, whose connections are under the control of the test. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { RESP_LIMITS } from "../limits.ts";
import { encode, Talker } from "../testing/talker.ts";
import { cluster } from "../testing/wires.ts";
import { PIECE_BYTES } from "../wire/reply.ts";

const NEWS = "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\nhi\r\n";

test("a message reaches the subscribers of all nodes, and all are counted", async () => {
  const { one, two, wires } = cluster();
  const here = new Talker(one.gateway, one.accounts, one.channels);
  await here.command("SUBSCRIBE", "other");
  const asked = two.command("SUBSCRIBE", "news");
  wires.deliver();
  await asked;
  const patterned = here.command("PSUBSCRIBE", "n*s");
  wires.deliver();
  await patterned;
  const publisher = new Talker(one.gateway, one.accounts, one.channels);
  assert.equal(await publisher.command("PUBLISH", "news", "hi"), ":2\r\n");
  wires.deliver();
  await Promise.resolve();
  assert.ok(two.sent.endsWith(NEWS));
  assert.ok(here.sent.endsWith("*4\r\n$8\r\npmessage\r\n$3\r\nn*s\r\n$4\r\nnews\r\n$2\r\nhi\r\n"));
  const numbers = await publisher.command("PUBSUB", "NUMSUB", "news", "none");
  assert.equal(numbers, "*4\r\n$4\r\nnews\r\n:1\r\n$4\r\nnone\r\n:0\r\n");
  assert.equal(await publisher.command("PUBSUB", "CHANNELS", "n*"), "*1\r\n$4\r\nnews\r\n");
  two.connection.closed();
  wires.deliver();
  assert.equal(await publisher.command("PUBLISH", "news", "hi"), ":1\r\n");
});

test("a subscription is answered once the other nodes know of it", async () => {
  const { one, two, wires } = cluster();
  assert.equal(await one.command("SUBSCRIBE", "news"), "");
  assert.equal(await two.command("PUBLISH", "news", "early"), ":0\r\n");
  wires.deliver();
  assert.match(one.sent, /subscribe/u);
  assert.equal(await two.command("PUBLISH", "news", "hi"), ":1\r\n");
  wires.deliver();
  await Promise.resolve();
  assert.ok(one.sent.endsWith(NEWS));
});

test("each counted subscriber gets the message, after the answer to its subscription", async () => {
  const { one, two, wires } = cluster();
  assert.equal(await one.command("SUBSCRIBE", "more", "news"), "");
  const publisher = new Talker(one.gateway, one.accounts, one.channels);
  assert.equal(await publisher.command("PUBLISH", "news", "hi"), ":1\r\n");
  assert.equal(one.sent, "");
  wires.deliver();
  await Promise.resolve();
  assert.ok(one.sent.endsWith(`$4\r\nnews\r\n:2\r\n${NEWS}`));

  const subscriber = new Talker(two.gateway, two.accounts, two.channels);
  assert.equal(await subscriber.command("SUBSCRIBE", "news"), "");
  const text = "x".repeat(RESP_LIMITS.earlyMessageBytesMax);
  assert.equal(await publisher.command("PUBLISH", "news", text), ":1\r\n");
  wires.deliver();
  await Promise.resolve();
  assert.ok(subscriber.sent.length < text.length);
});

test("a node that does not answer delays a subscription once", async () => {
  const { one } = cluster();
  assert.equal(await one.command("SUBSCRIBE", "news"), "");
  one.clock.advance(500);
  assert.match(one.sent, /subscribe/u);
  assert.match(await one.command("SUBSCRIBE", "more"), /subscribe/u);
});

test("a node without room for a message loses it, and one without room for a count starts anew", async () => {
  const { one, two, wires } = cluster();
  const asked = two.command("SUBSCRIBE", "news");
  wires.deliver();
  await asked;
  wires.room = 0;
  assert.equal(await one.command("PUBLISH", "news", "hi"), ":0\r\n");
  assert.equal(wires.renewed, 0);
  two.connection.closed();
  assert.equal(wires.renewed, 1);
  wires.room = Number.POSITIVE_INFINITY;
  wires.connect(2, 1);
  wires.deliver();
  assert.equal(await one.command("PUBSUB", "CHANNELS"), "*0\r\n");
});

test("a client that does not read its messages is disconnected", async () => {
  const one = new Talker();
  const slow = new Talker(one.gateway, one.accounts, one.channels);
  await slow.command("SUBSCRIBE", "news");
  slow.isTaking = false;
  const text = "x".repeat(512 * 1024);
  const times = RESP_LIMITS.toldBytesMax / text.length;
  // The socket has taken the first one.
  for (let sent = 0; sent < times; sent += 1) await one.command("PUBLISH", "news", text);
  assert.ok(!slow.isEnded);
  await one.command("PUBLISH", "news", text);
  assert.ok(slow.isEnded);
});

test("a burst of 12 MB reaches each of twenty subscribers that read", async () => {
  const one = new Talker();
  const subscribers = Array.from({ length: 20 }, () => one.beside());
  for (const subscriber of subscribers) await subscriber.command("SUBSCRIBE", "news");
  for (const subscriber of subscribers) Object.assign(subscriber, { isTaking: false, sent: "" });
  const text = "x".repeat(100_000);
  await one.say(`MULTI\r\n${encode(["PUBLISH", "news", text]).repeat(120)}EXEC\r\n`);
  for (const subscriber of subscribers) {
    subscriber.isTaking = true;
    subscriber.connection.drained();
    assert.equal(subscriber.sent.length, 120 * encode(["message", "news", text]).length);
    subscriber.sent = "";
  }
  assert.equal(one.memory.bytes, 0);
});

test("a large message is in memory once, however many subscribers have not read it", async () => {
  const one = new Talker();
  const subscribers = Array.from({ length: 5 }, () => one.beside());
  for (const subscriber of subscribers) await subscriber.command("SUBSCRIBE", "news");
  for (const subscriber of subscribers) Object.assign(subscriber, { isTaking: false, sent: "" });
  const text = "0123456789".repeat(100_000);
  await one.command("PUBLISH", "news", text);
  assert.ok(one.memory.bytes < 1.1 * text.length, `${one.memory.bytes} bytes`);
  for (const subscriber of subscribers) {
    subscriber.isTaking = true;
    subscriber.connection.drained();
    assert.ok(subscriber.sent === encode(["message", "news", text]));
  }
  assert.equal(one.memory.bytes, 0);
});

test("a subscriber that keeps reading stays connected, although it never catches up", async () => {
  const one = new Talker();
  const slow = one.beside();
  await slow.command("SUBSCRIBE", "news");
  slow.isTaking = false;
  const text = "x".repeat(PIECE_BYTES - 100);
  for (let sent = 0; sent < 200; sent += 1) {
    one.channels.publish("channel", "news", `${sent}${text}`);
    await Promise.resolve();
    if (sent >= 10) slow.connection.drained();
    slow.sent = "";
  }
  assert.ok(!slow.isEnded);
  slow.connection.closed();
  assert.equal(one.memory.bytes, 0);
});

test("a reply does not overtake the messages that wait for the socket", async () => {
  const one = new Talker();
  const slow = one.beside();
  await slow.say("HELLO 3\r\nSUBSCRIBE news\r\n");
  one.gateway.isHolding = true;
  await slow.command("INCR", "n");
  Object.assign(slow, { isTaking: false, sent: "" });
  for (const text of ["first", "second"]) await one.command("PUBLISH", "news", text);
  one.gateway.release();
  slow.isTaking = true;
  slow.connection.drained();
  assert.match(slow.sent, /first.*second\r\n:1\r\n$/su);
});

test("a connection that ends while it subscribes leaves nothing behind", async () => {
  const { one, two, wires } = cluster();
  assert.equal(await one.command("SUBSCRIBE", "news", "__keyspace@0__:a"), "");
  one.connection.closed();
  wires.deliver();
  await one.say("");
  assert.equal(await two.command("PUBSUB", "CHANNELS"), "*0\r\n");
});

test("there is a limit for all subscriptions of a node", async () => {
  const one = new Talker(new FakeGateway());
  const names = Array.from({ length: 100 }, (_, at) => `${at}`.padEnd(1_000, "x"));
  let reply = "";
  for (let at = 0; at < 10 && !reply.startsWith("-"); at += 1) {
    reply = await one.command("PSUBSCRIBE", ...names.map((name) => `${at}${name}`));
  }
  assert.match(reply, /^-UNAVAILABLE this node has the maximum number of subscriptions/u);
  assert.match(await one.command("SUBSCRIBE", "x".repeat(1_025)), /^-ERR the name of a channel/u);
});

test("a message to a name that no channel can have is refused before it is compared", async () => {
  const client = new Talker();
  const listener = new Talker(client.gateway, client.accounts);
  await listener.command("PSUBSCRIBE", `*${"a".repeat(1_000)}b`);
  const answer = await client.command("PUBLISH", "a".repeat(300_000), "hi");
  assert.match(answer, /^-ERR the name of a channel has at most/u);
});

test("a pattern for all channels gets keyspace events only after CONFIG SET", async () => {
  const listener = new Talker();
  await listener.say("HELLO 3\r\nPSUBSCRIBE * __key*__:a\r\n");
  const heard = async (command: string) =>
    (await listener.say(command)).match(/(?<=pmessage\r\n\$\d+\r\n)\S+/gu);
  assert.deepEqual(await heard("SET a 1\r\n"), ["__key*__:a"]);
  await listener.command("CONFIG", "SET", "notify-keyspace-events", "EA");
  assert.deepEqual(await heard("SET b 1\r\n"), ["*"]);
  await listener.command("CONFIG", "SET", "notify-keyspace-events", "Kg");
  assert.deepEqual(await heard("SET a 2\r\n"), ["__key*__:a"]);
  assert.deepEqual(await heard("DEL b\r\n"), ["*"]);
});

test("CONFIG GET shows the letters for events in the order of Redis", async () => {
  const talker = new Talker();
  const shown = async () => (await talker.command("CONFIG", "GET", "notify-*")).split("\r\n")[4];
  assert.equal(await shown(), "AKE");
  for (const [given, expected] of Object.entries({
    KEg: "gKE",
    EA: "AE",
    mdtexzhsl$g: "Am",
    "": "",
  })) {
    await talker.command("CONFIG", "SET", "notify-keyspace-events", given);
    assert.equal(await shown(), expected);
  }
});

test("subscriptions are confirmed although replies are switched off", async () => {
  for (const mode of ["OFF", "SKIP"]) {
    const confirmed = await new Talker().say(`CLIENT REPLY ${mode}\r\nSUBSCRIBE c\r\n`);
    assert.equal(confirmed, "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
  }
});
